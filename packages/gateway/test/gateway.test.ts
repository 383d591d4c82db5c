import { createHash } from "node:crypto"

import { describe, expect, onTestFinished, test, vi } from "vitest"

import { statusJson } from "../../../src/session/features/status/json.ts"
import { loggedIn, server } from "../../../test/session/profiles.ts"
import { type Frame, inFrontOf, listen, served, soon } from "./gateways.ts"

async function json(response: Promise<Response>): Promise<Frame> {
  return (await (await response).json()) as Frame
}

describe("GET /v1/token", () => {
  test("GET /v1/token returns the access token with its lifetime, and never a refresh token", async () => {
    const { ask, session } = await served()
    const { accessToken } = await session.getToken()

    const response = await ask("/v1/token")

    expect(response.status).toBe(200)
    expect(response.headers.get("etag")).toBe('"1.1"')
    expect(response.headers.get("cache-control")).toBe("no-store")
    const token = (await response.json()) as Frame
    expect(token).toMatchObject({ access_token: accessToken, generation: 1, epoch: 1 })
    expect(token["source"]).toBe("gateway")
    expect(token["expires_in"]).toBeGreaterThan(0)
    expect(Object.keys(token)).not.toContain("refresh_token")
  })

  test("GET /v1/token returns a newer token than the one that the client names, and waits for it if necessary", async () => {
    const { as, ask, session } = await served()
    const headers = { "if-none-match": '"1.1"' }

    expect((await ask("/v1/token", { headers })).status).toBe(304)
    expect((await ask("/v1/token", { headers: { "if-none-match": 'W/"1.1"' } })).status).toBe(304)
    expect((await ask("/v1/token", { headers: { "if-none-match": '"1.0"' } })).status).toBe(200)

    expect((await ask("/v1/token?wait=0.05", { headers })).status).toBe(304)
    const polled = ask("/v1/token?wait=20", { headers })
    await session.getToken({ mode: "force" })

    expect(await json(polled)).toMatchObject({ generation: 2 })
    expect(as.counters().posts).toBe(1)
  })

  test("GET /v1/token never tells a waiting client that an expired token is still the current one", async () => {
    const { ask } = await served({}, { accessTokenTtlSeconds: 2 })
    const headers = { "if-none-match": '"1.1"' }

    const response = await ask("/v1/token?wait=20", { headers })

    expect(response.status).toBe(200)
    // On a busy machine the second token may have expired too.
    const { generation } = (await response.json()) as { readonly generation: number }
    expect(generation).toBeGreaterThan(1)
  })

  test("GET /v1/token refreshes only once for a token that an API rejected, even if several clients report it", async () => {
    const { as, ask, session } = await served()
    const { accessToken } = await session.getToken()
    const digest = createHash("sha256").update(accessToken).digest("hex")
    const headers = { "quorate-rejected": `sha256:${digest}` }

    const answers = await Promise.all(
      Array.from({ length: 10 }, () => json(ask("/v1/token", { headers }))),
    )

    expect(new Set(answers.map((token) => token["generation"]))).toEqual(new Set([2]))
    expect(as.counters().posts).toBe(1)
  })
})

describe("POST /v1/refresh", () => {
  test("POST /v1/refresh refreshes the named token, and does nothing if there is a newer one", async () => {
    const { as, ask } = await served()
    const refresh = (body?: string): Promise<Frame> =>
      json(ask("/v1/refresh", { method: "POST", ...(body === undefined ? {} : { body }) }))

    expect(await refresh('{"epoch": 1, "generation": 1}')).toMatchObject({ generation: 2 })
    expect(await refresh('{"generation": 1}')).toMatchObject({ generation: 2 })
    expect(as.counters().posts).toBe(1)
    expect(await refresh()).toMatchObject({ generation: 3 })
    expect(await refresh('{"force": true}')).toMatchObject({ generation: 4 })
  })

  test("POST /v1/refresh rejects an invalid body or query of any size, without a refresh", async () => {
    const { as, ask } = await served()
    const bodies: readonly (readonly [string, number, string])[] = [
      ["{", 400, "INVALID_REQUEST"],
      ["[]", 400, "INVALID_REQUEST"],
      ['{"generation": "1"}', 400, "INVALID_REQUEST"],
      ['{"genration": 1}', 400, "INVALID_REQUEST"],
      [`{"epoch": ${" ".repeat(2_000_000)}1}`, 413, "BODY_TOO_LARGE"],
    ]

    for (const [body, status, code] of bodies) {
      const response = await ask("/v1/refresh", { method: "POST", body })
      expect(response.status).toBe(status)
      expect(await response.json()).toMatchObject({ error: { code } })
    }
    for (const query of ["min_ttl=x", "wait=-1", "wait=1e9"]) {
      const response = await ask(`/v1/token?${query}`)
      expect(response.status).toBe(400)
      const name = query.split("=")[0]
      expect(await response.json()).toMatchObject({
        error: { code: "INVALID_REQUEST", message: expect.stringContaining(name ?? "") as string },
      })
    }
    expect(as.counters().posts).toBe(0)
  })
})

