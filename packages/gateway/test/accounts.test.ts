// One gateway serves many accounts. All its instances accept the same secrets.

import { expect, test } from "vitest"

import { KeyedClients, keyedSecret } from "../src/keyed-clients.ts"
import type { Session } from "../../../src/index.ts"
import { directory, loggedIn, open, server } from "../../../test/session/profiles.ts"
import { gatewayOf, soon } from "./gateways.ts"

const [KEY, NEXT] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)]

test("a gateway gives each account's tokens to the clients that may have them", async () => {
  const as = await server()
  const [own, ada, bob] = [await loggedIn(as), await loggedIn(as), await loggedIn(as)]
  const sessions = new Map([
    ["acme/ada", ada.session],
    ["acme/bob", bob.session],
  ])
  const opened: string[] = []
  const open = (name: string): Promise<Session> => {
    opened.push(name)
    return Promise.resolve(sessions.get(name) ?? own.session)
  }
  const clients = new KeyedClients([KEY])
  const gateway = await gatewayOf(own.session, { clients, accounts: { own: "default", open } })
  const [one, all] = [["acme/ada"], null].map((accounts) => keyedSecret([KEY], "api", accounts))
  const ask = async (secret: string | undefined, path: string, init: RequestInit = {}) => {
    const headers = { authorization: `Bearer ${secret}` }
    return fetch(`${gateway.url}/v1/${path}`, { ...init, headers })
  }
  const tokenOf = async (answer: Response): Promise<unknown> =>
    ((await answer.json()) as Readonly<Record<string, unknown>>)["access_token"]

  const token = await tokenOf(await ask(one, "accounts/acme%2Fada/token"))
  expect(token).toBe((await ada.session.getToken()).accessToken)
  const forced = { method: "POST", body: '{"force": true}' }
  const newer = await tokenOf(await ask(all, "accounts/acme%2Fada/refresh", forced))
  expect(newer).not.toBe(token)
  expect(newer).toBe((await ada.session.getToken()).accessToken)

  expect((await ask(one, "accounts/acme%2Fbob/token")).status).toBe(403)
  expect((await ask(one, "token")).status).toBe(403)
  expect((await ask(all, "accounts/acme%2Fbob/status")).status).toBe(200)
  expect((await ask(all, "token")).status).toBe(200)
  expect(opened).toEqual(["acme/ada", "acme/bob"])

  const metrics = await (await fetch(`${gateway.url}/metrics`, bearer(all))).text()
  expect(metrics).toContain(
    'quorate_accounts{account="acme",client_type="gateway",stage="ready"} 2',
  )
  expect(metrics).toMatch(/quorate_tokens_total{.*account="acme".*} 1/)
  expect(metrics).not.toContain("ada")
})

function bearer(secret: string | undefined): RequestInit {
  return { headers: { authorization: `Bearer ${secret}` } }
}

test("a gateway keeps no account open that has no login, whatever names its clients ask for", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const nobody = await open({ provider, profile: directory() })
  const accounts = {
    own: "default",
    open: (name: string) => Promise.resolve(name === "ada" ? session : nobody),
  }
  const clients = new KeyedClients([KEY])
  const gateway = await gatewayOf(session, { clients, accounts })
  const all = bearer(keyedSecret([KEY], "api", null))

  expect((await fetch(`${gateway.url}/v1/accounts/ada/token`, all)).status).toBe(200)
  expect((await fetch(`${gateway.url}/v1/accounts/made-up/token`, all)).status).toBe(409)

  await soon(() => expect(nobody.getToken()).rejects.toMatchObject({ code: "CLOSED" }))
  expect((await session.getToken()).generation).toBe(1)
})

test("a gateway with logins from a store keeps running after a login has ended, and reports when it is ready again", async () => {
  const { session } = await loggedIn(await server())
  const clients = new KeyedClients([KEY])
  const open = (): Promise<Session> => Promise.resolve(session)
  const gateway = await gatewayOf(session, { clients, accounts: { own: "default", open } })
  const statuses = async (): Promise<readonly number[]> => [
    (await fetch(`${gateway.url}/healthz`)).status,
    (await fetch(`${gateway.url}/readyz`)).status,
  ]

  await soon(async () => expect(await statuses()).toEqual([200, 200]))
  await session.logout()

  expect(await statuses()).toEqual([200, 200])
})

test("a secret derived from the fleet's key is accepted only by gateways that have this key", () => {
  const secret = keyedSecret([KEY, NEXT], "api.v2", ["a"])
  const known = [[KEY], [NEXT, KEY], [NEXT], []].map((keys) => new KeyedClients(keys))

  expect(known.map((clients) => clients.clientWithSecret(secret)?.accounts)).toEqual([
    ["a"],
    ["a"],
    undefined,
    undefined,
  ])
  const [clients] = known
  expect(clients?.clientWithSecret(secret)?.name).toBe("api.v2")
  const changed = [secret.replace("api", "apj"), secret.slice(0, -1), `${secret}A`, "", "a.b.c"]
  expect(changed.map((one) => clients?.clientWithSecret(one))).toEqual([
    null,
    null,
    null,
    null,
    null,
  ])
})

test("a pass derived from the fleet's key may only read the status", () => {
  const client = new KeyedClients([KEY]).clientWithSecret(
    keyedSecret([KEY], "prometheus", [], "look"),
  )

  expect(client).toMatchObject({ name: "prometheus", rights: ["look"] })
})
