/**
 * Runs the tests, and decides which of them run at the same time. `npm test` runs the static
 * checks, the tests of the library, and a smoke test of each package. `npm run test:full`
 * (`--full`) runs everything. The output ends with a command that repeats each failed test, and the
 * totals.
 */

import { type ChildProcess, spawn } from "node:child_process"
import { existsSync, globSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { unableHere } from "../test/external/programs.ts"
import { installOthers } from "../test/process/registry.ts"
import { type Counted, counted, reporterArgs } from "./test-report.ts"

const ROOT = join(import.meta.dirname, "..")
const VITEST = join(ROOT, "node_modules/vitest/vitest.mjs")
/** How many lines Vitest prints after its tests, including those about the coverage. */
const LINES_OF_SUCCESS = 14
/** How long everything may take to stop after Ctrl-C, in ms. */
const STOPPING_MS = 5_000
/** The exit code of a program that Ctrl-C has ended. */
const STOPPED = 130

interface Part {
  readonly title: string
  readonly ended: Promise<Counted>
  /** The output of a part whose output was not shown at once. */
  readonly printed: () => string
}

const children: ChildProcess[] = []

function printedBy(child: ChildProcess): () => string {
  children.push(child)
  let printed = ""
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding("utf8").on("data", (text: string) => (printed += text))
  }
  return () => printed
}

async function codeOf(child: ChildProcess): Promise<number | null> {
  return new Promise((resolve) => child.once("close", resolve))
}

/** Runs Vitest with these arguments. If `isShown`, its output is shown at once. */
function tests(title: string, isShown: boolean, ...args: readonly string[]): Part {
  const report = join(reports, title.replaceAll(" ", "-"))
  const stdio = isShown ? "inherit" : "pipe"
  const child = spawn(process.execPath, [VITEST, "run", ...reporterArgs(report), ...args], {
    cwd: ROOT,
    stdio: ["ignore", stdio, stdio],
  })
  const printed = printedBy(child)
  const ended = codeOf(child).then((code) =>
    counted(report, { args, code, signal: child.signalCode, output: printed() }, ROOT),
  )
  return { title, ended, printed }
}

function staticChecks(): Part {
  const child = spawn("npm", ["run", "--silent", "check"], {
    cwd: ROOT,
    shell: process.platform === "win32",
    stdio: ["ignore", "pipe", "pipe"],
  })
  const ended = codeOf(child).then((code) =>
    code === 0 ? { passed: 1, failed: [] } : { passed: 0, failed: ["npm run check"] },
  )
  return { title: "The static checks", ended, printed: printedBy(child) }
}

/**
 * What `npm test` runs of the library: consensus, the refresh, the network and the fallback.
 */
const LIBRARY = [
  "test/core/",
  "test/member/",
  ...["crypto", "files", "http", "storage", "wire"].map((folder) => `test/io/${folder}/`),
  "test/io/network/transport.test.ts",
  "test/session/session.test.ts",
  "test/session/standby/single-grant.test.ts",
  ...["first-seeds", "standby", "standby-button"].map((name) => `test/simulations/${name}.test.ts`),
  "test/architecture.test.ts",
  "test/import-graph.test.ts",
]
/** These files in the folders above simulate many clusters, and would double the time. */
const SLOW = [
  "test/core/raft/fuzz.test.ts",
  "test/member/membership/lost-memory.test.ts",
  "test/member/message-count.test.ts",
  "test/member/time/wrong-clocks.test.ts",
]
/**
 * A cluster of three real processes, which also tries the CLI, and one file of each other package.
 */
const SMOKE = [
  "test/process/third-device.test.ts",
  "packages/adapters/test/http.test.ts",
  "packages/browser/test/state.test.ts",
  "packages/gateway/test/client.test.ts",
  "packages/mcp/test/tool-headers.test.ts",
  "packages/metrics/test/prometheus.test.ts",
  "packages/refresh-once/test/refresh-once.test.ts",
  "packages/server-plugin/test/plugin.test.ts",
]

/** Lists the tests in these files and folders. Vitest's `--exclude` doesn't apply to projects. */
function testFiles(paths: readonly string[], exclude: readonly string[]): readonly string[] {
  const patterns = paths.map((path) => (path.endsWith("/") ? `${path}**/*.test.ts` : path))
  return globSync(patterns, { cwd: ROOT, exclude })
}

