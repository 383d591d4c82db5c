/**
 * Compares the tokens that each process had with the server's own history, and reports every
 * violation that can be seen from outside.
 */

import { createHash } from "node:crypto"

import type { MemberReport } from "../harness/protocol.ts"
import type { Account, Family, Served } from "./account.ts"
import { type Destruction, isExcused, type Resend } from "./resends.ts"

/**
 * A process had this token at a time of `machineMs`. `run` counts the processes that have used the
 * same seat.
 */
export interface Sighting {
  readonly seat: string
  readonly profile: string
  readonly run: number
  readonly at: number
  readonly epoch: number
  readonly generation: number
  /** SHA-256 of the access token, or null if the process only reported the token's generation. */
  readonly hash: string | null
  /** True if `getToken` has returned the token to a caller. */
  readonly isGiven: boolean
}

/**
 * The format of the server's tokens: this many characters of base64url, perhaps with other text
 * around them.
 */
const TOKEN = /[\w-]{43,}/g
const TOKEN_LENGTH = 43

/**
 * A busy machine may stop a process between the moment at which `getToken` returns and the moment
 * that the process reports.
 */
const REPORT_MS = 1_000

interface TokenVersion {
  readonly epoch: number
  readonly generation: number
}

export class History {
  readonly violations: string[] = []
  /** The sightings of the current round. */
  readonly sightings: Sighting[] = []
  /** The resends that may be excused. Empty if the run declares the policy `strict`. */
  readonly resends: Resend[] = []
  readonly destructions: Destruction[] = []
  readonly #account: Pick<Account, "events" | "families" | "family">
  /** Sightings of an older pair than another process of the same profile had before. */
  readonly behind: Sighting[] = []
  readonly #newest = new Map<string, TokenVersion>()
  readonly #newestOf = new Map<string, TokenVersion>()
  /** The login of each epoch, as the tokens showed it. */
  readonly #familyOf = new Map<number, Family>()
  /** What is only right once an excused resend has ended the login of that epoch. */
  readonly #signsOfEnd: { readonly epoch: number; readonly what: string }[] = []
  #judgedEvents = 0
  #round = 0
  /** After a new login, processes may show the old one until all have the new one. */
  #settledFamily: Family | null = null

  constructor(account: Pick<Account, "events" | "families" | "family">) {
    this.#account = account
  }

  begin(round: number): void {
    this.#round = round
    this.sightings.length = 0
  }

  /** Reported once per round, however often it is seen. */
  violated(what: string): void {
    const violation = `round ${this.#round}: ${what}`
    if (!this.violations.includes(violation)) this.violations.push(violation)
  }

  saw(sighting: Sighting): void {
    this.sightings.push(sighting)
    const { epoch, generation, profile, run, seat } = sighting
    // A process that has just started doesn't have to know at once what an earlier process of its
    // profile had.
    const observer = `${seat}, process ${run}`
    const newest = this.#newest.get(observer)
    if (newest !== undefined && isOlder(sighting, newest)) {
      const [from, to] = [newest, sighting].map((one) => `${one.epoch}.${one.generation}`)
      this.violated(`${observer}, went back from ${from} to ${to}`)
    } else this.#newest.set(observer, { epoch, generation })
    const known = this.#newestOf.get(profile)
    if (known !== undefined && isOlder(sighting, known)) this.behind.push(sighting)
    else this.#newestOf.set(profile, { epoch, generation })
  }

  /** A process showed its stage. `epoch` is 0 if it hasn't heard of any login yet. */
  shown(seat: string, { cause, epoch, stage }: MemberReport): void {
    if (stage === "relogin" && epoch > 0) {
      this.violatedUnlessEnded(
        epoch,
        `${seat} asks for a login (${cause}), and nothing has ended this one`,
      )
    }
  }

  /** Judged after the round, because a process may report the end before the server does. */
  violatedUnlessEnded(epoch: number, what: string): void {
    this.#signsOfEnd.push({ epoch, what })
  }

