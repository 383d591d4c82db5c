/** Reads what is on a member's disk. */

import type { Index, PersistedState, Term } from "../../../src/core/raft/types.ts"

/** Returns the term of an entry. Null if the entry was compacted or doesn't exist. */
export function termOf(disk: PersistedState, index: Index): Term | null {
  if (index === disk.snapshot.index) return disk.snapshot.term
  return disk.entries[index - disk.snapshot.index - 1]?.term ?? null
}
