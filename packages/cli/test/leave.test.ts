import { expect, test } from "vitest"

import { agreeToLeave, meetingText, possibleMeetingText } from "../src/commands/repair/leave.ts"

const MEMBERS = [{ name: "old" }, { name: "laptop", knowsOnly: "old.1" }, { name: "new" }]
const CLUSTER = { members: MEMBERS }

test("the user has to agree if a device leaves that is the only one an absent device knows", () => {
  const asked: string[] = []

  agreeToLeave("new.1", CLUSTER, (text) => asked.push(text))
  expect(asked).toEqual([])
  agreeToLeave("old.1", CLUSTER, (text) => asked.push(text))
  expect(asked).toEqual([expect.stringContaining('"laptop"')])
})

test("a storage witness doesn't replace that meeting", () => {
  expect(meetingText("old.1", { ...CLUSTER, storageWitness: "ok" })).toContain(
    "no tokens until it has met them",
  )
})

test("beside a storage witness, an absent device is named even if it may know the others", () => {
  const full = { capability: "full", connected: true } as const
  const [old, desk] = [
    { ...full, name: "old", self: true },
    { ...full, name: "desk", connected: false },
  ]

  expect(
    possibleMeetingText({ members: [old, desk, { ...full, name: "new" }], storageWitness: "ok" }),
  ).toMatch(/^If "desk"/)
  expect(possibleMeetingText({ members: [old, desk], storageWitness: "ok" })).toBeNull()
})
