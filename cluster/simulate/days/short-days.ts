/**
 * Tries every short day, from a healthy start and from degraded ones.
 *
 * The search is breadth-first, like that of a model checker. Every step is tried after each
 * situation, but of the days that end in the same situation, only the first goes on. Two situations
 * are the same if they look alike from outside, also with the computers exchanged.
 */

import { count, type Counts } from "../story/tally.ts"
import { ACTS, EVENTS } from "./day-steps.ts"
import { isBlocking } from "./grades.ts"
import { type Day, DayInProgress, type Verdict } from "./live-day.ts"

export interface Search {
  readonly start: Day
  /** A choice may consist of several steps. */
  readonly choices: readonly Day[]
  readonly depth: number
}

const on = (names: readonly string[], acts: readonly string[]): readonly string[] =>
  names.flatMap((name) => acts.map((act) => `${name} ${act}`))
const split = (text: string): Day => text.split(", ")

/** Between these two, each habit occurs both ways. The seeds have the other combinations. */
const SEVERAL_GRANTS = "revokes previous"
const ONE_GRANT = "one grant, revokes families"
const MOVE = "m0 is updated with another server"
/** A start is repeated for each day, so it runs with the fast storage. */
const SLOWER = "the storage slows down"
/** The shortest search tries these steps only after the first start. */
const SLOW =
  /100 s|recovery|an hour|minutes|months|with a scope|denial|each moment|commits|read-only|the network/

/** Each start, with the computer that takes the next steps. */
const STARTS: readonly (readonly [name: string, start: string])[] = [
  ["m1", `${ONE_GRANT}, m0 has its token rejected`],
  ["m0", `${SEVERAL_GRANTS}, m0 keeps a token file, m1 shuts down`],
  ["m0", `${ONE_GRANT}, two hours pass, the storage fails`],
  ["m0", `${SEVERAL_GRANTS}, two hours pass, m0 meets a 502`],
  ["m1", `${ONE_GRANT}, m0 meets a 502, m0 shuts down, two hours pass`],
  ["m1", `${SEVERAL_GRANTS}, m0 loses power with a new token, two hours pass`],
  ["m0", `${ONE_GRANT}, m0 shuts down, the storage fails, m0 logs out`],
  [
    "m0",
    `${SEVERAL_GRANTS}, m0 logs out, m1 logs in, the storage fails, m0 restarts, the storage is back`,
  ],
  ["m1", `${SEVERAL_GRANTS}, ${MOVE}, m0 follows the advice`],
  ["m0", `${ONE_GRANT}, m1 is updated with a scope, ${MOVE}`],
  ["m2", `three computers, ${SEVERAL_GRANTS}, m0 has its token rejected, m0 shuts down`],
  ["m2", `three computers, no storage, ${ONE_GRANT}`],
  ["m2", `three computers, no storage, ${SEVERAL_GRANTS}, two hours pass, m2 goes away`],
]

