// @module-tag full

/**
 * The nemesis as `npm run nemesis` runs it: a short run that must find nothing, one that is
 * interrupted, and wrong options.
 */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { text } from "node:stream/consumers"
import { fileURLToPath } from "node:url"

import { expect, onTestFinished, test } from "vitest"

import { processesRunning } from "../../../cluster/processes.ts"
import { isThere } from "../../external/programs.ts"
import { filesLeft } from "./left.ts"
import { removeFolder } from "../../helpers/folders.ts"

const NEMESIS = fileURLToPath(new URL("../../../cluster/nemesis.ts", import.meta.url))
/** Of a run on the machine that built it: what a seed draws does not change, what it hits does. */
const SEED = 20_261_126

function nemesis(...args: readonly string[]): Run {
  return nemesisWith({}, ...args)
}

interface Run {
  readonly child: ReturnType<typeof spawn>
  readonly stdout: Promise<string>
  readonly stderr: Promise<string>
  readonly exit: Promise<unknown[]>
  readonly temporary: string
}

function nemesisWith(env: NodeJS.ProcessEnv, ...args: readonly string[]): Run {
  const temporary = mkdtempSync(join(tmpdir(), "nemesis-"))
  const child = spawn(process.execPath, [NEMESIS, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...env, TMPDIR: temporary, TEMP: temporary, TMP: temporary },
  })
  const exit = once(child, "close")
  onTestFinished(async () => {
    if (child.exitCode === null && child.signalCode === null) child.kill("SIGTERM")
    await exit
    await removeFolder(temporary)
  })
  return { child, stdout: text(child.stdout), stderr: text(child.stderr), exit, temporary }
}

/**
 * Processes of a run that are still there: all that it starts, directly or not, are given its
 * temporary directory.
 */
function leftIn(temporary: string): readonly number[] {
  const programs = ["/member.", "/server.", "/program.", "/committer."]
  return programs
    .flatMap((program) => processesRunning(program))
    .filter(({ shown }) => shown.includes(temporary))
    .map(({ pid }) => pid)
}

test("the nemesis finds no broken rule in a short run", async () => {
  const { exit, stderr, stdout, temporary } = nemesis("--minutes", "0.15", "--seed", String(SEED))

  const [[code], out, err] = await Promise.all([exit, stdout, stderr])

  // The seed and what was seen are in the output: it is what a failure shows.
  expect(out).toContain(`seed ${SEED}:`)
  expect(out).toContain("0 tokens spent twice, 0 logins revoked")
  expect(out).toContain("no violation")
  expect({ code, err }).toEqual({ code: 0, err: "" })
  // A refresh worker that had just begun ends by itself when it finds nobody.
  await expect.poll(() => leftIn(temporary)).toEqual([])
  expect(filesLeft(temporary)).toEqual([])
})

test("with the default policy, a dropped response is no violation", async () => {
  // The third round of this seed drops the response to a request that is at the server.
  const { exit, stderr, stdout } = nemesis(
    "--policy",
    "default",
    "--minutes",
    "0.01",
    "--seed",
    "153",
  )

  const [[code], out, err] = await Promise.all([exit, stdout, stderr])

  expect(out).toContain("the default policy")
  expect(out).toContain("no violation")
  expect(err).toBe("")
  expect([0, 3]).toContain(code)
})

test.for([
  ["redis", "redis-server"],
  ["postgres", "postgres"],
  ["etcd", "etcd"],
] as const)(
  "the nemesis finds no broken rule in a fleet on %s",
  async ([store, program], { skip }) => {
    skip(!isThere(program), `needs ${program}`)
    const args = ["--store", store, "--minutes", "1", "--seed", String(SEED)]
    const { exit, stderr, stdout, temporary } = nemesis(...args)

    const [[code], out, err] = await Promise.all([exit, stdout, stderr])

    expect(out).toContain("0 tokens spent twice, 0 logins revoked")
    expect(out).toContain("no violation")
    expect(err).toBe("")
    // 3: on a slow machine so few refreshes do not count.
    expect([0, 3]).toContain(code)
    await expect.poll(() => leftIn(temporary)).toEqual([])
    expect(filesLeft(temporary)).toEqual([])
  },
)

test.for([
  ["devices", []],
  ["a fleet", ["--store", "redis"]],
] as const)(
  "an interrupted nemesis of %s leaves nothing behind",
  async ([kind, args], { skip }) => {
    skip(kind === "a fleet" && !isThere("redis-server"), "needs redis-server")
    const { child, exit, temporary } = nemesis("--minutes", "5", "--seed", String(SEED), ...args)
    await new Promise<void>((resolve) => {
      child.stdout?.on("data", (chunk: Buffer) => {
        if (chunk.includes("round")) resolve()
      })
    })

    child.kill("SIGINT")

    expect(await exit).toEqual([130, null])
    // A refresh worker that had just begun ends by itself when it finds nobody.
    await expect.poll(() => leftIn(temporary)).toEqual([])
    expect(filesLeft(temporary)).toEqual([])
  },
)

test.runIf(isThere("redis-server"))(
  "a store that does not start again ends the nemesis",
  async () => {
    const programs = mkdtempSync(join(tmpdir(), "programs-"))
    onTestFinished(() => removeFolder(programs))
    const starts = join(programs, "starts")
    mkdirSync(starts)
    // Five starts make the store: three nodes, and the two that follow the first.
    const script = `#!/bin/sh
PATH=\${PATH#*:}
mktemp ${starts}/XXXXXX >/dev/null
test "$(ls ${starts} | wc -l)" -le 5 && exec redis-server "$@"
echo no memory is left >&2
exit 1
`
    writeFileSync(join(programs, "redis-server"), script, { mode: 0o755 })
    const env = { PATH: `${programs}${delimiter}${process.env["PATH"]}` }
    const args = ["--store", "redis", "--minutes", "5", "--seed", String(SEED)]
    const { exit, stderr, temporary } = nemesisWith(env, ...args)

    expect(await exit).toEqual([1, null])
    expect(await stderr).toContain("broken off: no memory is left")
    await expect.poll(() => leftIn(temporary)).toEqual([])
    expect(filesLeft(temporary)).toEqual([])
  },
)

test.each([
  [["--frobnicate"], "--frobnicate"],
  [["--minutes", "many"], "--minutes must be a number"],
])("the nemesis rejects the arguments %j with exit code 2 and its usage", async (args, problem) => {
  const { exit, stderr } = nemesis(...args)

  expect(await exit).toEqual([2, null])
  const lines = (await stderr).split("\n")
  expect(lines[0]).toContain(problem)
  expect(lines[1]).toMatch(/^usage: npm run nemesis/)
})
