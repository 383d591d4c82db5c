/**
 * A Vitest reporter that saves what `test-report.ts` needs. Vitest's own JSON report lacks the
 * unhandled errors, the reasons for skips, and the time that a file spends outside its tests.
 */

import { writeFileSync } from "node:fs"

import type { Reporter, TestCase, TestModule, Vitest } from "vitest/node"

export interface Report {
  readonly files: readonly FileResult[]
  /** The message of the first unhandled error. */
  readonly unhandled?: string
}

export interface FileResult {
  /** Relative to the root, with forward slashes. */
  readonly path: string
  /** Includes the imports and the hooks. */
  readonly durationMs: number
  /** The messages of errors outside the tests: while the file was loaded, or in a hook. */
  readonly errors: readonly string[]
  readonly tests: readonly TestResult[]
}

export interface TestResult {
  readonly title: string
  readonly tags: readonly string[]
  readonly state: "passed" | "failed" | "skipped" | "pending"
  /** The error of a failed test, or the reason for a skip. Empty if there is none. */
  readonly message: string
}

// oxlint-disable-next-line import/no-default-export -- Vitest loads the default export.
export default class FileReporter implements Reporter {
  #file: string | null = null

  onInit({ config: { outputFile } }: Vitest): void {
    if (typeof outputFile === "string") this.#file = outputFile
  }

  onTestRunEnd(
    modules: readonly TestModule[],
    [error]: readonly { readonly message: string }[],
  ): void {
    if (this.#file === null) return
    const report: Report = {
      files: modules.map(fileResult),
      // A promise can be rejected with any value, so there may be no message.
      ...(error === undefined ? {} : { unhandled: error.message || "no message" }),
    }
    writeFileSync(this.#file, JSON.stringify(report))
  }
}

function fileResult(file: TestModule): FileResult {
  const { collectDuration, duration } = file.diagnostic()
  const suites = [file, ...file.children.allSuites()]
  return {
    path: file.relativeModuleId,
    durationMs: collectDuration + duration,
    errors: suites.flatMap((suite) => suite.errors().map(({ message }) => message)),
    tests: [...file.children.allTests()].map(testResult),
  }
}

function testResult(test: TestCase): TestResult {
  const result = test.result()
  const message = result.state === "skipped" ? result.note : result.errors?.[0]?.message
  return { title: test.name, tags: test.tags, state: result.state, message: message ?? "" }
}
