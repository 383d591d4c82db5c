// Programs that know OAuth but not quorate use the gateway's token endpoint. Two of them are
// libraries by other authors, and the others send plain requests.

import { rmSync } from "node:fs"
import { join } from "node:path"

import { OAuth2Client } from "google-auth-library"
import {
  allowInsecureRequests,
  discoveryRequest,
  None,
  processDiscoveryResponse,
  processRefreshTokenResponse,
  processRevocationResponse,
  refreshTokenGrantRequest,
  revocationRequest,
} from "oauth4webapi"
import { expect, test, vi } from "vitest"

import { placeholderFor, removeClient } from "../src/clients.ts"
import { keyedSecret, KeyedClients } from "../src/keyed-clients.ts"
import type { ServerTokens } from "../../../src/index.ts"
import { isFor, loggedInForApis, NOTES } from "../../../test/session/apis.ts"
import { directory, loggedIn, server } from "../../../test/session/profiles.ts"
import { gatewayOf, type Served, served } from "./gateways.ts"

interface Program extends Served {
  readonly placeholder: string
  refresh(form?: Readonly<Record<string, string>>, init?: RequestInit): Promise<Response>
}

async function program(accessTokenTtlSeconds = 3_600): Promise<Program> {
  const one = await served({}, { accessTokenTtlSeconds })
  const placeholder = placeholderFor(one.clients, "rclone")
  const refresh: Program["refresh"] = (form = {}, init = {}) =>
    fetch(`${one.gateway.url}/oauth/token`, {
      method: "POST",
      body: new URLSearchParams({
        grant_type: "refresh_token",
        refresh_token: placeholder,
        client_secret: "its own",
        ...form,
      }),
      ...init,
    })
  return { ...one, placeholder, refresh }
}

test("Google's library gets the login's access token, and keeps the placeholder as its refresh token", async () => {
  const one = await program()
  const client = new OAuth2Client({
    clientId: "its own",
    clientSecret: "too",
    endpoints: { oauth2TokenUrl: `${one.gateway.url}/oauth/token` },
  })
  client.setCredentials({ refresh_token: one.placeholder })

  const { token } = await client.getAccessToken()

  expect(token).toBe((await one.session.getToken()).accessToken)
  expect(client.credentials.refresh_token).toBe(one.placeholder)
  expect(client.credentials.expiry_date).toBeGreaterThan(Date.now())
})

