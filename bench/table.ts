/**
 * Computes medians and other percentiles. Prints results as they come, and as the table of
 * `docs/reference/benchmarks.md`.
 */

import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

const PAGE = join(import.meta.dirname, "../docs/reference/benchmarks.md")

/** A row of the table in `docs/reference/benchmarks.md`. */
export interface Line {
  readonly measured: string
  readonly result: string
  /**
   * A number to compare the result with, measured in the same minutes. By default the time that
   * `node -e 0` takes.
   */
  readonly beside?: string
}

export function print(text: string): void {
  process.stdout.write(`${text}\n`)
}

/** The percentile by nearest rank: always a number that was measured, never one in between. */
export function percentile(numbers: readonly number[], share: number): number {
  const sorted = numbers.toSorted((a, b) => a - b)
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? Number.NaN
}

export function medianOf(numbers: readonly number[]): number {
  return percentile(numbers, 0.5)
}

/** Prints the names of the columns that {@link row} fills. */
export function head(unit: string = "ms"): void {
  const columns = ["median", "p95", "max"].map((one) => one.padStart(8))
  print(`  ${unit.padEnd(46)}${columns.join("")}`)
}

export function row(name: string, numbers: readonly number[]): void {
  const cells = [0.5, 0.95, 1].map((share) => percentile(numbers, share).toFixed(1).padStart(8))
  print(`  ${name.padEnd(46)}${cells.join("")}`)
}

/** Writes a number with as many digits as mean something: `0.14`, `3.2`, `57`, `8,300`. */
export function short(value: number): string {
  const digits = value === 0 || value >= 20 ? 0 : value < 1 ? 2 : 1
  return value.toLocaleString("en", {
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
  })
}

/** Prints a ratio, and whether it reaches its goal. @returns the ratio for the table. */
export function goal(name: string, ratio: number, most: number): string {
  const times = `${ratio.toFixed(2)} times`
  print(`  ${name}: ${times}, ${ratio <= most ? "within" : "MISSES"} the goal of ${most}`)
  return times
}

export const HEAD = ["| row | measured | result | beside it |", "|---|---|---|---|"] as const

/** The rows as they stand in the page, each beginning with the name of its measurement. */
export function tableOf(name: string, lines: readonly Line[]): readonly string[] {
  return lines.map(
    ({ beside = "", measured, result }) => `| \`${name}\` | ${measured} | ${result} | ${beside} |`,
  )
}

/**
 * Replaces the rows that are on the page by the new ones. The page shows a selection, so rows that
 * it does not have are not added.
 */
export function intoPage(lines: ReadonlyMap<string, readonly string[]>): void {
  const subjectOf = (line: string): string => line.split(" | ", 2).join(" | ")
  const measured = new Map([...lines.values()].flat().map((line) => [subjectOf(line), line]))
  const page = readFileSync(PAGE, "utf8").split("\n")
  writeFileSync(PAGE, page.map((line) => measured.get(subjectOf(line)) ?? line).join("\n"))
}
