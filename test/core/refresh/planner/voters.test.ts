// The choice of the voters: the set changes by one member at a time, prefers an odd number of
// members that are connected, and is never empty.

import * as fc from "fast-check"
import { describe, expect, test } from "vitest"
import { isSingleVoterChange, isWellFormed, majority } from "../../../../src/core/raft/quorum.ts"
import {
  type MemberPresence,
  nextConfig,
  type VotersView,
} from "../../../../src/core/refresh/planner/voters.ts"

const HOUR = 3_600_000

/**
 * Reads how a member is described in the tables below:
 * - `a`: connected for an hour.
 * - `aX`: on the machine X, whose name no other machine has.
 * - `aX1`, `aX2`: on two machines with the same name.
 * - `a+`: a container that joined a moment ago.
 * - `a-`: away for an hour.
 * - `a--`: away for four days.
 * - `a<`: its process is about to end.
 * - `a<<`: about to leave the cluster.
 * - `a!`, `a!-`: was removed; was removed and is away.
 * - `a?`: a command, or a program that has just started.
 * - `a~`: its log is behind.
 * - `a*`, `a*-`: has been a voter before.
 * - `a=`, `a=-`: a witness or a read-only member, which can't refresh.
 */
function presenceOf(given: string): MemberPresence {
  const id = given[0] ?? ""
  const [machine] = /[A-Z]/.exec(given) ?? []
  const [started] = /\d/.exec(given) ?? []
  const [sign = ""] = /[-<!].*/.exec(given) ?? []
  const awayMs = sign.endsWith("--") ? 96 * HOUR : sign.endsWith("-") ? HOUR : 0
  const leaving = { "<": "for-now", "<<": "for-good", "!": "removed", "!-": "removed" } as const
  return {
    id,
    upMs: awayMs > 0 ? null : HOUR,
    awayMs,
    caughtUp: awayMs === 0 && !given.endsWith("~"),
    stays: !given.endsWith("?"),
    leaving: leaving[sign as keyof typeof leaving] ?? null,
    machine,
    bootMinute: started === undefined ? null : 10 * Number(started),
    isFull: !given.includes("="),
    isNew: given.endsWith("+"),
    hasVoted: given.includes("*") && !sign.endsWith("--"),
  }
}

const view = (voters: string, members: string): VotersView => {
  const all = members.split(" ").map(presenceOf)
  const learners = all.filter(({ id, leaving }) => !voters.includes(id) && leaving !== "removed")
  return {
    self: voters[0] ?? "",
    config: { voters: voters.split("").toSorted(), learners: learners.map(({ id }) => id) },
    members: all,
  }
}

/**
 * Applies one change after the other until no change is due. Returns every set of voters on the
 * way. A majority of each of them can confirm the change.
 */
function way(voters: string, members: string): string {
  let now = view(voters, members)
  const steps = [now.config.voters.join("")]
  for (let next = nextConfig(now); next !== null && steps.length < 20; next = nextConfig(now)) {
    expect(isWellFormed(next) && isSingleVoterChange(now.config, next)).toBe(true)
    const able = now.members.filter(({ caughtUp, id }) => caughtUp && next?.voters.includes(id))
    expect(able.length).toBeGreaterThanOrEqual(majority(next.voters.length))
    const self = next.voters.includes(now.self) ? now.self : (next.voters[0] ?? "")
    now = { ...now, self, config: next }
    steps.push(next.voters.join(""))
  }
  return steps.join(" ")
}

