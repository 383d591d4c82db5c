import { expect, test } from "vitest"

import { LockWatch, type LockWatchOptions } from "../../../src/member/refresh/lock-watch.ts"

function watching(isArmed = false) {
  const watchdog = {
    isArmed,
    arm: () => void (watchdog.isArmed = true),
    disarm: () => void (watchdog.isArmed = false),
  }
  const state: { lock: object | null } = { lock: null }
  /** Each function commits one barrier. */
  const barriers: (() => void)[] = []
  const proposals = { submit: () => new Promise<void>((commit) => barriers.push(commit)) }
  const options = { proposals, self: "a", stateMachine: { state }, watchdog }
  return { barriers, state, watchdog, watch: new LockWatch(options as unknown as LockWatchOptions) }
}

test.for([null, { holder: "a", doubt: {} }])(
  "the watchdog is armed from the proposal until the lock is %j, and that costs no entry",
  (end) => {
    const { barriers, state, watch, watchdog } = watching()
    watch.proposing("1")
    watch.update(true)
    expect(watchdog.isArmed).toBe(true)
    state.lock = { holder: "a", doubt: null }
    watch.proposalEnded("1", "committed")
    watch.update(true)
    expect(watchdog.isArmed).toBe(true)

    state.lock = end
    watch.update(true)

    expect([watchdog.isArmed, barriers]).toEqual([false, []])
  },
)

test("only an entry that was proposed after a lock with an unknown outcome decides it", async () => {
  const { barriers, watch, watchdog } = watching()
  watch.proposing("earlier")
  watch.proposing("unknown")
  watch.proposalEnded("unknown", "unknown")
  watch.proposalEnded("earlier", "committed")
  watch.ownEntryApplied()
  watch.update(true)
  watch.update(true)
  expect([watchdog.isArmed, barriers.length]).toEqual([true, 1])

  barriers[0]?.()

  await expect.poll(() => watchdog.isArmed).toBe(false)
})

test("any entry of this run decides the proposal of an earlier run", () => {
  const { barriers, watch, watchdog } = watching(true)
  watch.update(false)
  expect(watchdog.isArmed).toBe(true)

  watch.ownEntryApplied()
  watch.update(true)

  expect([watchdog.isArmed, barriers]).toEqual([false, []])
})
