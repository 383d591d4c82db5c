import { afterEach, beforeAll, describe, expect, test, vi } from "vitest"

import { OwnLock } from "../../src/core/refresh/planner/own-lock.ts"
import type { LogEntry, RefreshLock } from "../../src/core/refresh/types.ts"
import { RefreshSender } from "../../src/member/refresh/send.ts"
import type { TraceEvent } from "./events.ts"
import { follow, record, type Recorded } from "./runs.ts"

type Adopt = (this: OwnLock, lock: RefreshLock | null, ours: boolean) => void
type Event<T extends TraceEvent["type"]> = Extract<TraceEvent, { type: T }>

// `fold.test.ts` compares the log's rules with the model, entry by entry. This file compares the
// planner, the refresh worker and the runner with it, run by run.
describe("the model allows every run of the simulator", () => {
  /** @returns the number of requests for each seed. Runs without any would prove nothing. */
  const followed = async (first: number, count: number): Promise<number> => {
    let sent = 0
    for (let seed = first; seed < first + count; seed += 1) {
      const run = await record(seed)

      expect(follow(run).refusal, `node test/model/explore.ts trace 1 ${seed}`).toBeNull()
      sent += run.events.filter(({ type }) => type === "arrived").length
    }
    return sent / count
  }

  test("the model allows what simulated members do: 2 seeds", async () => {
    expect(await followed(1, 2)).toBeGreaterThan(0)
  })

  // `node test/model/explore.ts trace N` checks more seeds.
  test.each([1, 21, 41, 61, 81])(
    "the model allows what simulated members do: 20 seeds from %i",
    { tags: "full" },
    async (first) => {
      expect(await followed(first, 20)).toBeGreaterThan(1)
    },
  )
})

/** Returns the first event of this type that fits. */
function find<T extends TraceEvent["type"]>(
  events: readonly TraceEvent[],
  type: T,
  fits: (event: Event<T>) => boolean = () => true,
): { readonly at: number; readonly event: Event<T> } {
  const isIt = (event: TraceEvent): event is Event<T> =>
    event.type === type && fits(event as Event<T>)
  const at = events.findIndex(isIt)
  return { at, event: events[at] as Event<T> }
}

const another = (member: number): number => (member === 0 ? 1 : 0)

const inserted = (
  events: readonly TraceEvent[],
  at: number,
  ...more: readonly TraceEvent[]
): readonly TraceEvent[] => events.toSpliced(at, 0, ...more)

const claimed = (events: readonly TraceEvent[]): { at: number; event: Event<"row"> } =>
  find(events, "row", ({ row }) => row === "claimed")
const answered = (events: readonly TraceEvent[]): { at: number; event: Event<"row"> } =>
  find(events, "row", ({ row }) => row === "answered" || row === "unrecorded")

const reported = (member: number, entry: LogEntry): TraceEvent => ({
  type: "proposed",
  member,
  id: "forged",
  entry,
})

/** Each function changes a run into one that a wrong implementation would have made. */
const FORGERIES: Readonly<
  Record<string, (events: readonly TraceEvent[]) => readonly TraceEvent[]>
