/** What the checkers of one cluster share. */

import type { Exceptions } from "./exceptions.ts"
import type { Invariant, Rules } from "./invariants.ts"
import type { LogReader } from "./log-reader.ts"
import type { Quorums } from "./quorums.ts"
import type { Watched } from "./watched.ts"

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
