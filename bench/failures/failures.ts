/** The failures that each client meets when it refreshes an expired token. */

/** What becomes of a request. Unless it is `served`, the client gets a 502. */
export type Fate = "served" | "dropped" | "processed"

export interface Failure {
  readonly name: string
  /** One for each login. `count` is that of the earlier requests, `ms` the time since the first. */
  readonly fates: readonly ((count: number, ms: number) => Fate)[]
  /** `HEAD` works all the time. Otherwise it gets a 502 whenever a refresh would. */
  readonly hasWorkingHead?: true
  /** The application is killed once the server has rotated the token, and is started again. */
  readonly kills?: true
  /** Two processes ask at the same moment. */
  readonly isSimultaneous?: true
}

const TWO_MINUTES_MS = 120_000
/** In an overload, the server processes one of this many requests. Each login has another phase. */
const OVERLOAD_PERIOD = 5

const blip = (fate: Fate): Failure["fates"] => [(count) => (count === 0 ? fate : "served")]
const outage = (forMs: number): Failure["fates"] => [(_, ms) => (ms < forMs ? "dropped" : "served")]
const overload: Failure["fates"] = Array.from(
  { length: OVERLOAD_PERIOD },
  (_, phase) => (count, ms) => {
    if (ms >= TWO_MINUTES_MS) return "served"
    return count % OVERLOAD_PERIOD === phase ? "processed" : "dropped"
  },
)

export const FAILURES: readonly Failure[] = [
  { name: "One 502", fates: blip("dropped") },
  { name: "One 502 after the rotation", fates: blip("processed") },
  { name: "Outage of 10 s", fates: outage(10_000) },
  { name: "Outage of 30 s", fates: outage(30_000) },
  { name: "Outage of 30 s, `HEAD` works", fates: outage(30_000), hasWorkingHead: true },
  { name: "Outage of 2 min", fates: outage(TWO_MINUTES_MS) },
  { name: "Overload of 2 min", fates: overload },
  { name: "Overload of 2 min, `HEAD` works", fates: overload, hasWorkingHead: true },
  { name: "Kill during the refresh", fates: [() => "served"], kills: true },
  { name: "Simultaneous refreshes", fates: [() => "served"], isSimultaneous: true },
]
