import { expect, test } from "vitest"

import { LockWatch, type LockWatchOptions } from "../../../src/member/refresh/lock-watch.ts"

const TOKEN = { epoch: 1, generation: 1 }

function watching(isArmed = false) {
  const watchdog = {
    isArmed,
    arm: () => void (watchdog.isArmed = true),
    disarm: () => void (watchdog.isArmed = false),
  }
  const planner = {
    dueMs: null as number | null,
    isInUse: false,
    hasSuccessor: false,
    hasSuccessorOf: () => planner.hasSuccessor,
    resendAt: () => planner.dueMs,
  }
  const timers: number[] = []
  const clock = { nowMs: () => 0, timer: (atMs: number) => (timers.push(atMs), () => {}) }
  const state = {
    epoch: 1,
    pair: TOKEN,
    lock: null as object | null,
    provider: undefined as object | undefined,
  }
  /** Each function commits one barrier. */
  const barriers: (() => void)[] = []
  const proposals = { submit: () => new Promise<void>((commit) => barriers.push(commit)) }
  const stateMachine = { state, planned: () => state }
  const options = {
    clock,
    now: () => ({ now: 0 }),
    planner,
    proposals,
    self: "a",
    stateMachine,
    watchdog,
  }
  return {
    barriers,
    planner,
    timers,
    state,
    stateMachine,
    watchdog,
    watch: new LockWatch(options as unknown as LockWatchOptions),
  }
}

test.for([null, { holder: "a", doubt: {} }])(
  "the watchdog is armed from the proposal until the lock is %j, and that costs no entry",
  (end) => {
    const { barriers, state, watch, watchdog } = watching()
    watch.proposing("1", TOKEN)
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
  watch.proposing("earlier", TOKEN)
  watch.proposing("unknown", TOKEN)
  watch.proposalEnded("unknown", "unknown")
  watch.proposalEnded("earlier", "committed")
  watch.ownEntryApplied()
  watch.update(true)
  watch.update(true)
  expect([watchdog.isArmed, barriers.length]).toEqual([true, 1])

  barriers[0]?.()

  await expect.poll(() => watchdog.isArmed).toBe(false)
})

test.for([false, true])(
  "a newer token decides a lock without an entry, unless an earlier run has left one (%s)",
  (isInherited) => {
    const { barriers, state, watch, watchdog } = watching(isInherited)
    watch.proposing("lost", TOKEN)
    watch.proposalEnded("lost", "unknown")

    state.pair = { epoch: 1, generation: 2 }
    watch.update(true)

    expect([watchdog.isArmed, barriers.length]).toEqual([isInherited, Number(isInherited)])
  },
)

test("any entry of this run decides the proposal of an earlier run", () => {
  const { barriers, watch, watchdog } = watching(true)
  watch.update(false)
  expect(watchdog.isArmed).toBe(true)

  watch.ownEntryApplied()
  watch.update(true)

  expect([watchdog.isArmed, barriers]).toEqual([false, []])
})

test.for([
  { dueMs: 540_000, isInUse: true, isArmed: true, timers: [540_000] },
  { dueMs: 600_000, isInUse: true, isArmed: false, timers: [60_000] },
  { dueMs: null, isInUse: true, isArmed: false, timers: [] },
  { dueMs: 1_000, isInUse: false, isArmed: false, timers: [] },
])("only a resend that a committer would make is owed: %j", ({ dueMs, isInUse, ...expected }) => {
  const { planner, state, timers, watch, watchdog } = watching()
  state.lock = { holder: "a", doubt: {} }
  Object.assign(planner, { dueMs, isInUse })

  watch.update(true)

  expect({ isArmed: watchdog.isArmed, timers }).toEqual(expected)
})

test.for([
  ["hasUnreportedAttempt", "strict", true],
  ["isSendingWithoutLock", "strict", true],
  ["hasSuccessor", "strict", true],
  ["hasSuccessor", "multi-use", false],
  // The journal's copy of a pair can arrive after its commit, and stays until the next pair.
  ["hasUncommittedResult", "strict", false],
] as const)("%s with the policy %s arms the watchdog: %s", ([fact, type, isArmed]) => {
  const { planner, state, watch, watchdog } = watching()
  state.lock = { holder: "a", doubt: {} }
  state.provider = { settings: { replayPolicy: { type } } }
  Object.assign(planner, { [fact]: true, isInUse: true })

  watch.update(false)

  expect(watchdog.isArmed).toBe(isArmed)
})

test("the device's replay policy counts if it is stricter than the log's", () => {
  const { planner, state, stateMachine, watch, watchdog } = watching()
  state.provider = { settings: { replayPolicy: { type: "multi-use" } } }
  const provider = { settings: { replayPolicy: { type: "strict" } } }
  stateMachine.planned = () => ({ ...state, provider })
  Object.assign(planner, { hasSuccessor: true, isInUse: true })

  watch.update(false)

  expect(watchdog.isArmed).toBe(true)
})

test("only a run that uses the login leaves a committer for what an earlier run owes", () => {
  const { planner, watch, watchdog } = watching(true)
  let arms = 0
  watchdog.arm = () => void (arms += 1)
  watch.update(false)
  expect(arms).toBe(0)

  planner.isInUse = true
  watch.update(false)

  expect(arms).toBe(1)
})