function quick(): readonly Part[] {
  const projects = ["core", "unit", "search", "alone", "process"].flatMap(project)
  const missing = [...LIBRARY, ...SLOW, ...SMOKE].filter((path) => !existsSync(join(ROOT, path)))
  if (missing.length > 0) throw new Error(`These tests no longer exist: ${missing.join(", ")}`)
  return [
    staticChecks(),
    tests(
      "The library",
      false,
      ...projects,
      ...SHORT,
      "--maxWorkers=2",
      ...testFiles(LIBRARY, SLOW),
    ),
    tests("The smoke tests", true, ...projects, ...SHORT, "--maxWorkers=2", ...SMOKE),
  ]
}

const short = (): readonly Part[] => [
  // Measuring the coverage makes tests a third slower. So it is done only for the core, which must
  // reach a certain coverage by its own tests.
  tests("The core and its coverage", false, "--project", "core", "--coverage", ...SHORT),
  staticChecks(),
  // The tests with real processes spend a third of their time waiting, so there are more workers
  // than processors.
  tests("All other tests", true, ...OTHERS, ...SHORT, "--maxWorkers=4"),
]

const SHORT = ["--tags-filter", "!long"]
const NOT_THOROUGH = ["--tags-filter", "!thorough"]
const project = (name: string): readonly string[] => ["--project", name]
const OTHERS = ["unit", "process", "search", "alone"].flatMap(project)

function long(): readonly Part[] {
  const unable = unableHere()
  for (const { packages, tests: files } of unable) {
    notRun.push(`${files} needs these Debian packages: ${packages.join(" ")}`)
  }
  if (notRun.length > 0 && process.env["QUORATE_DESKTOP"] === "required") {
    throw new Error(notRun.join("\n"))
  }
  const isReached = installOthers()
  if (!isReached) notRun.push("test/process/others needs the npm registry")
  const excluded = unable.map(({ tests: files }) => files)
  const tagged = ["--tags-filter", "long"]
  const projects = ["unit", "alone", "process", ...(isReached ? ["others"] : [])].flatMap(project)
  return [
    tests("The long searches", false, "--project", "search", ...tagged),
    tests(
      "The tests with external programs",
      false,
      "--project",
      "external",
      ...NOT_THOROUGH,
      "--maxWorkers=1",
      ...testFiles(["test/external/"], excluded),
    ),
    tests("The long tests", true, ...projects, ...tagged),
  ]
}

const notRun: string[] = []
const reports = mkdtempSync(join(tmpdir(), "quorate-test-"))
process.once("exit", () => rmSync(reports, { recursive: true }))
process.once("SIGINT", () => {
  // The terminal has sent the signal to all programs, and most end at once. Vitest says how far it
  // has come. A checker that goes on would keep this process waiting for its output.
  process.exitCode = STOPPED
  setTimeout(() => {
    for (const child of children) child.kill("SIGKILL")
    process.exit()
  }, STOPPING_MS)
})
const all: Counted[] = []
for (const stage of process.argv.includes("--full") ? [short, long] : [quick]) {
  for (const { ended, printed, title } of stage()) {
    const one = await ended
    if (process.exitCode === STOPPED) continue
    all.push(one)
    // A part without failures is reported briefly, so that the end of a long log shows what has
    // failed.
    const said = one.failed.length > 0 ? printed() : lastLinesOf(printed())
    if (said !== "") process.stdout.write(`\n${title}:\n${said}`)
  }
  if (process.exitCode === STOPPED) process.exit()
}

const failed = all.flatMap((one) => one.failed)
if (notRun.length > 0) process.stdout.write(`\nNot run here:\n${notRun.join("\n")}\n`)
if (failed.length > 0) {
  process.stdout.write(`\nFailed; each line repeats one of them alone:\n${failed.join("\n")}\n`)
}
const passed = all.reduce((sum, one) => sum + one.passed, 0)
process.stdout.write(`\n${passed} passed, ${failed.length} failed\n`)
process.exitCode = failed.length > 0 ? 1 : 0

function lastLinesOf(text: string): string {
  return text.split("\n").slice(-LINES_OF_SUCCESS).join("\n")
}
