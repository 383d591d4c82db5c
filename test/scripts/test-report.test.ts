import { spawnSync } from "node:child_process"
import { mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, test } from "vitest"

import { type Counted, counted, NOTHING, reporterArgs, summary } from "../../scripts/test-report.ts"
import { expressionOf } from "../../scripts/test-tiers.ts"

const VITEST = join(import.meta.dirname, "../../node_modules/vitest/vitest.mjs")
const THRESHOLD = 'Coverage for branches (88.82%) does not meet "src/core/**" threshold (90%)'
const RUN = { command: "npm test", filter: { noneOf: ["long"] }, output: "" }

/** Runs Vitest on one test file with this source. */
function summaryOf(source: string): Counted {
  const root = mkdtempSync(join(tmpdir(), "report-"))
  const report = join(root, "report")
  const args = ["--globals", "--tags-filter", expressionOf(RUN.filter)]
  writeFileSync(join(root, "a.test.js"), source)
  const config = `export default { test: { tags: [{ name: "long" }] } }`
  writeFileSync(join(root, "vitest.config.mjs"), config)
  const { signal, status } = spawnSync(
    process.execPath,
    [VITEST, "run", ...reporterArgs(report), ...args],
    { cwd: root, stdio: "ignore" },
  )
  return counted(report, { ...RUN, code: status, signal })
}

test("a skipped test is reported with its reason, and a test of another tier is not", () => {
  const result = summaryOf(`
    test("passes", () => {})
    test("lacks something", ({ skip }) => skip("needs Redis"))
    test("of another tier", { tags: ["long"] }, () => {})`)

  expect(result).toMatchObject({ passed: 1, failed: [], skipped: ["a.test.js: needs Redis"] })
})

test("the summary lists the ten slowest files, and ends with the totals", () => {
  const file = (n: number) => ({ path: `f${n}`, durationMs: 1_000 * n, errors: [], tests: [] })
  const files = Array.from({ length: 12 }, (_, n) => file(n))

  const text = summary([
    { passed: 3, failed: ["again"], skipped: ["f1: why", "f1: why"], files },
    { ...NOTHING, passed: 1, files: [file(6)] },
  ])

  expect(text.match(/(?<= s {2}f)\d+/g)?.join()).toBe("6,11,10,9,8,7,5,4,3,2")
  expect(text).toContain("2  f1: why")
  expect(text).toMatch(/\nagain\n\n4 passed, 1 failed, 2 skipped\n$/)
})

test.each([
  [
    "a failed test",
    `test("it's (bad)", () => { throw new Error("wrong") })`,
    String.raw`npx vitest run a.test.js -t 'it'\''s \(bad\)$' # wrong`,
  ],
  [
    "a file that fails to load",
    `throw new Error("no fixture")`,
    "npx vitest run a.test.js # no fixture",
  ],
  [
    "a failed hook",
    `describe("a", () => { beforeAll(() => { throw new Error("no build") }); test("b", () => {}) })`,
    "npx vitest run a.test.js # no build",
  ],
  [
    "an unhandled rejection",
    `test("passes", () => new Promise((done) => {
      Promise.reject(new Error("too late"))
      setImmediate(done)
    }))`,
    "npm test # Unhandled error: too late",
  ],
])("%s is listed with its command and error", (_, source, line) => {
  expect(summaryOf(source).failed).toEqual([line])
})

test.each([
  [THRESHOLD, { output: `Lines: 95%\n\u001B[31mERROR: ${THRESHOLD}\u001B[39m\n` }],
  ["Vitest exited with code 2", { code: 2 }],
  ["Vitest was killed by SIGKILL", { code: null, signal: "SIGKILL" }],
])("a run without a failed test is listed with its cause: %s", (cause, changes) => {
  const run = { ...RUN, code: 1, signal: null, ...changes }

  expect(counted(join(tmpdir(), "no-report"), run).failed).toEqual([`npm test # ${cause}`])
})
