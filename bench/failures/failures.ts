/** The failures that each client meets when it refreshes an expired token. */

/** What becomes of a request. Unless it is `served`, the client gets a 502. */
export type Fate = "served" | "dropped" | "processed"

export type Policy = "strict" | "grace"
/** The server's policy, and the number of computers. */
type Setup = `${Policy}; ${"one computer" | "two"}`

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
  /** The setups that the manual shows, because they help a reader choose. All are measured. */
  readonly inManual: readonly Setup[]
}

/** A row of the results: one failure in one setup. */
export interface FailureRow {
  readonly title: string
  readonly failure: Failure
  readonly policy: Policy
  readonly computers: number
  readonly isInManual: boolean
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

const STRICT: readonly Setup[] = ["strict; one computer"]
const BOTH_POLICIES: readonly Setup[] = ["strict; one computer", "grace; one computer"]

const FAILURES: readonly Failure[] = [
  { name: "One 502", fates: blip("dropped"), inManual: STRICT },
  { name: "One 502 after the rotation", fates: blip("processed"), inManual: BOTH_POLICIES },
  { name: "Outage of 10 s", fates: outage(10_000), inManual: [] },
  { name: "Outage of 30 s", fates: outage(30_000), inManual: STRICT },
  {
    name: "Outage of 30 s, `HEAD` works",
    fates: outage(30_000),
    hasWorkingHead: true,
    inManual: STRICT,
  },
  { name: "Outage of 2 min", fates: outage(TWO_MINUTES_MS), inManual: [] },
  { name: "Overload of 2 min", fates: overload, inManual: STRICT },
  {
    name: "Overload of 2 min, `HEAD` works",
    fates: overload,
    hasWorkingHead: true,
    inManual: STRICT,
  },
  {
    name: "Kill during the refresh",
    fates: [() => "served"],
    kills: true,
    inManual: BOTH_POLICIES,
  },
  {
    name: "Simultaneous refreshes",
    fates: [() => "served"],
    isSimultaneous: true,
    inManual: ["strict; two", "grace; two"],
  },
]

export const FAILURE_ROWS: readonly FailureRow[] = FAILURES.flatMap((failure) =>
  (["strict", "grace"] as const).flatMap((policy) =>
    [1, 2].map((computers): FailureRow => {
      const setup: Setup = `${policy}; ${computers === 1 ? "one computer" : "two"}`
      const isInManual = failure.inManual.includes(setup)
      return { title: `${failure.name}; ${setup}`, failure, policy, computers, isInManual }
    }),
  ),
)
