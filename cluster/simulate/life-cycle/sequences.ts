/**
 * Which sequences the search of the life cycle tries. Each begins with a login on m0, which links
 * the others through the storage. `steps.ts` says what the steps do.
 */

import { seededRandom } from "../../../src/core/base/random.ts"
import { pick } from "../world/pick.ts"

/** Settings and steps. */
export type Sequence = readonly string[]

export interface Lived {
  /** The broken rule, or null. */
  readonly violation: string | null
  /** Equal for sequences whose steps lead to states that look alike. Null if a step has failed. */
  readonly situation: string | null
  readonly trace: readonly string[]
}

/** With `last one new`, the last computer isn't linked at the start. */
const SETTINGS = ["three computers", "last one new", "subjects", "one grant"]

export function isSetting(word: string): boolean {
  return SETTINGS.includes(word) || /^seed \d+$/.test(word)
}

/** Every short sequence is tried after each of these. The gate takes the first. */
export const STARTS: readonly Sequence[] = [
  ["one grant"],
  ["subjects", "the server revokes all"],
  ["m1 goes offline"],
  ["last one new", "one grant"],
  ["three computers", "one grant", "subjects"],
  ["subjects", "all meet"],
]

/** Each of these has shown a fault. They are the first numbers of the seeded bugs' search. */
export const KEY_SEQUENCES: Readonly<Record<string, string>> = {
  "a request isn't repeated as another account":
    "subjects, the server revokes all, m1 logs in as bob, m0 sends a request",
  "a removed computer can sign out": "m0 removes m1, m1 signs out",
  "a login after a sign-out has a warning": "one grant, m1 signs out, m1 logs in as ada",
  "a computer that has signed out links again": "m1 signs out, m0 links m1",
  "an interrupted link can be repeated": "last one new, m0 links m1 and m1 is killed at write 4",
  "a late login doesn't undo a sign-out": "last one new, m1 signs out during a login",
  "an interrupted sign-out is finished": "m1 signs out and is killed at write 1",
  "a pending revocation doesn't block a join":
    "m1 goes offline, m1 logs out and revokes, m0 removes m1",
  "the last computer's sign-out leaves no token": "m1 signs out, m0 signs out",
  "three computers link without meeting": "three computers",
  "a computer whose removal was the last write is offered its way out":
    "three computers, the server revokes all, m2 removes m1",
  "the computer that was left alone warns before a login too":
    "one grant, m1 signs out, m1 logs in as ada, m0 refreshes, m0 logs in as ada",
  "the second login after a sign-out has a warning too":
    "one grant, m1 signs out, m1 logs in as bob, m1 signs out, m1 logs in as bob, m1 logs out, m1 logs in as ada",
  "the last computer of a pair warns after its sign-out":
    "one grant, m0 signs out, m1 signs out, m0 logs in as ada, m1 logs in as ada",
  "a removal on a computer that is shut out names the storage": "m0 removes m1, m1 removes m0",
  "two computers that a third has left aren't told to meet":
    "three computers, m0 signs out, m2 refreshes",
  "a login waits for the election at a slow storage":
    "three computers, m1 signs out, the storage slows down, m2 logs out, m0 logs in as ada",
  "a sign-out doesn't hide that the storage has shut its computer out":
    "three computers, m2 removes m0, m2 logs out and revokes",
}

const OWN_STEPS = [
  "logs in as ada",
  "logs in as bob",
  "signs out",
  "signs out during a login",
  "logs out",
  "logs out and revokes",
  "refreshes",
  "sends a request",
  "presses its first button",
  "presses old buttons",
  "quits",
  "restarts",
]
/** The most writes that a link and a sign-out take. */
const WRITES = { link: 15, signOut: 4 }

/** The steps that can follow, apart from the kills. */
export function stepsAfter(words: Sequence): Sequence {
  const next = (there: string, back: string): string =>
    words.lastIndexOf(there) > words.lastIndexOf(back) ? back : there
  return [
    ...computersIn(words).flatMap((one) => [
      ...OWN_STEPS.map((step) => `${one} ${step}`),
      next(`${one} goes offline`, `${one} comes online`),
    ]),
    ...pairsIn(words).flatMap(([one, other]) => [
      `${one} links ${other}`,
      `${one} removes ${other}`,
    ]),
    next("all meet", "all part"),
    ...(words.includes("the storage slows down") ? [] : ["the storage slows down"]),
    "the server revokes all",
    "two hours pass",
  ]
}

function computersIn(words: Sequence): Sequence {
  return words.includes("three computers") ? ["m0", "m1", "m2"] : ["m0", "m1"]
}

function pairsIn(words: Sequence): readonly (readonly [string, string])[] {
  const all = computersIn(words)
  return all.flatMap((one) =>
    all.flatMap((other) => (other === one ? [] : [[one, other] as const])),
  )
}

function killedLinks(inviter: string, joiner: string): Sequence {
  return [inviter, joiner].flatMap((one) =>
    atEachWrite(`${inviter} links ${joiner} and ${one} is killed`, WRITES.link),
  )
}

function killedSignOuts(computer: string): Sequence {
  return atEachWrite(`${computer} signs out and is killed`, WRITES.signOut)
}

function atEachWrite(step: string, length: number): Sequence {
  return Array.from({ length }, (_, at) => `${step} at write ${at + 1}`)
}

/** A kill at each write of a first, a repeated and a third link, and of a sign-out. */
export const KILLS: readonly Sequence[] = (
  [
    [["last one new"], [...killedLinks("m0", "m1"), ...killedSignOuts("m0")]],
    [[], [...killedSignOuts("m0"), ...killedSignOuts("m1")]],
    [["m1 signs out"], [...killedLinks("m0", "m1"), ...killedSignOuts("m0")]],
    [["three computers", "last one new"], killedLinks("m1", "m2")],
    [["three computers"], killedSignOuts("m2")],
  ] as const
).flatMap(([start, steps]) => steps.map((step) => [...start, step]))

const SEEDED_STEPS = 8
const KILL_SHARE = 0.15

export function seededSequence(seed: number): Sequence {
  const random = seededRandom(seed)
  const words = [`seed ${seed}`, ...SETTINGS.filter(() => random() < 0.4)]
  for (let at = 0; at < SEEDED_STEPS; at += 1) {
    const [one, other] = pick(random, pairsIn(words))
    const kills = random() < 0.5 ? killedLinks(one, other) : killedSignOuts(one)
    words.push(pick(random, random() < KILL_SHARE ? kills : stepsAfter(words)))
  }
  return words
}
