/** Lays out the members as a table of text. */

import type { MemberReport } from "../harness/protocol.ts"

export interface Row {
  readonly name: string
  /** Null if the process isn't running. */
  readonly pid: number | null
  readonly cut: boolean
  readonly seen: MemberReport | null
}

export type Mood = "good" | "busy" | "bad" | "dim"

/** A line of the table, and its colour. */
export interface TableLine {
  readonly text: string
  readonly mood: Mood | null
}

const HEAD = ["member", "role", "term", "generation", "stage", "expires in"] as const
/** The widths add up to 79 columns, with an indent of two. */
const WIDTHS = [9, 13, 6, 12, 27, 10] as const

/** @param nowMs the time of the wall clock, in ms since 1970. */
export function table(rows: readonly Row[], nowMs: number): readonly TableLine[] {
  return [
    { text: columns(HEAD), mood: "dim" },
    ...rows.map((row) => ({ text: columns(cells(row, nowMs)), mood: moodOf(row) })),
  ]
}

function columns(cells: readonly string[]): string {
  return cells
    .map((cell, at) => cell.padEnd(WIDTHS[at] ?? 0))
    .join("")
    .trimEnd()
}

function cells(row: Row, nowMs: number): readonly string[] {
  const { name, pid, cut, seen } = row
  if (pid === null) return [name, "-", "-", "-", "not running", "-"]
  if (seen === null) return [name, "-", "-", "-", "starting", "-"]
  const role = cut ? "partitioned" : seen.role
  const stage = seen.cause === null ? seen.stage : `${seen.stage}: ${seen.cause}`
  const shown = seen.standby === "active" ? `${seen.stage}: local fallback` : stage
  const term = String(seen.raft?.term ?? "-")
  return [name, role, term, String(seen.generation), shown, timeLeft(seen, nowMs)]
}

function timeLeft({ expiresAtMs }: MemberReport, nowMs: number): string {
  if (expiresAtMs === null) return "-"
  const seconds = Math.ceil((expiresAtMs - nowMs) / 1_000)
  if (seconds <= 0) return "expired"
  const minutes = Math.floor(seconds / 60)
  return `${minutes}:${String(seconds % 60).padStart(2, "0")}`
}

function moodOf({ pid, seen }: Row): Mood | null {
  if (pid === null) return "bad"
  switch (seen?.stage) {
    case undefined:
      return "dim"
    case "ready":
      return "good"
    case "refreshing":
    case "retrying":
      return "busy"
    case "connecting":
    case "relogin":
      return seen?.cause === "never_logged_in" || seen?.cause === "starting" ? "dim" : "bad"
    default:
      return null
  }
}
