// The nemesis would find nothing if it could not see: each rule that it watches, broken on purpose
// before its eyes.

import { createHash } from "node:crypto"

import { describe, expect, test } from "vitest"

import type { MemberReport } from "../../cluster/harness/protocol.ts"
import type { Family, Served } from "../../cluster/nemesis/account.ts"
import { History, type Sighting, tokensIn } from "../../cluster/nemesis/history.ts"
import { type Facts, stepAt } from "../../cluster/nemesis/moments.ts"
import { optionsOf } from "../../cluster/nemesis/options.ts"
import { mayForget, planOf, STEPS, STORE_FAULTS } from "../../cluster/nemesis/plan.ts"
import type { Destruction, RecordedRequest } from "../../cluster/nemesis/resends.ts"

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex")

/** A login whose tokens are numbered from `first`, with so many generations. */
const family = (first: number, generations: number): Family => ({
  pairs: Array.from({ length: generations }, (_, at) => ({
    token: first + at,
    hashes: { access: sha256(`access-${first + at}`), refresh: sha256(`refresh-${first + at}`) },
    endsAt: 10_000,
  })),
})

const saw = (generation: number, more: Partial<Sighting> = {}): Sighting => ({
  seat: "laptop",
  profile: "laptop",
  run: 1,
  at: 0,
  epoch: 1,
  generation,
  hash: sha256(`access-${generation}`),
  isGiven: false,
  ...more,
})

function watched(events: Served[] = [], families: Family[] = [family(1, 3)]): History {
  const history = new History({ events, families, family: families.at(-1)! })
  history.begin(7)
  return history
}

describe("the checker of the nemesis accepts", () => {
  test("the nemesis accepts a history in which each token is sent once and none gets older", () => {
    const history = watched([
      { type: "arrived", token: 1, posts: 1, at: 1 },
      {
        ...family(2, 1).pairs[0]!,
        type: "committed",
        token: 1,
        successor: 2,
        at: 2,
        answersAt: 2,
      },
    ])
    history.saw(saw(1))
    history.saw(saw(2))
    history.shown("laptop", { stage: "ready", epoch: 1 } as MemberReport)
    history.judge()
    history.reckon(0, 0)

    expect(history.violations).toEqual([])
  })
})

describe("the checker of the nemesis reports", () => {
  test.each<[rule: string, breakIt: (history: History) => void]>([
    [
      "round 7: laptop, process 1, went back from 1.2 to 1.1",
      (to) => (to.saw(saw(2)), to.saw(saw(1))),
    ],
    ["that the server never issued", (to) => to.saw(saw(1, { hash: sha256("forged") }))],
    ["that was issued as generation 2", (to) => to.saw(saw(3, { hash: sha256("access-2") }))],
    [
      "asks for a login",
      (to) => to.shown("laptop", { stage: "relogin", cause: "dead", epoch: 1 } as MemberReport),
    ],
    [
      "laptop gave a caller a token that had ended 5000 ms before",
      (to) => to.saw(saw(1, { at: 15_000, isGiven: true })),
    ],
    ["1 tokens were spent twice", (to) => to.reckon(1, 0)],
    ["1 logins were revoked", (to) => to.reckon(0, 1)],
  ])("the nemesis reports a broken rule with its round: %s", (rule, breakIt) => {
    const history = watched()
    breakIt(history)
    history.judge()

    expect(history.violations.join("\n")).toContain(rule)
  })

  test.each<[rule: string, event: Served]>([
    ["token 2 was sent 2 times", { type: "arrived", token: 2, posts: 2, at: 1 }],
    [
      "refused token 2: invalid_grant",
      { type: "rejected", token: 2, error: "invalid_grant", at: 1 },
    ],
  ])("the nemesis reports a request that should not have been made: %s", (rule, event) => {
    const history = watched([event])
    history.judge()

    expect(history.violations.join("\n")).toContain(rule)
  })

  test("the nemesis reports a token of an older login that is sent after all have the new one", () => {
    const families = [family(1, 2), family(10, 1)]
    const history = watched([{ type: "arrived", token: 2, posts: 1, at: 1 }], families)
    history.everybodyHas(families[1]!)
    history.judge()

    expect(history.violations.join("\n")).toContain("token 2 of an older login was sent")
  })

  test("the nemesis reports one epoch with the tokens of two logins", () => {
    const history = watched([], [family(1, 1), family(10, 1)])
    history.saw(saw(1))
    history.saw(saw(1, { seat: "desktop", hash: sha256("access-10") }))
    history.judge()

    expect(history.violations.join("\n")).toContain("of another login")
  })
})

