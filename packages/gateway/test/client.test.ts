// @module-tag smoke

// The library gets its tokens from a gateway. The session works as usual, although the program is
// no member and has no files.

import { describe, expect, onTestFinished, test, vi } from "vitest"

import { readOrCreateClientSecret } from "../src/clients.ts"
import { parseListenAddress } from "../src/listen-address.ts"
import { openSession, type Session, type SessionEvent } from "../../../src/index.ts"
import { type Caller, callerTests, codeOf } from "../../../test/session/calls.ts"
import { directory, loggedIn } from "../../../test/session/profiles.ts"
import { gatewayOf, served, type Served, soon } from "./gateways.ts"

async function through(
  { gateway, secret }: Pick<Served, "gateway" | "secret">,
  origins?: readonly string[],
): Promise<Session> {
  const session = await openSession({ cluster: { gateway: gateway.url, secret }, origins })
  onTestFinished(() => session.close())
  return session
}

async function opened(...given: Parameters<typeof loggedIn>): Promise<Caller> {
  const { refreshToken, session } = await loggedIn(...given)
  const clients = directory()
  const secret = readOrCreateClientSecret(clients, "default")
  const gateway = await gatewayOf(session, { clients })
  return { refreshToken, session: await through({ gateway, secret }) }
}

describe("getToken through a gateway", () => {
  // The gateway reports lifetimes in whole seconds.
  callerTests(opened, "gateway", 3)
})

test("a gateway's client gets the member's events and status", async () => {
  const one = await served()
  const session = await through(one, [one.as.issuer])
  const events: SessionEvent[] = []
  session.subscribe((event) => events.push(event))

  const { accessToken } = await one.session.getToken({ mode: "force" })

  await soon(() => expect(session.peekToken().accessToken).toBe(accessToken))
  expect(events).toContainEqual({
    type: "token",
    token: expect.objectContaining({ accessToken, source: "gateway" }) as unknown,
  })
  expect((await session.fetch(one.as.userinfoEndpoint)).status).toBe(200)
  const { members, stage } = session.status()
  expect({ members: members.map(({ id }) => id), stage }).toEqual({
    members: one.session.status().members.map(({ id }) => id),
    stage: "ready",
  })
  await one.session.logout()
  await soon(() =>
    expect(session.status()).toMatchObject({ stage: "relogin", cause: "logged_out" }),
  )
  expect(await codeOf(session.getToken())).toBe("LOGIN_REQUIRED")
})

test("a client connects to a restarted gateway again, and returns its token in the meantime", async () => {
  const one = await served()
  const session = await through(one)
  const { port } = new URL(one.gateway.url)

  await one.gateway.close()
  await soon(() =>
    expect(session.status()).toMatchObject({ stage: "ready", cause: "gateway_lost" }),
  )
  expect(await session.getToken()).toMatchObject({ generation: 1, source: "cache" })
  const waiting = session.getToken({ mode: "force" })
  const place = parseListenAddress(`127.0.0.1:${port}`)
  if (place === null) throw new Error("no place")
  await gatewayOf(one.session, { clients: one.clients, place })

  expect(await waiting).toMatchObject({ generation: 2, source: "gateway" })
  await soon(() => expect(session.status()).toMatchObject({ stage: "ready", cause: null }))
  expect(one.as.counters().posts).toBe(1)
})

test("a session can be opened before its gateway runs, and reports that the gateway rejects it", async () => {
  const one = await served()
  const { url } = one.gateway
  expect(await codeOf(through({ ...one, secret: "wrong" }))).toBe("GATEWAY_REFUSED")

  await one.gateway.close()
  const session = await through(one)

  expect(session.status()).toMatchObject({ stage: "retrying", cause: "gateway_lost" })
  const waiting = session.getToken()
  const place = parseListenAddress(new URL(url).host)
  if (place === null) throw new Error("no place")
  await gatewayOf(one.session, { clients: one.clients, place })
  expect(await waiting).toMatchObject({ generation: 1 })
  expect(one.as.counters().posts).toBe(0)
})

test("a gateway's client rejects methods and options that only a member has", async () => {
  const session = await through(await served())
  const secret = "x"

  expect(await codeOf(session.logout())).toBe("USAGE")
  expect(await codeOf(session.takeOver())).toBe("USAGE")
  for (const gateway of [
    "http://gateway.example",
    "ftp://127.0.0.1",
    "http://127.0.0.1/x",
    "unix:",
  ]) {
    await expect(openSession({ cluster: { gateway, secret } })).rejects.toThrow(/cluster\.gateway/)
  }
  const both = { profile: "p", cluster: { gateway: "http://127.0.0.1:1", secret } }
  await expect(openSession(both)).rejects.toThrow(
    "profile: not supported for a session through a gateway",
  )
})

test("a client that rejects every token gets the current one after five refreshes", async () => {
  vi.stubEnv("QUORATE_REFRESHES_PER_MINUTE", "")
  const one = await served()
  const session = await through(one)
  let { accessToken } = await session.getToken()

  for (let call = 0; call < 7; call += 1) {
    const token = await session.getToken({ rejected: accessToken })
    expect(token.unmet).toBe(call < 5 ? undefined : "rejected")
    ;({ accessToken } = token)
  }

  expect(one.as.counters().posts).toBe(5)
})
