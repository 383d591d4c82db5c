/**
 * Reads the result of a Vitest run from its JSON report: how many tests passed, and how each failed
 * one can be repeated.
 */

import { existsSync, readFileSync } from "node:fs"
import { join, relative } from "node:path"
import { stripVTControlCharacters } from "node:util"

import { unhandledErrorFile } from "./test-unhandled.ts"

export interface Counted {
  readonly passed: number
  /** For each failure, the command that runs it alone, and its error as a shell comment. */
  readonly failed: readonly string[]
}

/** A Vitest process that has exited. */
export interface Run {
  /** The arguments of `vitest run`, without {@link reporterArgs}. */
  readonly args: readonly string[]
  readonly code: number | null
  readonly signal: string | null
  /** Empty if the output went straight to the terminal. */
  readonly output: string
}

interface Report {
  readonly testResults: readonly {
    /** The path of the file. */
    readonly name: string
    readonly status: "passed" | "failed"
    /** The error of the file itself. Empty if it has none. */
    readonly message: string
    readonly assertionResults: readonly Result[]
  }[]
}

interface Result {
  readonly title: string
  readonly status: string
  readonly failureMessages?: readonly string[] | null
}

/** The most characters of an error that are shown. */
const ERROR_MAX = 300

/** The arguments that make Vitest write what {@link counted} reads. */
export function reporterArgs(report: string): readonly string[] {
  const reporters = ["default", "json", join(import.meta.dirname, "test-unhandled.ts")]
  return [...reporters.flatMap((name) => ["--reporter", name]), "--outputFile", report]
}

export function counted(report: string, run: Run, root: string): Counted {
  const { testResults } = read(report)
  let passed = 0
  const failed: string[] = []
  for (const { assertionResults, message, name, status } of testResults) {
    const command = `npx vitest run ${relative(root, name)}`
    const failures = assertionResults.filter((one) => one.status === "failed")
    passed += assertionResults.filter((one) => one.status === "passed").length
    for (const { failureMessages, title } of failures) {
      failed.push(withError(`${command} -t ${patternOf(title)}`, failureMessages?.[0]))
    }
    // The file could not be loaded, or something before its tests failed.
    if (status === "failed" && failures.length === 0) failed.push(withError(command, message))
  }
  if (run.code !== 0 && failed.length === 0) {
    const command = ["npx vitest run", ...run.args.map(quoted)].join(" ")
    failed.push(withError(command, causeOf(report, run)))
  }
  return { passed, failed }
}

function read(report: string): Report {
  try {
    return JSON.parse(readFileSync(report, "utf8")) as Report
  } catch {
    // Vitest ended before it could write a report.
    return { testResults: [] }
  }
}

/** Says why a run failed although none of its tests did. */
function causeOf(report: string, { code, output, signal }: Run): string {
  const unhandled = unhandledErrorFile(report)
  if (existsSync(unhandled)) return `Unhandled error: ${readFileSync(unhandled, "utf8")}`
  const threshold = /^ERROR: (.* threshold .*)/m.exec(stripVTControlCharacters(output))?.[1]
  if (threshold !== undefined) return threshold
  return signal === null ? `Vitest exited with code ${code}` : `Vitest was killed by ${signal}`
}

/** The end of a long log is often all that is kept, so it must say why a test failed. */
function withError(command: string, error = ""): string {
  const [line = ""] = stripVTControlCharacters(error).trim().split("\n")
  return line === "" ? command : `${command} # ${line.slice(0, ERROR_MAX)}`
}

/** A pattern that matches only this title, quoted for a shell. */
function patternOf(title: string): string {
  const pattern = `${title.replace(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`)}$`
  return quoted(pattern)
}

function quoted(word: string): string {
  return /^[\w./=-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`
}
