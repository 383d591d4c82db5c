// Under `grace:SECONDS:new`, a hedge replaces the pair of the first request. The simulator has no
// event loop, so only real processes show that the worker lives until it has the newest pair.

import { expect, test, vi } from "vitest"

import { readCachedToken } from "../../../src/session/profile/state/cached-token.ts"
import { encodePipeMessage, PipeReader } from "../../../src/member/refresh-worker/pipe-messages.ts"
import { untilUnused } from "../../helpers/folders.ts"
import { primaryAndIpcClients, program, startServer } from "../session/programs.ts"

test(
  "after the application has exited, the worker stays and gets the pair that replaces the first one",
  { tags: "long", timeout: 90_000 },
  async () => {
    const replayPolicy = { type: "grace", windowSeconds: 600, answers: "new" } as const
    const onCommit = vi.fn<() => void>()
    const at = await startServer({ replayPolicy, onCommit })
    const { profile, server } = at
    const { knobs } = server
    const provider = { ...at.provider, replayPolicy: "grace:600:new" } as const
    const { host: application } = await primaryAndIpcClients({ ...at, provider }, 0)
    const eventually = (check: () => unknown) => vi.waitFor(check, { timeout: 60_000 })

    // The first response is held until the hedge has arrived, and the hedge until the outage.
    knobs.delayAfterCommitMs = Infinity
    const first = application.token({ mode: "force", timeoutMs: 60_000 })
    await eventually(() => expect(onCommit).toHaveBeenCalled())
    knobs.delayBeforeCommitMs = Infinity
    await eventually(() => expect(server.counters().posts).toBeGreaterThan(1))
    knobs.delayAfterCommitMs = 0
    expect(await first).toMatchObject({ generation: 2 })
    await application.kill()
    await server.setOffline(true)
    knobs.delayBeforeCommitMs = 0
    await eventually(() => expect(server.counters().inFlight).toBe(0))
    await server.setOffline(false)

    await eventually(async () => expect((await readCachedToken(profile))?.generation).toBe(3))
    await untilUnused(profile)
    const next = program()
    await next.open(profile)
    const headers = { authorization: `Bearer ${(await next.token()).accessToken}` }
    expect((await fetch(server.userinfoEndpoint, { headers })).status).toBe(200)
    expect(server.counters().refreshes).toBeGreaterThan(2)
  },
)

test("an order has room for five requests with the longest refresh token", () => {
  const key = { epoch: 1, generation: 1, parent: "p", lock: 1, attempt: 1 }
  const one = { url: "http://127.0.0.1/token", headers: [], body: "%2F".repeat(60_000) }
  let request: object = one
  for (let count = 1; count < 5; count += 1) request = { ...one, second: { request } }
  const order = { type: "go", key, request, atMs: 0 }

  expect(new PipeReader().push(encodePipeMessage(order as never))).toEqual([order])
})