describe("the choice of voters", () => {
  test.each([
    ["a", "a", "a"],
    ["a", "a b", "a"],
    ["a", "a b c", "a ab abc"],
    ["a", "a b c d", "a ab abc"],
    ["a", "a b c d e", "a ab abc abcd abcde"],
    ["abcdefg", "a b c d e f g", "abcdefg abcdef abcde"],
    ["ab", "a b", "ab a"],
    ["ab", "a b c", "ab abc"],
    // A member that has just started, or whose log is behind, gets no vote yet.
    ["a", "a b c?", "a"],
    ["a", "a b c~", "a"],
    ["ab", "a b c~", "ab"],
    // A voter that is away is replaced. If there is no other member, it keeps its vote for days,
    // because its return would help if another voter were lost next.
    ["abc", "a b c- d", "abc ab abd"],
    ["abc", "a b c-", "abc"],
    ["abc", "a b c--", "abc ab a"],
    ["ab", "a b-", "ab a"],
    ["abcde", "a b c d e-", "abcde"],
    ["abcde", "a b c d- e-", "abcde abcd abc"],
    // An absent member regains the vote that it lost while a second member was away too.
    ["a", "a b* c*-", "a ab abc"],
    ["ab", "a b c*-", "ab abc"],
    ["abc", "a b c d* e*-", "abc abcd abcde"],
    ["a", "a b* c-", "a"],
    ["a", "a b* c*--", "a"],
    ["a", "a b*- c*-", "a"],
    ["a", "a b*? c*-", "a"],
    ["a", "a b*~ c*-", "a"],
    ["a", "a< b*? c*-", "a"],
    ["a", "a< b* c*-", "a ab b"],
    ["a", "aX bX* cY*-", "a"],
    // A voter that only runs a command is about to be away.
    ["abc", "a b? c", "abc"],
    ["abc", "a b? c-", "abc ab a"],
    // If all members are on one machine, they all vote. Of several machines none may have a
    // majority of the votes.
    ["a", "aX bX cX", "a ab abc"],
    ["a", "aX bX cY", "a"],
    ["abc", "aX bX cY", "abc ab a"],
    // The machine of a voter that has not connected yet isn't known.
    ["abc", "aX bX c-", "abc"],
    ["abc", "aX bX cY dZ", "abc abcd acd"],
    ["a", "aX bX cY dZ", "a ac acd"],
    ["a", "aX bX cX dX eY fZ", "a ae aef"],
    ["a", "aX bX cX dY eY fZ", "a ab abd abde abdef"],
    // Two laptops may have the same name by chance. A container with the name of one is on it.
    ["a", "aX1 bX2 cY1", "a ab abc"],
    ["a", "aX1 bX cY1", "a"],
    // Containers that joined a moment ago never have a majority.
    ["a", "a b+ c+", "a"],
    ["a", "a b+ c", "a ac abc"],
    ["abc", "a b c d+ e+", "abc"],
    ["abc", "a b c- d+ e+", "abc ab abd"],
  ])("the voters %s among the members %s become: %s", (voters, members, steps) => {
    expect(way(voters, members)).toBe(steps)
  })

  test.each([
    ["a removed member loses its vote", "abc", "a b c!", "abc ab a"],
    ["the last voter goes when another member can take its place", "a", "a! b c", "a ab b"],
    ["the last voter stays while no member can take its place", "a", "a! b- c~", "a"],
    ["a removed voter goes, and an absent one with it", "abc", "a b- c!", "abc ac a"],
    ["a voter that closes keeps its vote if the two others are enough", "abc", "a< b c", "abc"],
    ["the voter of two devices hands its vote over when it closes", "a", "a< b", "a ab b"],
    ["a voter that closes does not leave its vote to a command", "a", "a< b?", "a"],
    [
      "a voter that closes leaves its vote to a device that stays, even beside a command",
      "a",
      "a< b? c",
      "a ac c",
    ],
    ["a voter that closes keeps its vote if only a command stays", "abc", "a< b? c-", "abc"],
    ["voters that all close at the same moment keep their votes", "abc", "a< b< c<", "abc"],
    ["of two voters that both close, one keeps its vote", "ab", "a< b<", "ab a"],
    ["a voter that leaves permanently gives its vote even to a command", "a", "a<< b?", "a ab b"],
    ["a removed voter gives its vote even to a command", "a", "a! b? c-", "a ab b"],
    ["of three voters the one that stays gets the only vote", "abc", "a< b c-", "abc ab b"],
    ["a voter that closes keeps its vote if the other device is away", "a", "a< b-", "a"],
    ["a removed voter stays while one of the two others is behind", "abc", "a b~ c!-", "abc"],
    ["a voter that is behind doesn't lose its vote before a removed one", "abc", "a b~ c!", "abc"],
    ["neither does it if the removed one leads", "abc", "a! b c~", "abc"],
    [
      "a voter that leaves gives its vote to the one that isn't behind",
      "abc",
      "a<< b c~",
      "abc ab b",
    ],
    ["a witness gives a sole vote to the only full member", "a", "a= b", "a ab b"],
    ["it does so even if that one only runs a command", "a", "a= b?", "a ab b"],
    ["it waits while that one is away", "a", "a= b*-", "a"],
    ["it waits while that one closes", "a", "a= b<", "a"],
    ["the only full member keeps its sole vote when it closes", "a", "a< b=", "a"],
    ["it also gets the sole vote of three", "abc", "a= b< c=-", "abc ab b"],
    ["a voter that leaves prefers the last full member", "a", "a<< b= c?", "a ac c"],
    ["a removed witness doesn't wait for an absent full member", "a", "a=! b= c*-", "a ab b"],
    ["a witness may have the sole vote beside two full members", "a", "a= b? c-", "a"],
    ["three voters stay if only one of them can refresh", "abc", "a= b= c", "abc"],
  ])("the choice of voters: %s", (_, voters, members, steps) => {
    expect(way(voters, members)).toBe(steps)
  })

  test("a voter that lost its log and came back under another id is not left to decide when another one closes", () => {
    const members = ["a", "b<", "c?"].map(presenceOf).map((one) => ({ ...one, id: `${one.id}.2` }))
    const voters = ["a.2", "b.2", "c.1"]
    const gone = { ...presenceOf("c!-"), id: "c.1" }

    const next = nextConfig({
      self: "a.2",
      config: { voters, learners: ["c.2"] },
      members: [...members, gone],
    })

    expect(next?.voters).toEqual(["a.2", "b.2"])
  })

  test("the choice of voters takes legal steps, ends at an odd number, and then stays as it is, whoever comes and goes", async () => {
    const witnesses = ["=", "=", "=-", "=<", "=?", "=*"]
    const one = fc.constantFrom(
      "",
      "+",
      "-",
      "--",
      "<",
      "?",
      "X",
      "Y",
      "*",
      "*-",
      "*?",
      ...witnesses,
    )
    const ids = "abcdefgh".split("")
    const all = fc.tuple(
      fc.array(one, { minLength: 8, maxLength: 8 }),
      fc.subarray(ids, { minLength: 1 }),
      fc.subarray(ids, { minLength: 1 }),
    )
    await fc.assert(
      fc.property(all, ([marks, members, voting]) => {
        const text = ids
          .filter((id) => members.includes(id))
          .map((id) => id + (marks[ids.indexOf(id)] ?? ""))
        const voters = voting.filter((id) => members.includes(id))
        const there = voters.filter((id) => !marks[ids.indexOf(id)]?.endsWith("-"))
        // Without a quorum no member leads.
        fc.pre(there.length >= majority(voters.length))
        // The leader is the first voter.
        const [self = ""] = there
        const steps = way([self, ...voters.filter((id) => id !== self)].join(""), text.join(" "))
        const last = steps.split(" ").at(-1) ?? ""
        expect(last.length % 2, steps).toBe(1)
        expect(way(last, text.join(" "))).toBe(last)
      }),
    )
  })
})
