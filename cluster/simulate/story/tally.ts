/**
 * Counts what happened in a simulation, because a simulation in which little happened proves
 * little.
 */

import { parseCause } from "../../../src/core/refresh/causes.ts"
import type { LogEntry } from "../../../src/core/refresh/types.ts"
import type { Invariant, SendReason } from "./invariants.ts"

export type Counts = Record<string, number>

export function count(counts: Counts, name: string, by = 1): void {
  counts[name] = (counts[name] ?? 0) + by
}

/** What all stories of one seed report to. */
export interface Observer {
  /** How often each rule of `reach.ts` was reached. */
  readonly reached: Counts
  /** How often each exception of `exception-names.ts` was used. */
  readonly exceptions: Counts
  note(line: string): void
  /** Called with each violation. Some rules, such as those of the pace, have no number. */
  broken?(what: string, invariant?: Invariant): void
}

export function observerWith(note: Observer["note"] = () => {}): Observer {
  return { reached: {}, exceptions: {}, note }
}

export class Tally {
  readonly #reached: Counts
  readonly faults: Counts = {}
  readonly stages: Counts = {}
  readonly sends: Counts = {}
  /**
   * How unclear refreshes began and ended: `opened`, `pair`, `refused`, `takeover`, `new-epoch`.
   */
  readonly doubts: Counts = {}
  leaderChanges = 0
  #leader: string | null = null
  readonly #entries = new Set<string>()
  #doubtful = false

  constructor(reached: Counts) {
    this.#reached = reached
  }

  reach(rule: string): void {
    count(this.#reached, rule)
  }

  sent(reason: SendReason): void {
    count(this.sends, reason)
  }

  stage(stage: string, cause: string | null): void {
    const told = stage === "relogin" ? `${stage}:${cause}` : stage
    count(this.stages, told)
    if (cause !== null) this.#cause(cause)
  }

  #cause(code: string): void {
    const cause = parseCause(code)
    this.reach(`cause ${cause.type === "own" ? cause.group : cause.type}`)
  }

  leader(leader: string | null): void {
    if (leader === null || leader === this.#leader) return
    this.#leader = leader
    this.leaderChanges += 1
  }

  /** Called with each entry when the first member writes it, committed or not. */
  entry(id: string, entry: LogEntry): void {
    if (this.#entries.has(id)) return
    this.#entries.add(id)
    this.reach(`entry ${entry.type}`)
    if (entry.type === "report") {
      this.reach(`report ${entry.report.type}`)
      this.#cause(entry.report.cause)
    }
    if (entry.type === "report" && entry.report.type === "in-doubt") {
      if (!this.#doubtful) count(this.doubts, "opened")
      this.#doubtful = true
      return
    }
    if (!this.#doubtful) return
    const end = endOf(entry)
    if (end === null) return
    count(this.doubts, end)
    this.#doubtful = false
  }
}

function endOf(entry: LogEntry): string | null {
  switch (entry.type) {
    case "result":
    case "inherit":
      return "pair"
    case "report":
      return entry.report.type === "rejected" ? "refused" : null
    case "lock":
      return entry.replaces === null ? null : "takeover"
    case "login":
    case "logout":
      return "new-epoch"
    case "provider":
    case "keys":
    case "level":
    case "admit":
    case "hybrid-key":
    case "remove":
    case "renounce":
    case "declare-unused":
      return null
    default:
      return entry satisfies never
  }
}