test("the gateway tells clients when to retry while the authorization server is busy", async () => {
  const { as, ask } = await served()
  as.knobs.turnAway = { status: 429, remaining: 1, retryAfter: "100" }

  await soon(async () => {
    const response = await ask("/v1/token?min_ttl=99999&wait=0.2")
    expect(response.status).toBe(503)
    expect(await response.json()).toMatchObject({ error: { code: "TIMEOUT" } })
    expect(Number(response.headers.get("retry-after"))).toBeGreaterThan(80)
  })
})

test("the gateway's status and metrics are the same as the session's", async () => {
  const { ask, session } = await served()
  await session.getToken({ mode: "force" })

  const { leader_seen_at: _, members: __, ...told } = await json(ask("/v1/status"))
  const metrics = await ask("/metrics")

  expect(statusJson(session.status())).toMatchObject(told)
  expect(told).toMatchObject({ stage: "ready", generation: 2, quorum: true })
  expect(metrics.headers.get("content-type")).toMatch(/^application\/openmetrics-text;/)
  const text = await metrics.text()
  expect(text).toMatch(/^token_refresh_latency_seconds_count\{client_type="gateway".*\} 1$/m)
  expect(text).toMatch(/# EOF\n$/)
})

describe("events", () => {
  test("a gateway's WebSocket sends the current state, then each new token and the end of the login", async () => {
    const one = await served()
    const { frames } = await listen(one)

    await soon(() => expect(frames).toHaveLength(2))
    expect(frames).toMatchObject([{ type: "status" }, { type: "token", generation: 1 }])
    const { accessToken } = await one.session.getToken({ mode: "force" })

    await soon(() => {
      expect(frames).toContainEqual(expect.objectContaining({ access_token: accessToken }))
    })
    await one.session.logout()
    await soon(() => expect(frames).toContainEqual({ type: "token", access_token: null }))
    const refused = await one.ask("/v1/token")
    expect(refused.status).toBe(409)
    expect(await refused.json()).toMatchObject({ error: { code: "LOGIN_REQUIRED" } })
    expect((await one.ask("/healthz")).status).toBe(503)
  })

  test("a gateway's server-sent events are the same as its WebSocket's, but leave out the token that the client already has", async () => {
    const { ask, gateway, session } = await served()
    const headers = { "last-event-id": '"1.1"' }
    const response = await ask("/v1/events", { headers })
    let text = ""
    const heard = new WritableStream<Uint8Array>({
      write: (chunk) => void (text += Buffer.from(chunk).toString()),
    })
    const ended = response.body?.pipeTo(heard)

    await session.getToken({ mode: "force" })

    await soon(() => expect(text).toMatch(/event: token\nid: "1.2"\ndata: \{.*\}\n\n/))
    expect(response.headers.get("content-type")).toBe("text/event-stream")
    expect(text).toMatch(/^event: status\ndata: \{"stage":"ready"/)
    expect(text).not.toContain('id: "1.1"')
    await gateway.close()
    await ended
  })
})

test.each([
  ["ahead", 7_200_000],
  ["back", -7_200_000],
])("after the clock was set %s, a token's dates follow it", async (_, shiftMs) => {
  const { session } = await loggedIn(await server({ accessTokenTtlSeconds: 300 }))
  const early = await inFrontOf(session)
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + shiftMs, shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
  const late = await inFrontOf(session)

  const bodies = await Promise.all([early, late].map(({ ask }) => json(ask("/v1/token"))))
  const dates = [
    (await session.getToken()).expiresAt,
    Number(session.status().expiresAt),
    ...bodies.map((one) => Number(one["expires_at"]) * 1_000),
    ...bodies.map((one) => Date.now() + Number(one["expires_in"]) * 1_000),
  ]

  for (const date of dates) {
    expect(date - Date.now()).toBeGreaterThan(0)
    expect(date - Date.now()).toBeLessThan(302_000)
  }
})
