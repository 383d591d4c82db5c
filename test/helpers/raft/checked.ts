/** A safety checker with disks but without a core, for tests that show it what no core would do. */

import { type NodeView, SafetyChecker } from "../../../cluster/simulate/story/raft-invariants.ts"
import { genesis } from "../../../src/core/raft/durability.ts"
import type { Entry, PersistedState, RaftStatus, Role } from "../../../src/core/raft/types.ts"
import { grantOf, log, members, NO_DATA, voteOf } from "./lab.ts"

export interface CheckedWorld {
  readonly checker: SafetyChecker
  readonly disks: Map<string, PersistedState>
}

export function checkedWorld(
  config = "abc",
  disks: Record<string, PersistedState> = {},
): CheckedWorld {
  const map = new Map(Object.entries(disks))
  const fallback = genesis(members(config), NO_DATA)
  return { disks: map, checker: new SafetyChecker((id) => map.get(id) ?? fallback) }
}

export function disk(
  term: number,
  entries: readonly Entry[],
  votedFor: string | null = null,
): PersistedState {
  return { ...genesis(members("abc"), NO_DATA), hard: { term, votedFor }, entries }
}

export function nodeView(
  id: string,
  role: Role,
  memory: PersistedState,
  more: Partial<RaftStatus> = {},
): NodeView {
  const newest = memory.entries.findLast(({ type }) => type === "config")
  const config = newest?.type === "config" ? newest.config : memory.snapshot.config
  const status: RaftStatus = {
    self: id,
    role,
    term: memory.hard.term,
    leader: null,
    commit: 0,
    applied: 0,
    lastIndex: memory.snapshot.index + memory.entries.length,
    lastTerm: memory.entries.at(-1)?.term ?? memory.snapshot.term,
    snapshotIndex: memory.snapshot.index,
    config,
    committedConfig: memory.snapshot.config,
    quorum: false,
    leaderSeenAt: null,
    isTransferring: false,
    ...more,
  }
  return { status, run: 1, memory }
}

/** `a` was elected leader of term 1 with the votes of `a` and `b`, and has these entries. */
export function checkedLeader(
  entries: readonly Entry[] = log([1]),
): CheckedWorld & { readonly memory: PersistedState } {
  const memory = disk(1, entries, "a")
  const { checker, disks } = checkedWorld("abc", { a: memory, b: disk(1, [], "a") })
  checker.released("a", "b", voteOf(1))
  checker.released("b", "a", grantOf(1))
  checker.observe(nodeView("a", "leader", memory))
  return { checker, disks, memory }
}
