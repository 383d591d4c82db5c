/**
 * Runs a tier of the tests (`test-tiers.ts`): the quick one, `--gate` or `--full`. The output ends
 * with the slowest files, the skipped tests, a command that repeats each failed test, and the
 * totals.
 */

import { spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { globSync, mkdtempSync, rmSync } from "node:fs"
import { constants, setPriority, tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"

import { toolArguments } from "../cluster/tool-arguments.ts"
import { unableHere } from "../test/external/programs.ts"
import { installOthers } from "../test/process/registry.ts"
import { type Counted, counted, NOTHING, reporterArgs, type Run, summary } from "./test-report.ts"
import { expressionOf, type TagFilter, testFiles, type Tier } from "./test-tiers.ts"

const ROOT = join(import.meta.dirname, "..")
const VITEST = join(ROOT, "node_modules/vitest/vitest.mjs")
const SIMULATE = join(ROOT, "cluster/simulate.ts")
/** The exit code of a program that Ctrl-C has ended. */
const STOPPED = 130
/**
 * The arguments of `npm run simulate` for the full tier. The seeds begin at 1, and the results don't
 * depend on the machine's load. `search.ts` has the fresh seeds, and `simulation.test.ts` the mixed
 * ones.
 */
const SIMULATIONS = [
  "--seeds 200",
  "--seeds 50 --storage",
  "--seeds 50 --votes",
  "--sequences 3",
  "--days 3",
  "--pairs 1",
]

const QUICK: TagFilter = { noneOf: ["long", "full", "thorough"] }
const GATE: TagFilter = { noneOf: ["full", "thorough"] }
const FULL: TagFilter = { noneOf: ["thorough"] }

const USAGE = `usage: npm test -- [--gate | --full] [WORD]...

Runs the quick tier of the tests. With words, runs only the files whose path contains one of them.

  --gate  run the tier of .ci/run
  --full  run all tiers, as npm run test:full does`

const { positionals: words, values: flags } = toolArguments(USAGE, {
  allowPositionals: true,
  options: { gate: { type: "boolean" }, full: { type: "boolean" } },
})
const isWhole = words.length === 0
const results: Counted[] = []

function filesOf(...tiers: readonly Tier[]): readonly string[] {
  return [...testFiles(ROOT)]
    .filter(([, tier]) => tiers.includes(tier))
    .map(([path]) => path)
    .filter((path) => isWhole || words.some((word) => path.includes(word)))
}

/** Runs a program until it ends. If `isRead`, its error output is returned as well as shown. */
async function run(
  [program = "", ...args]: readonly string[],
  isRead = false,
): Promise<Pick<Run, "code" | "signal" | "output">> {
  const child = spawn(program, args, {
    cwd: ROOT,
    // On Windows npm is a script, which only a shell can start.
    shell: program === "npm" && process.platform === "win32",
    stdio: ["ignore", "inherit", isRead ? "pipe" : "inherit"],
  })
  let output = ""
  child.stderr?.setEncoding("utf8").on("data", (chunk: string) => {
    output += chunk
    process.stderr.write(chunk)
  })
  await new Promise((resolve) => child.once("close", resolve))
  if (process.exitCode === STOPPED) process.exit()
  return { code: child.exitCode, signal: child.signalCode, output }
}

/** Runs an npm script, which counts as one test. */
async function script(command: string): Promise<void> {
  process.stdout.write(`\n${command}\n`)
  const { code } = await run(command.split(" "))
  countScript(command, code)
}

function countScript(command: string, code: number | null): void {
  results.push(code === 0 ? { ...NOTHING, passed: 1 } : { ...NOTHING, failed: [command] })
}

/** Runs the simulator in the time that the tests leave idle, and prints its output at the end. */
async function simulateInBackground(search: string): Promise<void> {
  const command = `npm run simulate -- ${search}`
  const child = spawn(process.execPath, [SIMULATE, ...search.split(" ")], {
    cwd: ROOT,
    stdio: ["ignore", "pipe", "inherit"],
  })
  if (child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW)
  process.once("exit", () => child.kill())
  const [output] = await Promise.all([text(child.stdout), once(child, "close")])
  process.stdout.write(`\n${command}\n${output}`)
  countScript(command, child.exitCode)
}

async function tests(
  files: readonly string[],
  filter: TagFilter,
  ...options: readonly string[]
): Promise<void> {
  // Without files, Vitest would run all.
  if (files.length === 0) return
  const report = join(reports, randomUUID())
  const args = [
    ...reporterArgs(report),
    "--tags-filter",
    expressionOf(filter),
    ...options,
    ...files,
  ]
  const ended = await run(
    [process.execPath, VITEST, "run", ...args],
    options.includes("--coverage"),
  )
  const command = ["npm test --", ...process.argv.slice(2)].join(" ")
  results.push(counted(report, { ...ended, command, filter }))
}

/** Reports each of these files as one skipped test. @returns the other files. */
function without(files: readonly string[], pattern: string, reason: string): readonly string[] {
  const unable = globSync(pattern, { cwd: ROOT }).map((path) => path.replaceAll("\\", "/"))
  const skipped = files.filter((path) => unable.includes(path)).map((path) => `${path}: ${reason}`)
  const isRequired = process.env["QUORATE_DESKTOP"] === "required"
  results.push(isRequired ? { ...NOTHING, failed: skipped } : { ...NOTHING, skipped })
  return files.filter((path) => !unable.includes(path))
}

/** Runs the checks, and the tests of these files, which include those of the quick tier. */
async function checksAndTests(files: readonly string[], filter: TagFilter): Promise<void> {
  // The core must reach its coverage by its own tests, so they run apart from the others.
  const core = filesOf("quick").filter((path) => path.startsWith("test/core/"))
  // The core's tests never wait, and the checks use what Vitest's start and report leave idle.
  await Promise.all([
    isWhole && script("npm run check"),
    tests(core, filter, ...(isWhole ? ["--coverage"] : [])),
  ])
  await tests(
    files.filter((path) => !core.includes(path)),
    filter,
  )
}

async function full(): Promise<void> {
  await Promise.all([isWhole && simulations(), fullTests()])
  if (process.exitCode === STOPPED) process.exit()
}

async function simulations(): Promise<void> {
  for (const search of SIMULATIONS)
    if (process.exitCode !== STOPPED) await simulateInBackground(search)
}

async function fullTests(): Promise<void> {
  let files = filesOf("quick", "gate", "full")
  for (const { packages, tests: pattern } of unableHere()) {
    files = without(files, pattern, `needs these Debian packages: ${packages.join(" ")}`)
  }
  if (files.some((path) => path.startsWith("test/process/others/")) && !installOthers()) {
    files = without(files, "test/process/others/*.test.ts", "needs the npm registry")
  }
  const external = files.filter((path) => path.startsWith("test/external/"))
  await checksAndTests(
    files.filter((path) => !external.includes(path)),
    FULL,
  )
  // A browser, a store with three nodes or an editor fills the machine by itself.
  await tests(external, FULL, "--maxWorkers=1")
}

const reports = mkdtempSync(join(tmpdir(), "quorate-test-"))
process.once("exit", () => rmSync(reports, { recursive: true }))
// The terminal sends the signal to all programs. This one waits until the running part has ended.
process.once("SIGINT", () => (process.exitCode = STOPPED))

if (flags.full === true) await full()
else if (flags.gate === true) await checksAndTests(filesOf("quick", "gate"), GATE)
else await checksAndTests(filesOf("quick"), QUICK)

if (results.every(({ failed, files, skipped }) => [failed, files, skipped].flat().length === 0)) {
  process.stderr.write(`No test file of this tier has ${words.join(" or ")} in its path.\n`)
  process.exit(2)
}
process.stdout.write(summary(results))
process.exitCode = results.some(({ failed }) => failed.length > 0) ? 1 : 0
