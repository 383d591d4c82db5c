/** Computes percentiles, and prints results as they come and as tables for the benchmark page. */

import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

const PAGES = ["reference/benchmarks.md", "concepts/alternatives.md"].map((page) =>
  join(import.meta.dirname, "../docs", page),
)

/** A row of a measurement's table. */
export interface Line {
  readonly measured: string
  /** quorate's result. */
  readonly result: string
  /** The results of the alternatives from the same run, by the title of their column. */
  readonly beside?: Readonly<Record<string, string>>
  /** False if the row is only printed. */
  readonly isInManual?: boolean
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

/** Prints a ratio. @returns the ratio for the table. */
export function printRatio(name: string, ratio: number): string {
  const times = `${ratio.toFixed(2)}×`
  print(`  ${name}: ${times}`)
  return times
}

/** The columns that compare a time with that of a bare request of the same run, both in ms. */
export function besideBare(ms: number, bareMs: number): Readonly<Record<string, string>> {
  return { "Bare request": `${short(bareMs)} ms`, Ratio: `${(ms / bareMs).toFixed(2)}×` }
}

/** Returns a Markdown table with a column for quorate and one for each alternative. */
export function tableOf(lines: readonly Line[]): string {
  const others = [...new Set(lines.flatMap(({ beside = {} }) => Object.keys(beside)))]
  const rowOf = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`
  return [
    rowOf(["", "quorate", ...others]),
    `|${"---|".repeat(others.length + 2)}`,
    ...lines.map(({ beside = {}, measured, result }) =>
      rowOf([measured, result, ...others.map((name) => beside[name] ?? "")]),
    ),
  ].join("\n")
}

/** A finished measurement. */
export interface Results {
  readonly name: string
  /** The command, the release and the machine. */
  readonly caption: string
  readonly lines: readonly Line[]
}

/** Replaces a measurement's part of a page. The manual is a selection, so no part is added. */
export function withResults(page: string, { caption, lines, name }: Results): string {
  const part = new RegExp(`(<!-- bench ${name} -->\\n)[^]*?(<!-- end -->)`)
  const table = tableOf(lines.filter(({ isInManual = true }) => isInManual))
  return page.replace(part, (_, start, end) => `${start}\n${caption}\n\n${table}\n\n${end}`)
}

export function intoManual(results: Results): void {
  for (const path of PAGES) writeFileSync(path, withResults(readFileSync(path, "utf8"), results))
}
