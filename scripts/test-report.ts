/**
 * Reads the result of a Vitest run from its JSON report: how many tests passed, and how each failed
 * one can be repeated.
 */

import { readFileSync } from "node:fs"
import { relative } from "node:path"

export interface Counted {
  readonly passed: number
  /** For each failure, the command that runs it alone, and its error as a shell comment. */
  readonly failed: readonly string[]
}

interface Report {
  readonly testResults: readonly {
    /** The path of the file. */
    readonly name: string
    readonly status: "passed" | "failed"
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

/**
 * @param isGood false if Vitest's exit code reports a failure. There may be one although no test
 * has failed.
 */
export function counted(report: string, isGood: boolean, root: string): Counted {
  const { testResults } = read(report)
  let passed = 0
  const failed: string[] = []
  for (const { assertionResults, name, status } of testResults) {
    const command = `npx vitest run ${relative(root, name)}`
    const failures = assertionResults.filter((one) => one.status === "failed")
    passed += assertionResults.filter((one) => one.status === "passed").length
    failed.push(...failures.map((one) => `${command} -t ${patternOf(one.title)}${errorOf(one)}`))
    // The file could not be loaded, or something before its tests failed.
    if (status === "failed" && failures.length === 0) failed.push(command)
  }
  if (!isGood && failed.length === 0) failed.push("npx vitest run")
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

/** The end of a long log is often all that is kept, so it must say why a test failed. */
function errorOf({ failureMessages }: Result): string {
  const [line] = failureMessages?.[0]?.split("\n") ?? []
  return line === undefined ? "" : ` # ${line.slice(0, ERROR_MAX)}`
}

/** A pattern that matches only this title, quoted for a shell. */
function patternOf(title: string): string {
  const pattern = `${title.replace(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`)}$`
  return `'${pattern.replaceAll("'", String.raw`'\''`)}'`
}
