// What a process says and does while the store lacks its new token.

import { spawnSync } from "node:child_process"

import { expect, onTestFinished, test, vi } from "vitest"

import { memoryEngine } from "../../../cluster/simulate/world/fleet-store.ts"
import { storeError } from "../../../src/core/base/errors.ts"
import { systemClock } from "../../../src/io/machine/clock.ts"
import { login, server } from "../../../test/session/profiles.ts"
import { OpenAccounts } from "../src/accounts.ts"
import { Fleet } from "../src/fleet.ts"
import { parseFleetOptions } from "../src/wire/options.ts"

const IDLE_MS = 600_000

test.each([
  ["has nothing left to do", "", 1],
  ["exits", "process.exit()", 1],
  ["closes the session", "guard.closed()", 1],
  ["closes the session and exits at once", "guard.closed(); process.exit()", 1],
  ["has saved the token", "guard.settled(); guard.closed()", 0],
])("a process that %s warns as often as it loses a token", { tags: ["long"] }, (_, end, count) => {
  // The guard's timer must run out in the first case, and must not be waited for in the others.
  const speed = end === "" ? 1_000 : 0.001
  const source = `
    import { onlyCopyGuard } from ${JSON.stringify(new URL("../src/only-copies.ts", import.meta.url))}
    const { setTimeout: later } = globalThis
    globalThis.setTimeout = (fire, ms) => later(fire, ms / ${speed})
    const guard = onlyCopyGuard("billing", null)
    guard.held(new Error("a secret"))
    guard.held(new Error("a secret"))
    await new Promise(setImmediate)
    ${end}`
  const args = ["--conditions=quorate-source", "--input-type=module", "--eval", source]

  const { status, stderr } = spawnSync(process.execPath, args, {
    encoding: "utf8",
    timeout: 60_000,
  })

  expect(status).toBe(0)
  expect(stderr.match(/has the only copy of the new token of billing/g)).toHaveLength(1)
  expect(stderr.match(/is discarding the only copy/g) ?? []).toHaveLength(count)
  expect(stderr).not.toContain("secret")
})

/** The store begins to reject writes during the refresh of a caller that is still waiting. */
async function withOnlyCopy() {
  const as = await server()
  const provider = { issuer: as.issuer, clientId: as.clientId, replayPolicy: "strict" }
  const given = { cluster: { redis: "redis://127.0.0.1:1" }, key: "env:NOT_READ", provider }
  const store = memoryEngine().open()
  const fleet = new Fleet(parseFleetOptions(given, true), store, [new Uint8Array(32)], null)
  const first = await new OpenAccounts(fleet).open("billing")
  await login(as, first)
  await first.close()
  const accounts = new OpenAccounts(fleet)
  onTestFinished(() => (vi.restoreAllMocks(), accounts.close()))
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {})
  const timer = vi.spyOn(systemClock, "timer")
  as.knobs.delayAfterCommitMs = Infinity
  const caller = new AbortController()
  const call = accounts.getToken("billing", { mode: "force", signal: caller.signal })
  await vi.waitFor(() => expect(as.counters().posts).toBe(1))
  vi.spyOn(store, "swap").mockRejectedValue(storeError("STORE_UNUSABLE", "the store is full"))
  as.knobs.delayAfterCommitMs = 0
  await vi.waitFor(() => expect(warn).toHaveBeenCalled())
  return { accounts, call, caller, first, timer }
}

test("a caller gets the unsaved token at its timeout", { tags: ["long"] }, async () => {
  const { accounts, call } = await withOnlyCopy()

  const token = await accounts.getToken("billing", { mode: "force", timeoutMs: 10 })

  expect([token.generation, (await call).generation]).toEqual([2, 2])
  await expect(
    accounts.getToken("billing", { mode: "force", timeoutMs: 10 }),
  ).rejects.toMatchObject({
    code: "TIMEOUT",
    hint: expect.stringContaining("this process has the only copy of the new token"),
  })
})

test("an unused account stays open while it has the only copy", { tags: ["long"] }, async () => {
  const { call, caller, first, timer } = await withOnlyCopy()
  timer.mockClear()
  caller.abort()
  await call.catch(() => {})

  const close = vi.spyOn(Object.getPrototypeOf(first) as typeof first, "close")
  const atMs = systemClock.nowMs() + IDLE_MS + 1
  const [, idle] = timer.mock.calls.findLast(([dueMs]) => dueMs > atMs - IDLE_MS / 2) ?? []
  const now = vi.spyOn(systemClock, "nowMs").mockReturnValue(atMs)
  idle?.()
  now.mockRestore()

  expect(idle).toBeDefined()
  expect(close).not.toHaveBeenCalled()
})
