// The simulator's rules about how often and how soon the server may be asked again. Each is tested
// with a story that breaks it.

import { describe, expect, test } from "vitest"

import type { ReplayPolicy } from "../../src/core/oauth/types.ts"
import { NO_LOCK } from "../../src/core/refresh/types.ts"
import { Pace } from "../../cluster/simulate/story/pace.ts"
import type { Sending, SendingEnd, SimulatedMember } from "../../cluster/simulate/world/watch.ts"

const member = { at: 0, id: "m0" } as unknown as SimulatedMember
const THROTTLED: SendingEnd = {
  type: "answered",
  status: 429,
  refreshToken: null,
  retryAfterSeconds: 20,
}

function sending(lock: number): Sending {
  return {
    member,
    refreshToken: "canary-rt-1",
    key: { epoch: 1, generation: 2, parent: "p", lock, attempt: 1 },
  }
}

describe("more than thirty requests within a minute are a storm", () => {
  const said = (everyMs: number, request: (at: number) => Sending = () => sending(7)): boolean => {
    const pace = new Pace({ type: "strict" })
    const times = Array.from({ length: 200 }, (_, at) => at * everyMs)
    return times.some((atMs, at) => pace.carries(request(at), atMs) !== null)
  }
  const alone = (count: number) => (at: number) => ({
    ...sending(NO_LOCK),
    member: others[at % count] ?? member,
  })
  const others = [1, 2, 3].map((at) => ({ at, id: `m${at}` }) as unknown as SimulatedMember)

  test("the simulator counts the requests of members that cannot reach each other separately", () => {
    expect(said(1_000, alone(3))).toBe(false)
    expect(said(1_000, alone(1))).toBe(true)
  })

  test("the simulator does not report a request every two seconds as a storm", () =>
    expect(said(2_000)).toBe(false))
  test("the simulator reports a request every 1.95 seconds as a storm", () =>
    expect(said(1_950)).toBe(true))
})

describe("a later refresh lock waits for the Retry-After of the earlier one", () => {
  const early = (
    lock: number,
    atMs: number,
    { earlier = 7, policy = "strict" as "strict" | "reject" } = {},
  ): string | null => {
    const pace = new Pace({ type: policy } satisfies ReplayPolicy)
    pace.ends(sending(earlier), THROTTLED, 0)
    return pace.leaves(sending(lock), atMs)
  }

  test("the simulator reports a later refresh lock that ignores Retry-After", () => {
    expect(early(8, 10_000)).toBe("m0 sends 1.2 10.0 s before the server wants it back")
    expect(early(8, 16_999)).not.toBe(null)
  })
  test("the simulator knows by how much the clocks can shorten a pause", () => {
    const pace = new Pace({ type: "strict" })
    pace.started([12_000].map((clockErrorMs) => ({ clockErrorMs }) as SimulatedMember))
    pace.ends(sending(7), THROTTLED, 0)

    expect(pace.leaves(sending(8), 4_999 + pace.apartMs)).not.toBe(null)
    expect(pace.leaves(sending(8), 5_000 + pace.apartMs)).toBe(null)
  })
  test("the simulator allows for a Retry-After that was rounded to seconds", () =>
    expect(early(8, 17_000)).toBe(null))
  test("the simulator does not apply a Retry-After to the refresh lock that received it", () =>
    expect(early(7, 10_000)).toBe(null))
  test("the simulator does not apply a Retry-After that a lone member received to the others", () =>
    expect(early(8, 10_000, { earlier: NO_LOCK })).toBe(null))
  test("the simulator does not apply the Retry-After of a lock to the member that replaces it", () =>
    expect(early(8, 10_000, { policy: "reject" })).toBe(null))

  test("the simulator requires no pause after a response without Retry-After", () => {
    const pace = new Pace({ type: "strict" })
    pace.ends(sending(7), { ...THROTTLED, retryAfterSeconds: null }, 0)
    pace.ends(sending(7), { type: "no-answer" }, 0)

    expect(pace.leaves(sending(8), 1)).toBe(null)
  })
})