test("oauth4webapi finds the endpoint, refreshes there, and revokes only the placeholder, not the login", async () => {
  const one = await program()
  const issuer = new URL(one.gateway.url)
  const plain = { [allowInsecureRequests]: true }
  const found = await discoveryRequest(issuer, { ...plain, algorithm: "oauth2" })
  const server = await processDiscoveryResponse(issuer, found)
  const client = { client_id: "app" }
  const refresh = async (): Promise<unknown> =>
    processRefreshTokenResponse(
      server,
      client,
      await refreshTokenGrantRequest(server, client, None(), one.placeholder, plain),
    )

  const { accessToken } = await one.session.getToken()
  expect(await refresh()).toMatchObject({
    access_token: accessToken,
    refresh_token: one.placeholder,
  })
  await processRevocationResponse(
    await revocationRequest(server, client, None(), one.placeholder, plain),
  )

  await vi.waitFor(() => expect(refresh()).rejects.toMatchObject({ error: "invalid_grant" }))
  expect(await one.session.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
  expect((await one.ask("/v1/token")).status).toBe(200)
})

test("a placeholder is accepted only at the token endpoint, and no other secret is accepted there", async () => {
  const one = await program()
  const headers = { authorization: `Bearer ${one.placeholder}` }

  for (const path of ["/v1/token", "/v1/status", "/metrics", "/v1/openapi.json"])
    expect((await one.ask(path, { headers })).status).toBe(401)
  for (const wrong of [one.secret, ""]) {
    const answer = await one.refresh({ refresh_token: wrong })
    expect([answer.status, await answer.json()]).toMatchObject([400, { error: "invalid_grant" }])
  }
  const page = await one.refresh({}, { headers: { origin: "https://other.example" } })
  expect(page.status).toBe(403)
})

test("where no login can have moved, an unknown refresh token gets invalid_grant", async () => {
  const one = await program()
  const removed = placeholderFor(one.clients, "old")
  removeClient(one.clients, "old")

  for (const refresh_token of [removed, one.placeholder.slice(0, -1), "x"]) {
    const answer = await one.refresh({ refresh_token })
    expect([answer.status, await answer.json()]).toMatchObject([400, { error: "invalid_grant" }])
  }
})

test("a program that was running during `release` has to be started again, and its login hasn't ended", async () => {
  const one = await program()
  const { refresh_token: own } = await one.as.mint()
  placeholderFor(one.clients, "adopted.rclone")
  removeClient(one.clients, "adopted.rclone")

  const answer = await one.refresh({ refresh_token: own })

  expect([answer.status, await answer.json()]).toMatchObject([
    503,
    {
      error: "temporarily_unavailable",
      error_description: expect.stringMatching(/start the program again.*gateway secret NAME/),
    },
  ])
})

test("an unknown placeholder gets `invalid_grant` on an only device that has an adopted program", async () => {
  const one = await program()
  const forgotten = placeholderFor(one.clients, "old")
  placeholderFor(one.clients, "adopted.rclone")
  // 0.4.0 revoked a client by deleting its file.
  rmSync(join(one.clients, "old"))

  const answer = await one.refresh({ refresh_token: forgotten })

  expect([answer.status, await answer.json()]).toMatchObject([400, { error: "invalid_grant" }])
})

test("a program can ask as soon as it is adopted, and hears at once that it was released", async () => {
  const one = await program()
  expect((await one.refresh()).status).toBe(200)

  const next = placeholderFor(one.clients, "adopted.next")
  expect((await one.refresh({ refresh_token: next })).status).toBe(200)
  await one.session.logout()
  removeClient(one.clients, "adopted.next")

  expect((await one.refresh({ refresh_token: next })).status).toBe(503)
})

test("a program that waits for a token during its `release` doesn't hear that its login has ended", async () => {
  const one = await program()
  expect((await one.refresh()).status).toBe(200)
  one.as.knobs.delayBeforeCommitMs = Infinity

  const asking = one.refresh({ refresh_reason: "unauthorized_recovery" })
  await expect.poll(() => one.as.counters().inFlight).toBe(1)
  removeClient(one.clients, "rclone")
  one.as.knobs.delayBeforeCommitMs = 0

  expect((await asking).status).toBe(503)
})

test("the placeholder is also accepted as the client's password, and takes precedence over its secret", async () => {
  const one = await program()
  const authorization = `Basic ${btoa(`app:${one.placeholder}`)}`

  const basic = await one.refresh({ refresh_token: "" }, { headers: { authorization } })
  const json = await one.refresh(
    {},
    {
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ grant_type: "refresh_token", client_secret: one.placeholder }),
    },
  )

  expect([basic.status, json.status]).toEqual([200, 200])
})

test("a program gets a new token if an API rejected the old one, but not just because the program was restarted", async () => {
  const one = await program()
  const next = async (form = {}): Promise<unknown> =>
    ((await (await one.refresh(form)).json()) as { readonly access_token: string }).access_token
  const first = await next()

  expect(await next()).toBe(first)
  // On a busy machine the first response may be that the program has to ask again.
  const second = await vi.waitFor(async () => {
    const token = await next({ refresh_reason: "unauthorized_recovery" })
    expect(token).toBeTypeOf("string")
    return token
  })
  expect(second).not.toBe(first)
  const now = vi.spyOn(performance, "now")
  const later = (ms: number): unknown => now.mockImplementation(() => Date.now() + ms)
  later(3_600_000)
  expect(await next()).toBe(second)
  now.mockRestore()
  expect(one.as.counters()).toMatchObject({ posts: 1 })
})

