import { expect, test } from "vitest"

import { StoryRecord } from "../../cluster/simulate/story/record.ts"
import type { SendingEnd, SimulatedMember } from "../../cluster/simulate/world/watch.ts"
import type { World } from "../../cluster/simulate/world/world.ts"

const members = ["m0", "m1"].map((id, at) => ({ at, id }) as unknown as SimulatedMember)

/** A story in which the server refuses the login's first refresh token once for each member. */
function refusedTwice() {
  const policy = { type: "multi-use" } as const
  const record = new StoryRecord({ policy, lastResort: "ask", fallback: "proof" }, () => {})
  record.world = { members } as unknown as World
  const refuse = (member: SimulatedMember): void =>
    record.recorded(
      {
        member,
        refreshToken: "canary-rt-1",
        key: { epoch: 1, generation: 1, parent: "p", turn: 7, attempt: 1 },
      },
      { type: "answered", status: 400, isKept: false, refreshToken: null, retryAfterSeconds: null },
    )
  for (const member of members) refuse(member)
  return { record, refuseAgain: () => refuse(members[0]!) }
}

test("the simulator reports a refused token that a member sends again by itself", () => {
  const { record, refuseAgain } = refusedTwice()
  expect(record.violations).toEqual([])

  refuseAgain()

  expect(record.violations).toEqual([expect.stringContaining("refused 3 times")])
})

test("the simulator allows another refusal if the user had the refused token sent again", () => {
  const { record, refuseAgain } = refusedTwice()
  record.consent(1)

  refuseAgain()

  expect(record.violations).toEqual([])
})

/** Under `reject`, `first` gets a response with status 200. Then m1 sends three times. */
function resentAfter(first: SimulatedMember, refreshToken: string | null): readonly string[] {
  const policy = { type: "reject" } as const
  const record = new StoryRecord({ policy, lastResort: "ask", fallback: "proof" }, () => {})
  record.world = { members, scheduler: { nowMs: 0 } } as unknown as World
  let turn = 0
  const send = (member: SimulatedMember, end: SendingEnd): void => {
    const key = { epoch: 1, generation: 1, parent: "p", turn: (turn += 1), attempt: 1 }
    const attempts = new Map([["row", { key, record: { type: "sending" } }]])
    Object.assign(member, { disk: { durable: () => ({ attempts }) } })
    const sending = { member, key, refreshToken: "canary-rt-1" }
    record.leaves(sending)
    record.ends(sending, end)
    record.recorded(sending, end)
  }
  send(first, { type: "answered", status: 200, refreshToken, retryAfterSeconds: null })
  for (let count = 0; count < 3; count += 1) send(members[1]!, { type: "no-answer" })
  return record.violations
}

test("under reject the simulator reports a member that keeps sending although it has the new token", () => {
  expect(resentAfter(members[1]!, "canary-rt-2")).toEqual([expect.stringContaining("again")])
})

test("under reject a member may keep sending after a captive portal's page", () => {
  expect(resentAfter(members[1]!, null)).toEqual([])
})

test("under reject a member may keep sending if only another member has the new token", () => {
  expect(resentAfter(members[0]!, "canary-rt-2")).toEqual([])
})
