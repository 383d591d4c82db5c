// Exhaustive: up to seven devices and a storage witness with up to seven votes.

import { expect, test } from "vitest"

import { isQuorum, isSingleVoterChange, isWellFormed } from "../../../src/core/raft/quorum.ts"
import type { Config } from "../../../src/core/raft/types.ts"
import { type MemberPresence, nextConfig } from "../../../src/core/refresh/planner/voters.ts"
import { STORAGE_WITNESS_KEY } from "../../../src/core/refresh/state/member-id.ts"

const STORAGE = `${STORAGE_WITNESS_KEY}.1`
const DEVICES = ["a", "b", "c", "d", "e", "f", "g"]

function subsets(all: readonly string[]): readonly (readonly string[])[] {
  return Array.from({ length: 2 ** all.length }, (_, set) =>
    all.filter((_id, at) => (set >> at) & 1),
  )
}

function configOf(devices: readonly string[], votes: number = devices.length - 1): Config {
  return { voters: [...devices, ...Array.from({ length: votes }, () => STORAGE)], learners: [] }
}

const GROUPS = subsets([...DEVICES, STORAGE])

function haveDisjointQuorums(a: Config, b: Config): boolean {
  return GROUPS.some(
    (group) =>
      isQuorum(a.voters, (id) => group.includes(id)) &&
      isQuorum(b.voters, (id) => !group.includes(id)),
  )
}

test(
  "the quorums before and after every change that Raft accepts intersect",
  { tags: "long" },
  () => {
    const configs = subsets(DEVICES)
      .flatMap((devices) => [0, 1, 2, 3, 4, 5, 6, 7].map((votes) => configOf(devices, votes)))
      .filter(isWellFormed)
    const changes = configs.flatMap((a) =>
      configs.filter((b) => isSingleVoterChange(a, b)).map((b) => [a, b] as const),
    )
    expect([configs.length, changes.length]).toEqual([1_023, 9_967])
    expect(changes.filter(([a, b]) => haveDisjointQuorums(a, b))).toEqual([])
  },
)

test("a third device and the storage's second vote can't be added in one step", () => {
  const [two, three] = [configOf(["a", "b"]), configOf(["a", "b", "c"])]
  expect(haveDisjointQuorums(two, three)).toBe(true)
  expect(isSingleVoterChange(two, three)).toBe(false)
})

test("from any devices to any others, each voting device has a quorum with the storage at every step", () => {
  const sets = subsets(DEVICES).filter((set) => set.length >= 2 && set.includes("a"))
  // The names don't matter, so one start of each size covers all.
  for (const from of [2, 3, 4, 5, 6, 7].map((count) => DEVICES.slice(0, count))) {
    for (const to of sets.filter((set) => set.length > 2 || from.length > 2)) {
      const members = [...new Set([...from, ...to, STORAGE])].map((id): MemberPresence => {
        const isOn = id === "a" || !from.includes(id)
        const leaving = id === STORAGE || to.includes(id) ? null : "removed"
        const presence = { upMs: isOn ? 1 : null, awayMs: 0, caughtUp: isOn, stays: false }
        return { ...presence, id, leaving, isFull: to.includes(id), wantsVote: isOn }
      })
      let config = configOf(from)
      for (let step = 0; step < 24; step += 1) {
        const next = nextConfig({ self: "a", config, members })
        if (next === null) break
        expect(isSingleVoterChange(config, next)).toBe(true)
        expect(isQuorum(next.voters, (id) => id === STORAGE)).toBe(false)
        expect(isQuorum(next.voters, (id) => id === STORAGE || id === "a")).toBe(true)
        config = next
      }
      expect(config.voters, `${from.join("")} to ${to.join("")}`).toEqual(configOf(to).voters)
    }
  }
})