> = {
  "a POST without a lock": (events) => {
    const { at, event } = find(events, "ordered")
    return inserted(events, at, { ...event, member: another(event.member) })
  },
  "a POST before the own lock was applied": (events) => {
    const { at, event } = find(events, "ordered")
    const { at: lock } = find(
      events,
      "applied",
      ({ member, index }) => member === event.member && index === event.key.lock,
    )
    return inserted(events.toSpliced(at, 1), lock, event)
  },
  "a claim after the void": (events) => {
    const { at, event } = claimed(events)
    return inserted(events, at, { ...event, row: "voided" })
  },
  "unspent, although it was sent": (events) => {
    const { at, event } = claimed(events)
    const holder = find(events, "proposed", ({ entry }) => entry.type === "lock").event.entry
    if (holder.type !== "lock") throw new Error("a lock that is none")
    const report = { type: "unspent", cause: "found_unsent" } as const
    const entry: LogEntry = { type: "report", lock: event.key.lock, holder: holder.holder, report }
    return inserted(events, at + 1, reported(event.member, entry))
  },
  "a second send by another member": (events) => {
    const { at, event } = claimed(events)
    const order = find(events, "ordered").event
    const member = another(event.member)
    return inserted(events, at + 1, { ...order, member }, { ...event, member })
  },
  "a second send by the holder itself": (events) => {
    const { at } = answered(events)
    const order = find(events, "ordered").event
    return inserted(events, at + 1, { ...order, key: { ...order.key, attempt: 2 } })
  },
  "a Result with another parent is taken": (events) => {
    const { event } = find(events, "applied", ({ entry }) => entry.type === "result")
    return [...events, { ...event, index: 1_000_000 }]
  },
  "a pair is spent before it is committed": (events) => {
    const { at } = answered(events)
    const order = find(events, "ordered").event
    const { reply } = find(events, "arrived").event
    if (reply.type !== "issued") throw new Error("not granted")
    return inserted(events, at + 1, { ...order, token: reply.token })
  },
  "a lock is asked for although the journal holds the next pair": (events) => {
    const { at, event } = answered(events)
    const lock = find(events, "proposed", ({ entry }) => entry.type === "lock").event.entry
    return inserted(events, at + 1, reported(event.member, lock))
  },
  "a lock replaces an open one under strict": (events) => {
    const { at, event } = claimed(events)
    const lock = find(events, "proposed", ({ entry }) => entry.type === "lock").event.entry
    if (lock.type !== "lock") throw new Error("a lock that is none")
    return inserted(
      events,
      at + 1,
      reported(another(event.member), { ...lock, replaces: event.key.lock }),
    )
  },
  "an entry is left out by a member": (events) => {
    const { at } = find(
      events,
      "applied",
      ({ entry, verdict }) => entry.type === "lock" && verdict.type === "applied",
    )
    return events.toSpliced(at, 1)
  },
}

describe("the model rejects runs that break a rule", () => {
  let run: Recorded

  // Takes a run that has everything that the changes below need: several members, the policy
  // `strict`, and a first request that the server granted.
  beforeAll(async () => {
    for (let seed = 1; ; seed += 1) {
      run = await record(seed)
      const { plan, members, events } = run
      const { reply } = find(events, "arrived").event ?? {}
      if (members.length > 1 && plan.policy.type === "strict" && reply?.type === "issued") return
    }
  })

  test.each(Object.entries(FORGERIES))(
    "the model rejects a run that was changed to have this: %s",
    (_, forge) => {
      const events = forge(run.events)

      expect(follow(run).refusal).toBeNull()
      expect(events).not.toEqual(run.events)
      expect(follow({ ...run, events }).refusal).toMatch(/^FORBIDDEN: /m)
    },
  )
})

// Here the code itself is wrong, because the test plants a bug in memory. The model must notice it
// from what the code does.
describe("the model rejects runs of code with a seeded bug", () => {
  afterEach(() => void vi.restoreAllMocks())

  /** Returns the first rejection among this many seeds. */
  const hunt = async (seeds: number): Promise<string | null> => {
    for (let seed = 1; seed <= seeds; seed += 1) {
      const { refusal } = follow(await record(seed))
      if (refusal !== null) return refusal.replace(/^[^]*FORBIDDEN: /, "").split("\n")[0] ?? ""
    }
    return null
  }

  test(
    "the model finds a seeded bug: an attempt is reported as unspent without being fenced off",
    { tags: "full" },
    async () => {
      vi.spyOn(RefreshSender.prototype, "checkJournal").mockImplementation(({ number, holder }) => {
        const report = { type: "unspent", cause: "found_unsent" } as const
        return Promise.resolve({ type: "report", lock: number, holder, report })
      })

      expect(await hunt(200)).toMatch(/unspent, delayed/)
    },
  )

  test(
    "the model finds a seeded bug: a refresh lock that is found after a restart is used as if it were new",
    { tags: "full" },
    async () => {
      const adopt = Reflect.get(OwnLock.prototype, "adopt") as Adopt
      vi.spyOn(OwnLock.prototype, "adopt").mockImplementation(function (this: OwnLock, lock) {
        adopt.call(this, lock, true)
      })

      expect(await hunt(200)).toMatch(/has token \d+ sent/)
    },
  )
})
