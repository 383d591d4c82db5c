/** Reads a member's disk, for tests of what a status doesn't show. */

import type { PersistedState } from "../../../src/core/raft/types.ts"
import { apply, initialClusterState } from "../../../src/core/refresh/state/apply.ts"
import type { ClusterState } from "../../../src/core/refresh/types.ts"
import { decodeState } from "../../../src/io/wire/entries.ts"
import { decodeProposal } from "../../../src/io/wire/proposal-name.ts"
import { decodeEntryWithoutSignature } from "../../../src/io/wire/signed.ts"
import type { SimulatedMember } from "../world/watch.ts"
import { CLUSTER } from "../world/world.ts"

export function writtenLog({ at, disk }: SimulatedMember): PersistedState {
  const { persisted } = disk.content
  if (persisted === null) throw new Error(`m${at} never ran`)
  return persisted
}

/** Applies every entry of the log, committed or not. */
export function writtenState(member: SimulatedMember): ClusterState {
  const { snapshot, entries } = writtenLog(member)
  let state =
    snapshot.data.length > 0 ? decodeState(snapshot.data) : initialClusterState(CLUSTER, [])
  for (const entry of entries) {
    if (entry.type !== "app") continue
    const context = { index: entry.index, proposal: decodeProposal(entry.id), signed: true }
    state = apply(state, decodeEntryWithoutSignature(entry.data), context).state
  }
  return state
}
