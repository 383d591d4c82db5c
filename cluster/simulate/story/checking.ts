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
  Partial<Pick<World, "storage">>

export interface Checking {
  readonly rules: Rules
  readonly exceptions: Exceptions
  readonly log: LogReader
  readonly quorums: Quorums
  readonly world: () => Watched
  readonly note: (line: string) => void
  /** Gets the result of each check. Null means that nothing is wrong. */
  readonly complain: (what: string | null) => void
}
