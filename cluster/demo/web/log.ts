/**
 * The cluster's log as the dashboard shows it: what was agreed, by which member, and which disks
 * have it. Reads the members' stores while they are being written. Shows nothing that is encrypted
 * in an entry.
 *
 * A member deletes entries when there is a newer token, so this file keeps them for a while.
 */

import type { Config, Entry, PersistedState } from "../../../src/core/raft/types.ts"
import { isBarrier } from "../../../src/core/refresh/barrier.ts"
import { lockBlockedUntilMs } from "../../../src/core/refresh/planner/resend-rules.ts"
import type { LogEntry } from "../../../src/core/refresh/types.ts"
import { sqliteView } from "../../../src/io/storage/sqlite.ts"
import { decodeState } from "../../../src/io/wire/entries.ts"
import { decodeEntryWithoutSignature } from "../../../src/io/wire/signed.ts"
import type { Pause } from "./model.ts"
import type { Line } from "./picture.ts"

const LINES_MAX = 24

export class DashboardLog {
  readonly #disks: ReadonlyMap<string, string>
  readonly #nameOf: (id: string) => string | null
  readonly #lines = new Map<string, Line>()
  #snapshotIndex = 0
  #pause: Pause | null = null

  /** @param disks the `state.db` of each member. */
  constructor(disks: ReadonlyMap<string, string>, nameOf: (id: string) => string | null) {
    this.#disks = disks
    this.#nameOf = nameOf
  }

  get lines(): readonly Line[] {
    return [...this.#lines.values()].map((line) => ({
      ...line,
      who: line.who && this.#nameOf(line.who),
    }))
  }

  /** The pause after a resend, according to the newest snapshot. */
  get pause(): Pause | null {
    return this.#pause
  }

  /** Reads all disks. If a store can't be read now, its last state stays. */
  read(): void {
    const found = new Map<string, PersistedState>()
    for (const [member, path] of this.#disks) {
      try {
        const persisted = sqliteView(path).load()
        if (persisted !== null) found.set(member, persisted)
      } catch {
        // The store is locked or gone: its member reports that.
      }
    }
    for (const disk of found.values()) this.#add(disk)
    const lines = [...this.#lines.values()]
      .toSorted((a, b) => a.index - b.index || a.term - b.term)
      .slice(-LINES_MAX)
    this.#lines.clear()
    const locks = new RefreshLocks()
    lines.forEach((line, at) => {
      const isOverwritten = lines[at + 1]?.index === line.index
      const late = locks.isLate(line) || line.late
      const held = this.#holders(line, found, isOverwritten)
      this.#lines.set(keyOf(line), { ...line, late, held })
    })
  }

  #add({ entries, snapshot }: PersistedState): void {
    if (snapshot.index > this.#snapshotIndex && snapshot.data.length > 0) {
      const state = decodeState(snapshot.data)
      const generation = state.pair?.generation ?? 0
      this.#snapshotIndex = snapshot.index
      this.#pause = { epoch: state.epoch, generation, untilMs: lockBlockedUntilMs(state) }
    }
    let { config } = snapshot
    for (const entry of entries) {
      const key = keyOf(entry)
      if (!this.#lines.has(key)) this.#lines.set(key, lineOf(entry, config))
      if (entry.type === "config") config = entry.config
    }
  }

  /**
   * Returns the members that have the entry. If a snapshot covers the entry, it was agreed on,
   * because no other entry has replaced it.
   */
  #holders(
    { held, index, term }: Line,
    found: ReadonlyMap<string, PersistedState>,
    isOverwritten: boolean,
  ): readonly string[] {
    return [...this.#disks.keys()].filter((member) => {
      const disk = found.get(member)
      if (disk === undefined) return held?.includes(member) === true
      const { entries, snapshot } = disk
      if (index <= snapshot.index) return !isOverwritten
      return entries[index - snapshot.index - 1]?.term === term
    })
  }
}

/**
 * Decides which locks count, in the same way as the members do: the first one for a token counts,
 * unless its member gave it back.
 */
class RefreshLocks {
  #epoch = 0
  #open: Line | null = null

  /** Called for each line in order. */
  isLate(line: Line): boolean {
    const { cause, epoch, generation, kind } = line
    if (kind === "login" || kind === "logout") this.#epoch = epoch ?? 0
    if (kind === "report" && cause !== "in-doubt") this.#open = null
    if (kind !== "lock") return false
    const isTaken = this.#open?.epoch === epoch && this.#open.generation === generation
    if ((epoch ?? 0) < this.#epoch || (isTaken && cause === null)) return true
    this.#open = line
    return false
  }
}

function keyOf({ index, term }: Pick<Line, "index" | "term">): string {
  return `${index}.${term}`
}

/** @param config the configuration before the entry. */
export function lineOf(entry: Entry, config: Config): Line {
  const { index, term, type } = entry
  const nothing = { who: null, epoch: null, generation: null, cause: null, late: false, held: null }
  const line = { index, term, ...nothing }
  if (type === "config") return { ...line, ...changeOf(config, entry.config) }
  if (type !== "app") return { ...line, kind: type }
  return { ...line, ...contentOf(entry.data) }
}

type Content = Pick<Line, "kind"> & Partial<Pick<Line, "cause" | "epoch" | "generation" | "who">>

/** An entry changes the role of one member. */
function changeOf(before: Config, after: Config): Content {
  const voter = after.voters.find((id) => !before.voters.includes(id))
  if (voter !== undefined) return { kind: "voter", who: voter }
  const learner = after.learners.find((id) => !before.learners.includes(id))
  return learner === undefined ? { kind: "config" } : { kind: "learner", who: learner }
}

function contentOf(data: Uint8Array): Content {
  let entry: LogEntry
  try {
    entry = decodeEntryWithoutSignature(data)
  } catch {
    // A newer version wrote this entry. The members skip it too.
    return { kind: "other" }
  }
  switch (entry.type) {
    case "login":
    case "result": {
      const { by: who, epoch, generation } = entry.pair
      return { kind: entry.type, who, epoch, generation }
    }
    case "inherit": {
      const { by: who, epoch, generation } = entry.result.pair
      return { kind: "result", who, epoch, generation }
    }
    case "lock": {
      const { consent, epoch, generation, holder: who, replaces } = entry
      // A refresh lock that replaces another one is never late.
      const cause = consent || replaces !== null ? "replaces" : null
      return { kind: "lock", who, epoch, generation, cause }
    }
    case "report":
      return { kind: "report", who: entry.holder, cause: entry.report.type }
    case "admit":
      return { kind: "admit", who: entry.member.id }
    case "declare-unused":
      return { kind: "vouch", who: entry.member }
    case "remove":
    case "renounce":
      return { kind: entry.type, who: entry.member }
    case "logout":
      return { kind: isBarrier(entry) ? "barrier" : "logout", epoch: entry.epoch }
    case "provider":
    case "keys":
    case "level":
      return { kind: entry.type }
    case "hybrid-key":
      return { kind: "keys" }
    default:
      return entry satisfies never
  }
}
