// The voters beside a storage witness. Each letter is one vote, and `S` is the storage.

import { expect, test } from "vitest"

import { isSingleVoterChange } from "../../../../src/core/raft/quorum.ts"
import {
  areNeededForQuorum,
  isStorageWitnessConfigFinal,
  type MemberPresence,
  nextConfig,
} from "../../../../src/core/refresh/planner/voters.ts"
import type { Config } from "../../../../src/core/raft/types.ts"
import { STORAGE_WITNESS_KEY } from "../../../../src/core/refresh/state/member-id.ts"
import { member } from "../fixtures.ts"

const STORAGE = `${STORAGE_WITNESS_KEY}.1`
const idOf = (letter: string): string => (letter === "S" ? STORAGE : letter)
const idsOf = (letters: string): string[] => letters.split("").map(idOf).toSorted()

/** `+` has opted in, `-` is away for a month, `!` was removed, and `?` runs only commands. */
function presenceOf(word: string): MemberPresence {
  const isAway = word.includes("-")
  return {
    id: idOf(word.charAt(0)),
    upMs: isAway ? null : 60_000,
    awayMs: isAway ? 30 * 86_400_000 : 0,
    caughtUp: !isAway,
    stays: !word.includes("?"),
    leaving: word.includes("!") ? "removed" : null,
    isFull: !word.startsWith("S"),
    wantsVote: word.includes("+"),
  }
}

/** Returns the voters after each change, until none is due. */
function changesFrom(voters: string, list: string): string {
  const members = list.split(" ").map(presenceOf)
  const ids = idsOf(voters)
  const learners = members.map(({ id }) => id).filter((id) => !ids.includes(id))
  let config: Config = { voters: ids, learners: learners.toSorted() }
  const steps: string[] = []
  while (steps.length < 20) {
    const next = nextConfig({ self: "a", config, members })
    if (next === null) break
    expect(isSingleVoterChange(config, next)).toBe(true)
    steps.push(
      next.voters
        .map((id) => (id === STORAGE ? "S" : id))
        .toSorted()
        .join(""),
    )
    config = next
  }
  return steps.join(" ")
}

test.each([
  ["one device needs no storage", "a", "a S", ""],
  ["two devices and the storage get a vote each", "a", "a b S", "Sa Sab"],
  ["an unreachable storage gets no vote", "a", "a b S-", ""],
  ["a third device gets no vote without consent", "Sab", "a b- c S", ""],
  ["the storage gets its vote before a third device", "Sab", "a b c+ S", "SSab SSabc"],
  ["a device that runs only commands can vote", "Sab", "a b- c+? S", "SSab SSabc"],
  ["absent devices keep their votes", "SSabc", "a b- c- S", ""],
  ["a fourth device needs its own consent", "SSabc", "a b c d S", ""],
  ["an eighth device gets no vote", "SSSSSSabcdefg", "a b c d e f g h+ S", ""],
  ["one device and the storage can remove another", "SSabc", "a b- c!- S", "SSab Sab"],
  ["a device can go during an outage of the storage", "SSabc", "a b c! S-", "Sabc Sab"],
  ["removing the storage restores ordinary majorities", "SSabc", "a b c S!-", "Sabc abc"],
])("%s", (_, voters, members, expected) => {
  expect(changesFrom(voters, members)).toBe(expected)
})

test("the storage never gets a majority by itself", () => {
  const states = ["", "-", "?", "+", "!", "!-"]
  const lists = ["a", "a?", "a!"].flatMap((a) =>
    states.flatMap((b) => states.map((c) => `${a} b${b} c${c} S`)),
  )
  for (const voters of ["a", "ab", "abc", "Sa", "Sab", "SSab", "SSabc"]) {
    for (const members of lists) {
      const steps = changesFrom(voters, members).split(" ")
      const wrong = steps.filter((step) => step.replaceAll("S", "").length < step.length / 2)
      expect(wrong, `${voters} with ${members}`).toEqual([])
    }
  }
})

test.each([
  ["Sab", "c", true],
  ["SSabc", "", true],
  ["Sab", "", false],
  ["SSab", "c", false],
  ["Sabc", "", false],
  ["abc", "S", false],
])(
  "for three devices, voters '%s' and learners '%s' are final: %s",
  (voters, learners, isFinal) => {
    const members = [member("a"), member("b"), member("c"), member(STORAGE, "witness")]
    const config = { voters: idsOf(voters), learners: idsOf(learners) }

    expect(isStorageWitnessConfigFinal(config, members)).toBe(isFinal)
  },
)

test.each([
  ["a", "Sab", false],
  ["a", "Sa", true],
  ["a", "abc", true],
  ["S", "Sabc", false],
  ["d", "d", false],
])("with three voting devices, a quorum needs %s while %s are on: %s", (one, on, expected) => {
  const config = { voters: idsOf("SSabc"), learners: ["d"] }

  expect(areNeededForQuorum(config, idsOf(one), (id) => idsOf(on).includes(id))).toBe(expected)
})
