import { expect, test } from "vitest"
import { type ClusterState, expiresAtMs } from "../../src/core/refresh/types.ts"
import { type StageInput, StatusChanges } from "../../src/member/status-changes.ts"
import {
  type MemberClock,
  memberClock,
  type Scheduler,
  virtualScheduler,
} from "../../cluster/simulate/world/clock.ts"
import { DOUBT, LOGIN, pair, report, state, lock } from "../core/refresh/fixtures.ts"

const ENDS = expiresAtMs(pair(1))
const EMPTY = state()

interface Setting {
  readonly scheduler: Scheduler
  readonly clock: MemberClock
  readonly watch: StatusChanges
  readonly told: string[]
  readonly see: (changes: Partial<StageInput>) => void
}

/** Starts to watch the status `leftMs` before the token expires. */
function setting(leftMs: number, of: ClusterState): Setting {
  const scheduler = virtualScheduler()
  const clock = memberClock(scheduler, { wallOffsetMs: ENDS - leftMs })
  const told: string[] = []
  let watched: Omit<StageInput, "wallMs"> = {
    state: of,
    quorum: true,
    caughtUp: true,
    needsRefresh: false,
    stopped: false,
    trouble: null,
    heldUntilMs: null,
    mayResend: false,
    reachable: () => true,
  }
  const watch = new StatusChanges({
    clock,
    readInput: () => ({ ...watched, wallMs: clock.wallMs() }),
    token: () => null,
    changed: () => {
      const { stage, cause } = watch.current()
      told.push(`${scheduler.nowMs} ${stage} ${cause ?? "-"}`)
    },
  })
  return {
    scheduler,
    clock,
    watch,
    told,
    see: (changes) => {
      watched = { ...watched, ...changes }
      watch.reportChanges()
    },
  }
}

test("listeners are notified when the token ends and when a wait has become too long", () => {
  const { scheduler, told, watch } = setting(1_000, state(LOGIN, lock(), report(2, DOUBT)))
  watch.reportChanges()

  scheduler.runFor(700_000)

  expect(told).toEqual(["0 ready in_doubt", "1250 connecting in_doubt", "601250 relogin stuck"])
  expect(scheduler.pending).toBe(0)
})

test("an attempt that takes too long is reported, counted from the start of the wait", () => {
  const { scheduler, see, told } = setting(-60_000, state(LOGIN))
  see({ needsRefresh: true, quorum: false })
  scheduler.runFor(6_000)
  see({ state: state(LOGIN, lock()), quorum: true })

  scheduler.runFor(20_000)

  expect(told).toEqual([
    "0 connecting no_quorum",
    "6250 connecting token_pending",
    "14250 connecting slow_answer",
  ])
})

test("a member whose clock is put forward by four hours does not ask for a login because of a refresh lock that has just begun", () => {
  const { clock, scheduler, see, told } = setting(1_000, state(LOGIN, lock()))
  see({ reachable: () => false })

  clock.jumpWall(4 * 3_600_000)
  see({ needsRefresh: true })
  scheduler.runFor(5_000)

  expect(told).toEqual(["0 refreshing -"])
})

test("a stage that passes within a moment, as after a wake-up, is not reported", () => {
  const { scheduler, see, told } = setting(-60_000, state(LOGIN))
  see({ needsRefresh: true })
  see({ quorum: false })
  scheduler.runFor(100)
  see({ quorum: true, state: state(LOGIN, lock(), report(2, DOUBT)) })
  scheduler.runFor(100)
  see({ state: state(LOGIN), quorum: true })
  scheduler.runFor(1_000)
  see({ quorum: false })

  scheduler.runFor(5_000)

  expect(told).toEqual(["0 refreshing -", "1450 connecting no_quorum"])
  expect(scheduler.pending).toBe(0)
})

test("a stage keeps its start time when only its cause changes", () => {
  const { scheduler, see, watch } = setting(0, state(LOGIN))
  see({ quorum: false })
  const began = watch.current().sinceMs
  scheduler.runFor(5_000)

  see({ quorum: true, stopped: true })
  expect(watch.current()).toMatchObject({ cause: "store_failed", sinceMs: began })

  see({ stopped: false })
  expect(watch.current()).toMatchObject({ stage: "ready", sinceMs: began + 5_000 })
})

test("an unchanged status is reported once, and sets no timer if only an event can end it", () => {
  const { scheduler, told, watch } = setting(0, EMPTY)
  watch.reportChanges()
  watch.reportChanges()

  expect(told).toEqual(["0 relogin never_logged_in"])
  expect(scheduler.pending).toBe(0)
})

test("a slow refresh that no caller waits for stays silent", () => {
  const { scheduler, see, told } = setting(-60_000, state(LOGIN, lock()))
  see({ needsRefresh: true })
  see({ quorum: false })
  see({ quorum: true })
  scheduler.runFor(10_000)

  expect(told).toEqual(["0 refreshing -"])
})

test("an ended login is still reported when the quorum is lost", () => {
  const { scheduler, see, told } = setting(0, state(LOGIN, { type: "logout", epoch: 1 }))
  see({ endedOnDisk: () => "logged_out" })
  see({ quorum: false, caughtUp: false, expectsQuorum: true })
  scheduler.runFor(60_000)

  expect(told).toEqual(["0 relogin logged_out"])
})

test("a lock holder that only lacks the quorum for its resend asks for no login", () => {
  const { see, told } = setting(-3_600_000, state(LOGIN, lock(), report(2, DOUBT)))
  see({ quorum: false, holderWillResend: true })

  expect(told).toEqual(["0 connecting no_quorum"])
})

test("a logout is reported as final only when the election has failed", () => {
  const { scheduler, see, told } = setting(0, EMPTY)
  const election = { quorum: false, expectsQuorum: true, electionEndsMs: ENDS + 8_000 }
  see({ ...election, caughtUp: false, endedOnDisk: () => "logged_out" })
  scheduler.runFor(60_000)

  expect(told).toEqual(["0 connecting logged_out", "8250 relogin logged_out"])
})
