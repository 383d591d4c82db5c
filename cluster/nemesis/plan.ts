/**
 * Draws the faults of a round. The same seed and round number give the same faults, aimed at the
 * same steps. Which step a fault actually hits depends on the machine's speed.
 */

import {
  randomIntBelow,
  randomBetween,
  type Random,
  seededRandom,
} from "../../src/core/base/random.ts"
import { pick } from "../simulate/world/pick.ts"

/** The steps of a refresh, in order. */
export const STEPS = [
  "idle",
  "agreeing",
  "connecting",
  "posting",
  "answered",
  "replicating",
  "after",
] as const
export type Step = (typeof STEPS)[number]

export type Fault =
  /**
   * group: everything that the primary process started in its process group. profile: the primary
   * process and its IPC clients. machine: also its refresh workers.
   */
  | {
      readonly type: "kill"
      readonly what: "host" | "guest" | "worker" | "group" | "profile" | "machine"
    }
  | { readonly type: "stop"; readonly what: "host" | "worker"; readonly forMs: number }
  /** Changes the clock of all processes of a profile. */
  | { readonly type: "clock"; readonly offMs: number; readonly forMs: number }
  /**
   * Faults between one member and the others. `out` and `back` discard what the member sends, or
   * what is sent to it.
   */
  | {
      readonly type: "members"
      readonly how: "cut" | "hole" | "out" | "back" | "slow"
      readonly forMs: number
    }
  /**
   * Faults between all members and the server. `reset` breaks existing connections, but a new
   * attempt succeeds. `drop` loses the response in progress.
   */
  | {
      readonly type: "server"
      readonly how: "cut" | "reset" | "hole" | "drop"
      readonly forMs: number
    }
  | { readonly type: "disk"; readonly forMs: number }
  | { readonly type: "store"; readonly how: StoreFault; readonly forMs: number }

/**
 * Faults of a fleet's store. freeze: it accepts connections but doesn't answer. standby: all
 * standbys are gone. failover: it is killed and a standby takes over. split: a standby takes over
 * for some processes, while the others still reach the old primary. restore: it comes back with the
 * data from before the round. late: the processes start before the store does.
 */
export const STORE_FAULTS = [
  "kill",
  "freeze",
  "standby",
  "failover",
  "split",
  "restore",
  "empty",
  "full",
  "late",
] as const
export type StoreFault = (typeof STORE_FAULTS)[number]

const FORGETTING: ReadonlySet<StoreFault> = new Set([
  "failover",
  "split",
  "restore",
  "empty",
  "full",
])

/** What can be hit, besides processes and connections. */
export interface Reach {
  readonly hasDisk: boolean
  readonly hasStore: boolean
}

export interface Strike {
  readonly fault: Fault
  readonly aim: Step
  /** How long after the start of that step, in ms. */
  readonly afterMs: number
  /** Who is hit: the member that refreshes, or the member with this number. */
  readonly whom: "holder" | number
}

export interface Round {
  readonly number: number
  /** How long the server takes before it commits, and before it answers, in ms. */
  readonly delayBeforeCommitMs: number
  readonly delayAfterCommitMs: number
  /** How long the access tokens live that the server issues in this round. */
  readonly tokenSeconds: number
  /** The delay between members in each direction, in ms. */
  readonly linkMs: number
  /** The numbers of the processes that ask for a newer token. */
  readonly askers: readonly number[]
  readonly strikes: readonly Strike[]
}

const FOR_MS = { min: 300, max: 4_000 }
/** A refresh worker rejects an order that is more than 5 s old, so some stops are longer. */
const STOP_MS_MAX = 6_500
const DAY_MS = 86_400_000
/**
 * Most tokens live for an hour. In some rounds of a fleet they end soon, so that processes also
 * meet an ended token while the store is away.
 */
const TOKEN_SECONDS = { usual: 3_600, short: 10 }

/**
 * The steps that the rounds aim at, in turn. `posting` appears twice, because most can go wrong
 * while the request is at the server.
 */
const AIMS: readonly Step[] = [...STEPS, "posting"]
/** The share of server faults among those aimed at a request that is at the server. */
const SERVER_SHARE = 0.25
/** The share of store faults in a fleet. */
const STORE_SHARE = 0.6

/** The latest moment at which a fault hits a step, in ms after the step has started. */
const WITHIN_MS: Readonly<Record<Step, number>> = {
  idle: 60,
  agreeing: 15,
  connecting: 25,
  posting: 250,
  answered: 12,
  replicating: 12,
  after: 200,
}