/** From the healthy start, the days have up to `depth` steps. From the others, one. */
export function searchesOf(depth: number): readonly Search[] {
  const search = (start: string, choices: readonly string[], steps = 1): Search => ({
    start: ["fast storage", ...split(start)],
    choices: choices.map(split),
    depth: steps,
  })
  const allSteps = (name: string): readonly string[] => [
    ...on([name], [...ACTS.basic, ...ACTS.further, ...ACTS.episodes]),
    ...EVENTS.basic,
    ...EVENTS.further,
  ]
  const failing = (acts: readonly string[], next: string): readonly string[] =>
    acts.map((act) => `m0 ${act}, ${next}`)
  const basic = [...on(["m0", "m1"], ACTS.basic), ...EVENTS.basic]
  return [
    ...STARTS.map(([name, start], at) => {
      const steps = allSteps(name).filter((step) => at === 0 || depth > 2 || !SLOW.test(step))
      return search(`${start}, ${SLOWER}`, steps)
    }),
    search(
      `undeclared policy, ${SEVERAL_GRANTS}, ${SLOWER}`,
      failing(ACTS.refreshes, "m0 follows the advice, m0 waits for the recovery"),
    ),
    search(
      `${ONE_GRANT}, two hours pass, ${SLOWER}`,
      failing(ACTS.refreshes, "m0 quits, m1 waits for the recovery"),
    ),
    search(`${SEVERAL_GRANTS}, m0 logs in`, failing(ACTS.revocations, "m0 logs in")),
    search(
      `${SEVERAL_GRANTS}, two hours pass`,
      failing(["meets a 403", "meets a CDN's challenge", "meets a 429"], "m0 changes the network"),
    ),
    ...["", "clocks count sleep, "].map((clocks) =>
      search(
        `${clocks}${SEVERAL_GRANTS}, m0 meets a 502`,
        failing(["sleeps", "shuts down"], "two hours pass, m1 accepts the last risk"),
      ),
    ),
    // The previous login's token is still valid, so only asking reveals the change.
    ...["", "clocks count sleep, m1 sleeps, ", "three computers, no storage, m1 shuts down, "].map(
      (start) =>
        search(`${start}${SEVERAL_GRANTS}`, [
          "m0 logs in, five minutes pass, m1 needs a token",
          "m0 logs out, five minutes pass, m1 ensures a login",
        ]),
    ),
    // The device applies the newer login before it has a quorum for its logout.
    search(`three computers, no storage, ${SEVERAL_GRANTS}, m2 goes away, m2 logs out`, [
      "m0 logs in, m2 comes home, m0 needs a token",
    ]),
    // If the probes succeed, the early resends are used up, and a committer waits for the next.
    search(`HEAD works, ${SEVERAL_GRANTS}, two hours pass, m0 meets a 502, ${SLOWER}`, [
      "m0 quits and stops its committer",
      "m0 quits, m1 waits for the recovery",
    ]),
    search(SEVERAL_GRANTS, basic, depth),
    // The habits change few paths, so this server gets a step less. No situation shows that m0
    // leads at first, so the opposite order goes on with the other one of two mirrored days.
    ...(depth > 2 ? [search(ONE_GRANT, basic.toReversed(), depth - 1)] : []),
  ]
}

/** The days that begin alike. */
export interface Branch extends Omit<Search, "depth"> {
  /** The situations that other days have reached. */
  readonly seen: ReadonlySet<string>
}

export interface Lived extends Verdict {
  readonly words: Day
  /** The situation after the steps. Null if the day can't go on. */
  readonly situation: string | null
}

/**
 * Tries each choice after the start. One that changes nothing is followed by the next in the same
 * world, because a new world costs more than several steps. A day gets its end if it is the first
 * to reach its situation.
 */
export async function liveBranch({ choices, seen, start }: Branch): Promise<readonly Lived[]> {
  const [open, known] = [[...choices], new Set(seen)]
  const lived: Lived[] = []
  while (open.length > 0) {
    const begun = await DayInProgress.after(start)
    const situationNow = (): string | null => (begun.day.isOver ? null : begun.day.situation())
    const before = situationNow()
    if (before === null) return [{ ...begun.verdict, words: start, situation: null }]
    let choice: Day
    do {
      choice = open.shift() ?? []
      for (const step of choice) await begun.take(step)
      begun.day.count("days")
    } while (open.length > 0 && situationNow() === before && begun.day.violation === null)
    const situation = situationNow()
    if (situation !== null && !known.has(situation) && known.add(situation)) await begun.end()
    lived.push({ ...begun.verdict, words: [...start, ...choice], situation })
  }
  return lived
}

export interface SearchOptions {
  /** Runs a branch, perhaps on another thread. */
  readonly live: (branch: Branch) => Promise<readonly Lived[]>
  /** How many branches may run at once. */
  readonly workers: number
  /** Called with the worst finding of each day. No day goes on after one that blocks. */
  readonly failed: (violation: string) => void
}

/** @returns the number of situations, and the sums of what the days have counted. */
export async function searchShortDays(
  { choices, depth, start }: Search,
  { failed, live, workers }: SearchOptions,
): Promise<Readonly<Counts>> {
  const totals: Counts = {}
  const seen = new Set<string>()
  const open = [{ words: start, length: 0 }]
  while (open.length > 0) {
    const branches = open.splice(0, workers)
    const results = await Promise.all(
      branches.map(({ words }) => live({ start: words, choices, seen })),
    )
    for (const [at, { length }] of branches.entries())
      for (const { counts, situation, violation, words } of results[at] ?? []) {
        for (const [name, sum] of Object.entries(counts)) count(totals, name, sum)
        if (violation !== null) failed(violation)
        if (violation !== null && isBlocking(violation)) continue
        if (situation === null || seen.has(situation)) continue
        seen.add(situation)
        if (length + 1 < depth) open.push({ words, length: length + 1 })
      }
  }
  return { ...totals, situations: seen.size }
}
