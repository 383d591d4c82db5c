import { expect, test } from "vitest"

import { agreeToLeave } from "../src/commands/repair/leave.ts"

const MEMBERS = [{ name: "old" }, { name: "laptop", knowsOnly: "old.1" }, { name: "new" }]

test("the user has to agree if a device leaves that is the only one an absent device knows", () => {
  const asked: string[] = []

  agreeToLeave("new.1", MEMBERS, (text) => asked.push(text))
  expect(asked).toEqual([])
  agreeToLeave("old.1", MEMBERS, (text) => asked.push(text))
  expect(asked).toEqual([expect.stringContaining('"laptop"')])
})
