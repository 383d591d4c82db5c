// The numbers and names here are stored and sent, so they can never change.

import { expect, test } from "vitest"

import {
  meaningOf,
  namesLevel,
  type ProposalMeaning,
  proposalName,
} from "../../../src/core/refresh/proposal-name.ts"
import {
  disputing,
  encodeSendCount,
  type SendCount,
  sendCountOf,
} from "../../../src/core/refresh/send-count.ts"

test.each<[number, string, SendCount]>([
  [1, "no_response", { type: "counted", requests: 1 }],
  [1, "sent_before", { type: "counted", requests: 1 }],
  [2, "no_response", { type: "unknown" }],
  [3, "no_response", { type: "counted", requests: 2 }],
  [4, "sent_before", { type: "disputed", requests: 3 }],
])("sends: %i with the cause %s means %j", (sends, cause, count) => {
  expect(sendCountOf({ cause, sends })).toEqual(count)
  expect(encodeSendCount(count)).toBe(sends)
})

test.each([
  [0, 2],
  [1, 2],
  [2, 3],
  [3, 4],
])("a journal that disputes sends: %i reports %i", (sends, reported) => {
  expect(encodeSendCount(disputing(sendCountOf({ cause: "no_response", sends })))).toBe(reported)
})

test.each<[string, ProposalMeaning]>([
  ["run.1", { type: "plain" }],
  ["level.12.run.1", { type: "level", level: 12 }],
  ["run.1.aB3_-aB3_-a", { type: "target", hash: "aB3_-aB3_-a" }],
  ["run.1.revokes", { type: "revoking-logout" }],
  ["recovery run.1", { type: "awaits-login" }],
])("the proposal %s means %j", (name, meaning) => {
  expect(meaningOf(name)).toEqual(meaning)
  expect(proposalName("run.1", meaning)).toBe(name)
})

test("a level counts only at the beginning of a name, and without a leading zero", () => {
  expect(meaningOf("run.level.2.1")).toEqual({ type: "plain" })
  expect(namesLevel("level.2.run.1", 2)).toBe(true)
  expect(namesLevel("level.02.run.1", 2)).toBe(false)
})
