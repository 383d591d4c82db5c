import { spawnSync } from "node:child_process"
import { mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, test } from "vitest"

import { type Counted, counted, reporterArgs } from "../../scripts/test-report.ts"

const VITEST = join(import.meta.dirname, "../../node_modules/vitest/vitest.mjs")
const THRESHOLD = 'Coverage for branches (88.82%) does not meet "src/core/**" threshold (90%)'

/** Runs Vitest on one test file with this source. */
function summaryOf(source: string): Counted {
  const root = mkdtempSync(join(tmpdir(), "report-"))
  const report = join(root, "report")
  const args = ["--globals"]
  writeFileSync(join(root, "a.test.js"), source)
  const { signal, status } = spawnSync(
    process.execPath,
    [VITEST, "run", ...reporterArgs(report), ...args],
    { cwd: root, stdio: "ignore" },
  )
  return counted(report, { args, code: status, signal, output: "" }, root)
}

test("a successful run lists no failure", () => {
  expect(summaryOf(`test("passes", () => {})`)).toEqual({ passed: 1, failed: [] })
})

test.each([
  [
    "a failed test",
    `test("it's (bad)", () => { throw new Error("wrong") })`,
    String.raw`npx vitest run a.test.js -t 'it'\''s \(bad\)$' # Error: wrong`,
  ],
  [
    "a file that fails to load",
    `throw new Error("no fixture")`,
    "npx vitest run a.test.js # no fixture",
  ],
  [
    "an unhandled rejection",
    `test("passes", () => new Promise((done) => {
      Promise.reject(new Error("too late"))
      setImmediate(done)
    }))`,
    "npx vitest run --globals # Unhandled error: too late",
  ],
])("%s is listed with its command and error", (_, source, line) => {
  expect(summaryOf(source).failed).toEqual([line])
})

test.each([
  [THRESHOLD, { output: `Lines: 95%\n\u001B[31mERROR: ${THRESHOLD}\u001B[39m\n` }],
  ["Vitest exited with code 2", { code: 2 }],
  ["Vitest was killed by SIGKILL", { code: null, signal: "SIGKILL" }],
])("a run without a failed test is listed with its arguments and cause: %s", (cause, changes) => {
  const args = ["--coverage", "--tags-filter", "!long"]
  const run = { args, code: 1, signal: null, output: "", ...changes }

  expect(counted(join(tmpdir(), "no-report"), run, tmpdir()).failed).toEqual([
    `npx vitest run --coverage --tags-filter '!long' # ${cause}`,
  ])
})
