/**
 * Shows where the time of one refresh goes, for an IPC client of a single member. strace supplies
 * the times of the syncs. Its seccomp filter lets all other system calls run at full speed.
 */

import { execFileSync } from "node:child_process"
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { isThere } from "../test/external/programs.ts"
import { type Line, medianOf, print, short } from "./table.ts"
import type { TracedRefresh } from "./trace-program.ts"

const PROGRAM = join(import.meta.dirname, "trace-program.ts")

/** Each step begins where the one before it ends. */
const STEPS = [
  "The demand reaches the member, which plans the refresh",
  "Sync: the note of the intended lock in the journal",
  "The member signs the lock entry",
  "Sync: the lock entry in the log",
  "The member applies the entry, and passes the request to the worker",
  "Sync: the intent in the journal",
  "The request reaches the server",
  "The server",
  "The response reaches the member, which checks, encrypts and signs the tokens",
  "Sync: the tokens in the log",
  "The member applies the entry, and the caller receives the token",
] as const

interface Sync {
  readonly file: string
  readonly startedAt: number
  readonly endedAt: number
}

export function trace(rounds: number): readonly Line[] {
  print(`The steps of a refresh that a guest asks for: medians of ${rounds}`)
  if (!isThere("strace")) {
    print("  (not measured: there is no strace)")
    return []
  }
  const { refreshes, syncs } = runTraced(rounds)
  const durations = refreshes.map((refresh) => durationsOf(refresh, syncs))
  return STEPS.map((measured, step) => ({
    measured,
    result: `${short(medianOf(durations.map((steps) => steps[step] ?? NaN)))} ms`,
  }))
}

function runTraced(rounds: number): { refreshes: TracedRefresh[]; syncs: Sync[] } {
  const directory = mkdtempSync(join(tmpdir(), "quorate-trace-"))
  try {
    const filter = ["-ff", "--seccomp-bpf", "-e", "trace=fsync,fdatasync"]
    const format = ["-qq", "-ttt", "-T", "-y", "-o", join(directory, "thread")]
    const program = [process.execPath, PROGRAM, String(rounds)]
    const output = execFileSync("strace", [...filter, ...format, ...program], { encoding: "utf8" })
    const logs = readdirSync(directory).map((name) => readFileSync(join(directory, name), "utf8"))
    return { refreshes: JSON.parse(output) as TracedRefresh[], syncs: logs.flatMap(parseSyncs) }
  } finally {
    rmSync(directory, { recursive: true })
  }
}

/** Reads lines such as `1700000000.123456 fdatasync(26</profile/state.db-wal>) = 0 <0.000812>`. */
function parseSyncs(log: string): Sync[] {
  const lines = log.matchAll(/^([\d.]+) \w+\(\d+<.*\/(.+)>\) += 0 <([\d.]+)>$/gm)
  return [...lines].map(([, start, file = "", seconds]) => {
    const startedAt = Number(start) * 1_000
    return { file, startedAt, endedAt: startedAt + Number(seconds) * 1_000 }
  })
}

/** @throws Error if one of the four syncs is missing, or ended too late to protect anything. */
function durationsOf(refresh: TracedRefresh, syncs: readonly Sync[]): readonly number[] {
  const { askedAt, receivedAt, requestAt, responseAt } = refresh
  const syncOf = (file: string, from: number, until: number): readonly number[] => {
    const sync = syncs.find(
      (one) => one.file === file && one.startedAt >= from && one.endedAt <= until,
    )
    if (sync === undefined) throw new Error(`${file} was not synced in time`)
    return [sync.startedAt, sync.endedAt]
  }
  const lock = syncOf("state.db-wal", askedAt, requestAt)
  const [lockFrom = NaN, lockUntil = NaN] = lock
  const times = [
    askedAt,
    ...syncOf("courier.db-wal", askedAt, lockFrom),
    ...lock,
    ...syncOf("courier.db-wal", lockUntil, requestAt),
    requestAt,
    responseAt,
    ...syncOf("state.db-wal", requestAt, receivedAt),
    receivedAt,
  ]
  return times.slice(1).map((time, at) => time - (times[at] ?? NaN))
}
