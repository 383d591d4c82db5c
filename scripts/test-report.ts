/** Reads the result of a Vitest run, and prints the summary of several runs. */

import { readFileSync } from "node:fs"
import { join } from "node:path"
import { stripVTControlCharacters } from "node:util"

import type { FileResult, Report } from "./test-reporter.ts"
import { isSelected, type TagFilter } from "./test-tiers.ts"

export interface Counted {
  readonly passed: number
  /** For each failure, the command that runs it alone, and its error as a shell comment. */
  readonly failed: readonly string[]
  /** For each skipped test, its file and the reason. Tests of other tiers don't count. */
  readonly skipped: readonly string[]
  readonly files: readonly FileResult[]
}

/** A Vitest process that has exited. */
export interface Run {
  /** The command that repeats the whole run. */
  readonly command: string
  readonly filter: TagFilter
  readonly code: number | null
  readonly signal: string | null
  /** Empty if the output went straight to the terminal. */
  readonly output: string
}

type Amount = readonly [name: string, amount: number]

export const NOTHING: Counted = { passed: 0, failed: [], skipped: [], files: [] }

/** The most characters of an error that are shown. */
const ERROR_MAX = 300
const SLOWEST = 10

/**
 * The arguments that make Vitest print each file's duration, and write what {@link counted} reads.
 */
export function reporterArgs(report: string): readonly string[] {
  const reporters = ["default", join(import.meta.dirname, "test-reporter.ts")]
  return [...reporters.flatMap((name) => ["--reporter", name]), "--outputFile", report]
}

export function counted(reportFile: string, run: Run): Counted {
  const report = read(reportFile)
  let passed = 0
  const failed: string[] = []
  const skipped: string[] = []
  for (const { errors, path, tests } of report.files) {
    const command = `npx vitest run ${path}`
    for (const error of errors) failed.push(withError(command, error))
    for (const { message, state, tags, title } of tests) {
      if (!isSelected(tags, run.filter)) continue
      if (state === "passed") passed += 1
      else if (state === "failed")
        failed.push(withError(`${command} -t ${patternOf(title)}`, message))
      else skipped.push(`${path}: ${message || "can't run on this system"}`)
    }
  }
  if (run.code !== 0 && failed.length === 0)
    failed.push(withError(run.command, causeOf(report, run)))
  return { passed, failed, skipped, files: report.files }
}

/**
 * The failures and the totals come last, because the end of a long log is often all that is kept.
 */
export function summary(parts: readonly Counted[]): string {
  const passed = parts.reduce((sum, part) => sum + part.passed, 0)
  const failed = parts.flatMap((part) => part.failed)
  const skipped = parts.flatMap((part) => part.skipped)
  const reasons = totals(skipped.map((reason) => [reason, 1])).map(
    ([reason, count]) => `${String(count).padStart(4)}  ${reason}`,
  )
  return [
    section("Slowest files", slowest(parts.flatMap((part) => part.files))),
    section("Skipped", reasons),
    section("Failed; each line repeats one of them alone", failed),
    `\n${passed} passed, ${failed.length} failed, ${skipped.length} skipped\n`,
  ].join("")
}

function section(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? "" : `\n${title}:\n${lines.join("\n")}\n`
}

/** A file occurs twice if it has tests of two tiers. */
function slowest(files: readonly FileResult[]): readonly string[] {
  return totals(files.map(({ durationMs, path }) => [path, durationMs]))
    .slice(0, SLOWEST)
    .map(([path, ms]) => `${(ms / 1_000).toFixed(1).padStart(6)} s  ${path}`)
}

/** Adds up the amounts of each name. The largest sum comes first. */
function totals(amounts: readonly Amount[]): readonly Amount[] {
  const sums = new Map<string, number>()
  for (const [name, amount] of amounts) sums.set(name, (sums.get(name) ?? 0) + amount)
  return [...sums].toSorted(([, a], [, b]) => b - a)
}

function read(report: string): Report {
  try {
    return JSON.parse(readFileSync(report, "utf8")) as Report
  } catch {
    // Vitest ended before it could write a report.
    return { files: [] }
  }
}

/** Says why a run failed although none of its tests did. */
function causeOf({ unhandled }: Report, { code, output, signal }: Run): string {
  if (unhandled !== undefined) return `Unhandled error: ${unhandled}`
  const threshold = /^ERROR: (.* threshold .*)/m.exec(stripVTControlCharacters(output))?.[1]
  if (threshold !== undefined) return threshold
  return signal === null ? `Vitest exited with code ${code}` : `Vitest was killed by ${signal}`
}

function withError(command: string, error: string): string {
  const [line = ""] = stripVTControlCharacters(error).trim().split("\n")
  return line === "" ? command : `${command} # ${line.slice(0, ERROR_MAX)}`
}

/** A pattern that matches only this title, quoted for a shell. */
function patternOf(title: string): string {
  const pattern = `${title.replace(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`)}$`
  return `'${pattern.replaceAll("'", String.raw`'\''`)}'`
}