describe("with the default policy, the nemesis", () => {
  const first: RecordedRequest = { journal: "laptop", lock: 4, attempt: 1, phase: "failed" }
  const second: RecordedRequest = { ...first, attempt: 2, phase: "sending" }

  interface Changes {
    readonly recorded?: readonly RecordedRequest[]
    readonly destruction?: Destruction
    readonly reloginEpoch?: number
    readonly reused?: number
  }

  /** Token 3 arrives at 10 s and at 12 s, and the server revokes the login. */
  function violationsAfterResend({
    destruction = { from: 10_050, until: 10_500 },
    recorded = [first, second],
    reloginEpoch = 1,
    reused = 1,
  }: Changes): string {
    const arrival = { type: "arrived", token: 3, posts: 2, at: 12_000 } as const
    const history = watched([
      { ...arrival, posts: 1, at: 10_000 },
      arrival,
      { type: "rejected", token: 3, error: "invalid_grant", at: 12_010 },
    ])
    history.shown("laptop", { stage: "relogin", epoch: reloginEpoch } as MemberReport)
    history.resends.push({ arrival, epoch: 1, recorded })
    history.destructions.push(destruction)
    history.judge()
    history.reckon(reused, reused)
    return history.violations.join("\n")
  }

  test("excuses the holder's resend after a destroyed response, and the end of that login", () => {
    expect(violationsAfterResend({})).toBe("")
  })

  test.for<[string, Changes]>([
    ["by another device", { recorded: [first, { ...second, journal: "desktop" }] }],
    ["under another lock", { recorded: [first, { ...second, lock: 5 }] }],
    ["that no journal has", { recorded: [first, { ...second, phase: "void" }] }],
    ["after a recorded response", { recorded: [{ ...first, phase: "answered" }, second] }],
    ["whose fault was over before", { destruction: { from: 5_000, until: 8_000 } }],
    ["whose fault came later", { destruction: { from: 12_500, until: 13_000 } }],
  ])("reports a resend %s", ([, changes]) => {
    expect(violationsAfterResend(changes)).toMatch(
      /sent 2 times.*refused token 3.*asks for a login.*1 tokens were spent twice.*1 logins/s,
    )
  })

  test("excuses no other reuse, and the end of no other login", () => {
    expect(violationsAfterResend({ reused: 2 })).toContain("1 tokens were spent twice")
    expect(violationsAfterResend({ reloginEpoch: 2 })).toContain("asks for a login")
  })
})

test("the nemesis finds a token inside any text, and nothing else", () => {
  const token = "Ab3_-".repeat(8) + "xyz"
  const hashes = new Set([sha256(token)])

  expect(tokensIn(`GET /?t=prefix_${token}-suffix failed`, hashes)).toBe(true)
  expect(tokensIn(`GET /?t=${token.slice(1)} failed`, hashes)).toBe(false)
})

