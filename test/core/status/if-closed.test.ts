// Predicts which devices go on refreshing when a device closes. test/member/outlook.test.ts closes
// simulated devices and compares the result with the prediction.

import { expect, test } from "vitest"

import type { MemberPresence } from "../../../src/core/refresh/planner/voters.ts"
import {
  quorumCriticalMembers,
  type Outlook,
  predictOutlookIfClosed,
  type OutlookView,
} from "../../../src/core/status/if-closed.ts"
import type { ClusterState } from "../../../src/core/refresh/types.ts"
import {
  DOUBT,
  LOGIN,
  member,
  provider,
  REJECTED,
  report,
  state,
  lock,
} from "../refresh/fixtures.ts"

/**
 * Reads how a device is described in the tables below: `b` is connected, `b-` is away, `b?` is a
 * command, and the log of `b~` is behind.
 */
function presenceOf(text: string): MemberPresence {
  return {
    id: text[0] ?? "",
    upMs: text.endsWith("-") ? null : 3_600_000,
    awayMs: text.endsWith("-") ? 3_600_000 : 0,
    caughtUp: !/[-~]$/.test(text),
    stays: !text.endsWith("?"),
    leaving: null,
  }
}

/** What device `a` knows about the cluster. */
function viewOf(voters: string, members: string, of: ClusterState = state(LOGIN)): OutlookView {
  const all = members.split(" ").map(presenceOf)
  const learners = all.map(({ id }) => id).filter((id) => !voters.includes(id))
  const config = { voters: voters.split(""), learners }
  return { self: "a", config, members: all, state: of, handsOver: true }
}

function textOf(outlook: Outlook | null): string | null {
  return outlook && (outlook.cause ?? outlook.successors.join(""))
}

test.each([
  ["a", "a", "alone"],
  ["a", "a b", "b"],
  ["b", "a b", "b"],
  ["a", "a b-", "away"],
  ["a", "a b?", "command"],
  ["b", "a b?", "command"],
  ["a", "a b~", "behind"],
  ["a", "a b c-", "b"],
  ["abc", "a b c", "bc"],
  ["abc", "a b c-", "b"],
  ["abc", "a b? c", "c"],
  ["abc", "a b~ c-", "behind"],
])(
  "with the voters %s of the devices %s the refreshes continue at: %s",
  (voters, members, expected) => {
    expect(textOf(predictOutlookIfClosed(viewOf(voters, members)))).toBe(expected)
  },
)

test.each<[string, ClusterState, string | null]>([
  ["this one is refreshing", state(LOGIN, lock("a")), "refreshing"],
  ["another one is refreshing", state(LOGIN, lock("b")), "b"],
  ["one that is away has the lock", state(LOGIN, lock("c")), "in_doubt"],
  ["the last answer was lost", state(LOGIN, lock("a"), report(2, DOUBT)), "in_doubt"],
  [
    "it was lost, and the server takes a token twice",
    state(provider({ type: "multi-use" }), LOGIN, lock("a"), report(3, DOUBT)),
    "b",
  ],
  ["the login has ended", state(LOGIN, lock("a"), report(2, REJECTED)), null],
  ["nobody has logged in", state(), null],
])("what happens when a device closes while %s", (_, of, expected) => {
  expect(textOf(predictOutlookIfClosed(viewOf("a", "a b", of)))).toBe(expected)
})

test("a device that is not notified before it sleeps may take a needed vote with it", () => {
  const silent = { handsOver: false }

  expect(textOf(predictOutlookIfClosed({ ...viewOf("a", "a b"), ...silent }))).toBe("no_signal")
  expect(textOf(predictOutlookIfClosed({ ...viewOf("b", "a b"), ...silent }))).toBe("b")
  expect(textOf(predictOutlookIfClosed({ ...viewOf("abc", "a b c"), ...silent }))).toBe("bc")
})

test("a witness and a reader do not carry on", () => {
  const of = state(LOGIN)
  const members = [member("a"), member("b", "witness"), member("c", "owner-only")]

  expect(textOf(predictOutlookIfClosed(viewOf("abc", "a b c", { ...of, members })))).toBe("reader")
})

test.each([
  ["a", "a", ""],
  ["a", "a b", "a"],
  ["b", "a b", "b"],
  ["abc", "a b c", ""],
  ["abc", "a b c-", "ab"],
  ["abc", "a b- c-", ""],
])(
  "with the voters %s of the devices %s these are irreplaceable: %s",
  (voters, members, expected) => {
    expect(quorumCriticalMembers(viewOf(voters, members)).join("")).toBe(expected)
  },
)