export function planOf(seed: number, number: number, seats: number, reach: Reach): Round {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1) + number)
  // The first numbers of neighbouring seeds are similar.
  for (let at = 0; at < 4; at += 1) random()
  const first = strike(random, AIMS[number % AIMS.length] ?? "idle", reach)
  const second = strike(random, pick(random, STEPS), reach)
  const some = Array.from({ length: 1 + randomIntBelow(random, 3) }, () =>
    randomIntBelow(random, seats),
  )
  // This happens when an API rejects the token that all workers use.
  const everybody = Array.from({ length: seats }, (_, at) => at)
  return {
    number,
    delayBeforeCommitMs: Math.round(randomBetween(random, 20, 400)),
    delayAfterCommitMs: Math.round(randomBetween(random, 0, 60)),
    tokenSeconds: reach.hasStore && number % 4 === 2 ? TOKEN_SECONDS.short : TOKEN_SECONDS.usual,
    linkMs: random() < 0.5 ? 0 : Math.round(randomBetween(random, 1, 40)),
    askers: reach.hasStore && number % 3 === 0 ? everybody : some,
    strikes: random() < 0.4 && !isHopeless(first, second) ? [first, second] : [first],
  }
}

/**
 * Returns true if the store may lose the login while all processes start again. Then no process
 * knows the login any more, and the user has to log in.
 */
function isHopeless(first: Strike, second: Strike): boolean {
  const faults = [first.fault, second.fault]
  return faults.some(isLate) && faults.some(mayForget)
}

function isLate(fault: Fault): boolean {
  return fault.type === "store" && fault.how === "late"
}

/** Returns true if the store may lack the newest token afterwards, until the next refresh. */
export function mayForget(fault: Fault): boolean {
  return fault.type === "store" && FORGETTING.has(fault.how)
}

function strike(random: Random, aim: Step, reach: Reach): Strike {
  return {
    fault: fault(random, aim, reach),
    aim,
    afterMs: Math.round(random() * WITHIN_MS[aim]),
    whom: random() < 0.7 ? "holder" : randomIntBelow(random, 3),
  }
}

function fault(random: Random, aim: Step, { hasDisk, hasStore }: Reach): Fault {
  const forMs = Math.round(randomBetween(random, FOR_MS.min, FOR_MS.max))
  if (hasStore && random() < STORE_SHARE) {
    const how = pick(random, hasDisk ? STORE_FAULTS : STORE_FAULTS.filter((one) => one !== "full"))
    return { type: "store", how, forMs }
  }
  const isServer = random() < SERVER_SHARE && aim === "posting"
  const drawn = isServer ? 0.9 : random()
  if (drawn < 0.45) {
    const what = pick(random, [
      "host",
      "host",
      "guest",
      "worker",
      "group",
      "profile",
      "machine",
    ] as const)
    return { type: "kill", what }
  }
  if (drawn < 0.6) {
    const ms = Math.round(randomBetween(random, FOR_MS.min, STOP_MS_MAX))
    return { type: "stop", what: pick(random, ["host", "worker"] as const), forMs: ms }
  }
  if (drawn < 0.68) {
    const offMs = Math.round(randomBetween(random, -DAY_MS, DAY_MS))
    return { type: "clock", offMs, forMs }
  }
  if (drawn < 0.84) {
    const how = pick(random, ["cut", "hole", "out", "back", "slow"] as const)
    return { type: "members", how, forMs }
  }
  if (drawn < 0.94 || !hasDisk || hasStore) {
    return { type: "server", how: pick(random, ["cut", "reset", "hole", "drop"] as const), forMs }
  }
  return { type: "disk", forMs }
}

/** Describes a fault in a few words for the summary. */
export function nameOf(fault: Fault): string {
  switch (fault.type) {
    case "kill":
      return `kill ${fault.what}`
    case "stop":
      return `stop ${fault.what}`
    case "clock":
      return "clock jumps"
    case "members":
      return fault.how === "out" || fault.how === "back"
        ? "members one-way"
        : `members ${fault.how}`
    case "server":
      return `server ${fault.how}`
    case "disk":
      return "disk full"
    case "store":
      return `store ${fault.how}`
    default:
      return fault satisfies never
  }
}

/**
 * Returns true if the fault may leave a doubt that no member can resolve, because the refresh
 * worker dies during the request or the response is lost.
 */
export function mayLeaveDoubt(fault: Fault): boolean {
  return (
    (fault.type === "kill" && (fault.what === "worker" || fault.what === "machine")) ||
    (fault.type === "server" && fault.how !== "hole")
  )
}