  get excused(): readonly Resend[] {
    return this.resends.filter((one) => isExcused(one, this.#account.events, this.destructions))
  }

  /** All processes have the current login. From now on, none may use an older one. */
  everybodyHas(family: Family): void {
    this.#settledFamily = family
  }

  /** Called when the round is over and the history is complete. */
  judge(): void {
    for (const sighting of this.sightings) this.#judgeToken(sighting)
    const { events } = this.#account
    const arrivals = this.excused.map(({ arrival }) => arrival)
    for (const event of events.slice(this.#judgedEvents)) {
      if (event.type === "arrived" && event.posts > 1 && !arrivals.includes(event)) {
        this.violated(`token ${event.token} was sent ${event.posts} times`)
      }
      if (event.type === "rejected" && !this.#rejectsExcused(event)) {
        this.violated(`the server refused token ${event.token}: ${event.error}`)
      }
      if (event.type === "arrived" && this.#isOld(event.token)) {
        this.violated(`token ${event.token} of an older login was sent`)
      }
    }
    this.#judgedEvents = events.length
    this.#judgeSignsOfEnd()
  }

  /** Called at the end. The server's own counters must agree with the history. */
  reckon(spentTwice: number, revoked: number): void {
    this.#judgeSignsOfEnd()
    // Each of these tokens has ended one login.
    const excused = new Set(this.excused.map(({ arrival }) => arrival.token)).size
    if (spentTwice > excused) this.violated(`${spentTwice - excused} tokens were spent twice`)
    if (revoked > excused) this.violated(`${revoked - excused} logins were revoked by reuse`)
  }

  #rejectsExcused({ at, error, token }: Extract<Served, { type: "rejected" }>): boolean {
    const isResent = this.excused.some(({ arrival }) => arrival.token === token && arrival.at <= at)
    return isResent && error === "invalid_grant"
  }

  #judgeSignsOfEnd(): void {
    const ended = new Set(this.excused.map(({ epoch }) => epoch))
    for (const { epoch, what } of this.#signsOfEnd.splice(0))
      if (!ended.has(epoch)) this.violated(what)
  }

  #judgeToken({ at, epoch, generation, hash, isGiven, seat }: Sighting): void {
    if (hash === null) return
    const family = this.#account.families.find(({ pairs }) =>
      pairs.some(({ hashes }) => hashes.access === hash),
    )
    const place = `${seat} has a token as ${epoch}.${generation}`
    if (family === undefined) return this.violated(`${place} that the server never issued`)
    const issued = family.pairs.findIndex(({ hashes }) => hashes.access === hash) + 1
    if (issued !== generation) this.violated(`${place} that was issued as generation ${issued}`)
    const endedMs = Math.round(at - (family.pairs[issued - 1]?.endsAt ?? Infinity))
    if (isGiven && endedMs > REPORT_MS) {
      this.violated(`${seat} gave a caller a token that had ended ${endedMs} ms before`)
    }
    const known = this.#familyOf.get(epoch) ?? family
    if (known !== family) this.violated(`${place} of another login than others have in that epoch`)
    this.#familyOf.set(epoch, known)
  }

  #isOld(token: number): boolean {
    const settled = this.#settledFamily
    if (settled === null || settled !== this.#account.family) return false
    return !settled.pairs.some((pair) => pair.token === token)
  }
}

function isOlder(a: TokenVersion, b: TokenVersion): boolean {
  return a.epoch < b.epoch || (a.epoch === b.epoch && a.generation < b.generation)
}

/** Returns true if a text contains a token, using the hashes of all issued tokens. */
export function tokensIn(text: string, hashes: ReadonlySet<string>): boolean {
  return [...text.matchAll(TOKEN)].some(([run]) =>
    Array.from({ length: run.length - TOKEN_LENGTH + 1 }, (_, at) =>
      createHash("sha256")
        .update(run.slice(at, at + TOKEN_LENGTH))
        .digest("hex"),
    ).some((hash) => hashes.has(hash)),
  )
}
