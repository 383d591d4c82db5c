/**
 * Finds out which step of a refresh was in progress at a given moment. It only uses what is visible
 * from outside: calls, open refresh locks, the server's history, and when each process got the
 * token. It runs after the round, when everything is known.
 */

import type { MemberReport } from "../harness/protocol.ts"
import type { Family, Served } from "./account.ts"
import type { Sighting } from "./history.ts"
import type { Step } from "./plan.ts"

/**
 * The step that a fault has hit. `doubt` means that a response was already lost, and the refresh
 * lock was still open.
 */
export type Hit = Step | "doubt"

/** Everything that is known about one round. Times are `machineMs`. */
export interface Facts {
  readonly demands: readonly { readonly at: number; endAt: number | null }[]
  /** The states that each process reported, in order. */
  readonly shown: readonly {
    readonly seat: string
    readonly at: number
    readonly seen: MemberReport
  }[]
  readonly served: readonly Served[]
  readonly sightings: readonly Sighting[]
  readonly family: Family
}

/** @param running the processes that were running, and not stopped, at that moment */
export function stepAt(at: number, running: ReadonlySet<string>, facts: Facts): Hit {
  const ends = facts.served.flatMap((event) => {
    if (event.type === "arrived") return []
    const end = event.type === "committed" ? event.answersAt : event.at
    return [{ token: event.token, at: end }]
  })
  const inFlight = facts.served.some(
    (event) =>
      event.type === "arrived" &&
      event.at <= at &&
      !ends.some(({ token, at: end }) => token === event.token && end <= at),
  )
  if (inFlight) return "posting"
  const answered = facts.served.findLast(
    (event) => event.type === "committed" && event.answersAt <= at,
  )
  if (answered?.type === "committed") {
    const place = spread(answered.hashes.access, at, running, facts)
    if (place !== null) return place
  }
  const open = openLock(at, running, facts)
  if (open?.cause === "in_doubt") return "doubt"
  if (open !== null) return "connecting"
  const wanted = facts.demands.some((one) => one.at <= at && (one.endAt ?? Infinity) > at)
  if (wanted) return "agreeing"
  return answered === undefined ? "idle" : "after"
}

/** Returns how far an answered pair had spread, or null if all processes had it. */
function spread(
  hash: string,
  at: number,
  running: ReadonlySet<string>,
  { family, sightings }: Facts,
): Hit | null {
  const born = family.pairs.findIndex(({ hashes }) => hashes.access === hash) + 1
  // The pair belongs to a login that was given up.
  if (born === 0) return null
  const having = new Map<string, number>()
  for (const { generation, hash: seen, seat, at: when } of sightings) {
    const issued =
      seen === null ? 0 : family.pairs.findIndex(({ hashes }) => hashes.access === seen) + 1
    if (issued < born || generation < born) continue
    having.set(seat, Math.min(when, having.get(seat) ?? Infinity))
  }
  const times = [...having.values()]
  if (times.length === 0) return "doubt"
  if (Math.min(...times) > at) return "answered"
  const isEverywhere = [...running].every((seat) => (having.get(seat) ?? Infinity) <= at)
  return isEverywhere ? null : "replicating"
}

/**
 * Returns the last state of a running process that had an open refresh lock for the newest
 * generation.
 */
function openLock(at: number, running: ReadonlySet<string>, { shown }: Facts): MemberReport | null {
  const last = new Map<string, MemberReport>()
  for (const one of shown) {
    if (one.at <= at && running.has(one.seat)) last.set(one.seat, one.seen)
  }
  const all = [...last.values()]
  const newest = Math.max(...all.map(({ generation }) => generation))
  return all.find(({ generation, holder }) => generation === newest && holder !== null) ?? null
}
