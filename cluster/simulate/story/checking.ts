/** What the checkers of one cluster share. */

import type { World } from "../world/world.ts"
import type { Exceptions } from "./exceptions.ts"
import type { Rules } from "./invariants.ts"
import type { LogReader } from "./log-reader.ts"
import type { Quorums } from "./quorums.ts"

/** The parts of a world that the rules read. `members` are those of one cluster. */
export type Watched = Pick<
  World,
  "coming" | "members" | "network" | "programs" | "replicas" | "scheduler" | "server"
> &
  Partial<Pick<World, "absentFounder" | "storage">>

/** The number of a rule in `docs/internals/invariants.md`, or the name of another one. */
export type Invariant = 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11 | 12 | 13 | "no false copy"

export interface Checking {
  readonly rules: Rules
  readonly exceptions: Exceptions
  readonly log: LogReader
  readonly quorums: Quorums
  readonly world: () => Watched
  readonly note: (line: string) => void
  /** Gets the result of each check. Null means that nothing is wrong. */
  readonly complain: (what: string | null, invariant?: Invariant) => void
}