test("only an ended login is reported as ended, and an unreachable server is not", async () => {
  const one = await program(1)
  await one.as.setOffline(true)
  await new Promise((resolve) => setTimeout(resolve, 1_100))

  const away = await one.refresh()
  expect([away.status, await away.json()]).toMatchObject([
    503,
    { error: "temporarily_unavailable" },
  ])
  expect(away.headers.get("retry-after")).toBe("5")

  await one.session.logout()
  const over = await one.refresh()
  expect([over.status, await over.json()]).toMatchObject([
    400,
    { error: "invalid_grant", error_description: expect.stringContaining("quorate login") },
  ])
})

test("a token in its last second never gets a lifetime of 0, because programs in Go take that as unlimited", async () => {
  const one = await program(1)

  expect(await (await one.refresh()).json()).toMatchObject({ expires_in: 1 })
})

test("a request that isn't a refresh gets an error that says what is wrong", async () => {
  const one = await program()

  const other = await one.refresh({ grant_type: "password" })
  const none = await one.refresh({}, { body: "<x>" })

  expect(await other.json()).toMatchObject({ error: "unsupported_grant_type" })
  expect(await none.json()).toMatchObject({ error: "invalid_request" })
})

test("a refresh with its parameters in the URL or as multipart/form-data works like any other", async () => {
  const one = await program()
  const form = { grant_type: "refresh_token", refresh_token: one.placeholder }
  const data = new FormData()
  for (const [name, value] of Object.entries(form)) data.set(name, value)
  const url = `${one.gateway.url}/oauth/token`

  const multipart = await fetch(url, { method: "POST", body: data })
  const inUrl = await fetch(`${url}?${new URLSearchParams(form).toString()}`, { method: "POST" })

  expect([multipart.status, inUrl.status]).toEqual([200, 200])
})

test("a program that wants to log in by itself is told which commands do that", async () => {
  const one = await program()

  const answer = await one.refresh({
    grant_type: "authorization_code",
    refresh_token: "",
    code: "4/0Ab",
  })

  expect([answer.status, await answer.json()]).toMatchObject([
    400,
    {
      error: "unsupported_grant_type",
      error_description: expect.stringMatching(/`quorate status`.*`quorate release FILE`/),
    },
  ])
})

test("a program that names an API gets that API's token, and an API that the login does not name is rejected", async () => {
  const { as, session } = await loggedInForApis()
  const clients = join(directory(), "gateway")
  const placeholder = placeholderFor(clients, "notes")
  const gateway = await gatewayOf(session, { clients })
  const ask = async (resource: string): Promise<Record<string, unknown>> => {
    const form = { grant_type: "refresh_token", refresh_token: placeholder, resource }
    const init = { method: "POST", body: new URLSearchParams(form) }
    return (await (await fetch(`${gateway.url}/oauth/token`, init)).json()) as never
  }

  const notes = await ask(String(NOTES.resource))

  expect(await isFor(as, String(notes["access_token"]))).toBe("https://notes.example read write")
  expect(await ask("https://other.example")).toMatchObject({ error: "invalid_target" })
})

test("fields that programs of this server need are passed on, and unknown ones are not", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const secret = { other_refresh_token: "secret" }
  const fields = { instance_url: "https://eu1.salesforce.example", ...secret }
  await session.login({ tokens: { ...(await as.mint()), ...fields } as ServerTokens })
  const clients = join(directory(), "gateway")
  const placeholder = placeholderFor(clients, "cli")
  const gateway = await gatewayOf(session, { clients })
  const refresh = async (): Promise<unknown> => {
    const body = new URLSearchParams({ grant_type: "refresh_token", refresh_token: placeholder })
    return (await fetch(`${gateway.url}/oauth/token`, { method: "POST", body })).json()
  }

  const first = await refresh()
  await session.getToken({ mode: "force" })

  for (const answer of [first, await refresh()]) {
    expect(answer).toMatchObject({ instance_url: fields.instance_url })
    expect(answer).not.toHaveProperty("other_refresh_token")
  }
})

test("a fleet's placeholder is valid for one account only", () => {
  const keys = [new Uint8Array(32).fill(1)]
  const clients = new KeyedClients(keys)

  expect(clients.clientWithSecret(keyedSecret(keys, "mail", ["ada"], "refresh"))).toMatchObject({
    name: "mail",
    rights: ["refresh"],
    accounts: ["ada"],
  })
})