describe("the step of a refresh at a given moment", () => {
  const pair = family(2, 1).pairs[0]!
  const seen = (holder: string | null): MemberReport =>
    ({ generation: 1, holder, cause: null }) as MemberReport
  const facts: Facts = {
    demands: [{ at: 10, endAt: 95 }],
    shown: [
      { seat: "laptop", at: 0, seen: seen(null) },
      { seat: "laptop", at: 20, seen: seen("laptop") },
    ],
    served: [
      { type: "arrived", token: 1, posts: 1, at: 30 },
      { ...pair, type: "committed", token: 1, successor: 2, at: 40, answersAt: 50 },
    ],
    sightings: [
      saw(2, { at: 60, hash: pair.hashes.access }),
      saw(2, { at: 70, seat: "desktop", hash: pair.hashes.access }),
    ],
    family: family(1, 2),
  }

  test.each([
    [5, "idle"],
    [15, "agreeing"],
    [25, "connecting"],
    [45, "posting"],
    [55, "answered"],
    [65, "replicating"],
    [100, "after"],
  ] as const)("the nemesis knows that a refresh at %i ms is in the step: %s", (at, step) => {
    const quiet = { ...facts, shown: at > 60 ? [] : facts.shown }
    expect(stepAt(at, new Set(["laptop", "desktop"]), quiet)).toBe(step)
  })
})

test("against a fleet the nemesis draws every fault of its store, and against devices none", () => {
  const drawn = (hasStore: boolean): Set<string> =>
    new Set(
      Array.from({ length: 200 }, (_, at) => planOf(1, at, 5, { hasDisk: true, hasStore }))
        .flatMap(({ strikes }) => strikes)
        .flatMap(({ fault }) => (fault.type === "store" ? [fault.how] : [])),
    )

  expect(drawn(true)).toEqual(new Set(STORE_FAULTS))
  expect(drawn(false)).toEqual(new Set())
})

test("the nemesis never restarts all processes of a fleet in the round in which its store forgets the login", () => {
  const late = Array.from({ length: 2_000 }, (_, at) =>
    planOf(1, at, 5, { hasDisk: true, hasStore: true }).strikes.map(({ fault }) => fault),
  ).filter((faults) => faults.some((fault) => fault.type === "store" && fault.how === "late"))

  expect(late.length).toBeGreaterThan(20)
  expect(late.filter((faults) => faults.some(mayForget))).toEqual([])
})

test("the nemesis draws the same faults from the same seed, and aims at every step of a refresh", () => {
  const rounds = (seed: number): unknown =>
    Array.from({ length: 14 }, (_, at) => planOf(seed, at, 7, { hasDisk: true, hasStore: false }))

  expect(rounds(1)).toEqual(rounds(1))
  expect(rounds(1)).not.toEqual(rounds(2))
  const aims = Array.from(
    { length: 14 },
    (_, at) => planOf(1, at, 7, { hasDisk: true, hasStore: false }).strikes[0]?.aim,
  )
  expect(new Set(aims)).toEqual(new Set(STEPS))
})

describe("the command line of the nemesis", () => {
  test.each([
    [["--minutes", "0"], "--minutes must be"],
    [["--minutes", "soon"], "--minutes must be"],
    [["--seed", "-1"], "--seed"],
    [["--seed", "1.5"], "--seed must be"],
    [["--kills", "0"], "--kills must be"],
    [["--kills", "2", "--minutes", "1"], "--kills has no --minutes"],
    [["--kills", "2", "--store", "etcd"], "--kills has no --store"],
    [
      ["--store", "mongodb"],
      "--store must be one of redis, sentinel, cluster, postgres, pgbouncer, etcd",
    ],
    [["--policy", "grace"], "--policy must be strict or default"],
    [["--kills", "2", "--policy", "default"], "--kills has no --policy"],
    [["--frobnicate"], "--frobnicate"],
    [["now"], "now"],
  ])("the nemesis rejects the arguments %j with one line", (args, problem) => {
    const options = optionsOf(args, () => 0)

    expect(options).toMatchObject({ type: "wrong", problem: expect.stringContaining(problem) })
  })

  test("the nemesis draws a seed if none is given", () => {
    const options = { type: "faults", minutes: 0.5, seed: 501, store: null, policy: "strict" }

    expect(optionsOf(["--minutes", "0.5"], () => 5e-7)).toEqual(options)
    expect(optionsOf(["--kills", "3"], () => 0)).toEqual({ type: "kills", times: 3, seed: 1 })
    expect(optionsOf(["--help"], () => 0)).toEqual({ type: "help" })
  })
})
