/** Runs the demonstration as `npm start` does, once to its end and once with an interruption. */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { fileURLToPath } from "node:url"

import { expect, onTestFinished, test, vi } from "vitest"
import { filesLeft } from "./left.ts"
import { removeFolder } from "../../helpers/folders.ts"

const DEMO = fileURLToPath(new URL("../../../cluster/demo.ts", import.meta.url))

interface Report {
  readonly ok: boolean
  readonly claims: readonly {
    readonly name: string
    readonly ok: boolean
    readonly detail: string
  }[]
}

/**
 * Starts the demonstration with a temporary directory of its own, so that the test can see what is
 * left there.
 */
function demo(
  args: readonly string[],
  nodeOptions: readonly string[] = [],
): {
  readonly child: ReturnType<typeof spawn>
  readonly stdout: Promise<string>
  readonly stderr: Promise<string>
  readonly exit: Promise<unknown[]>
  readonly temporary: string
} {
  const temporary = mkdtempSync(join(tmpdir(), "demo-"))
  const child = spawn(process.execPath, [...nodeOptions, DEMO, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, TMPDIR: temporary, TEMP: temporary, TMP: temporary },
  })
  const exit = once(child, "close")
  onTestFinished(async () => {
    if (child.exitCode === null && child.signalCode === null) child.kill("SIGKILL")
    await exit
    await removeFolder(temporary)
  })
  return { child, stdout: text(child.stdout), stderr: text(child.stderr), exit, temporary }
}

test(
  "the demonstration passes all its checks, including the local fallback",
  { tags: "full" },
  async () => {
    const { stdout, stderr, exit, temporary } = demo(["--json"])

    const [[code], out, err] = await Promise.all([exit, stdout, stderr])

    const lines = out.trimEnd().split("\n")
    const report = JSON.parse(lines.at(-1) ?? "") as Report
    expect(report.claims.filter(({ ok }) => !ok)).toEqual([])
    expect(report.claims.length).toBeGreaterThanOrEqual(6)
    for (const claim of report.claims) {
      expect(claim).toEqual({ name: expect.any(String), ok: true, detail: expect.any(String) })
    }
    expect(report).toEqual({
      ok: true,
      claims: report.claims,
      members: 3,
      refreshes: expect.any(Number),
      posts: expect.any(Number),
      tokens_spent_twice: 0,
      families_revoked: 0,
      relogins: 0,
      duration_ms: expect.any(Number),
    })
    expect(code).toBe(0)
    expect(err).toContain(`All ${report.claims.length} checks passed in `)
    expect(err).toMatch(/✓ the other two hold an election: \w+ is the leader in term \d+/)
    expect(err).toMatch(/✓ quorum lost[^]*✓ local fallback[^]*✓ \w+ rejoins the shared login/)
    expect(filesLeft(temporary)).toEqual([])
  },
)

test("an interrupted demonstration leaves nothing behind", { tags: "full" }, async () => {
  const { child, exit, temporary, stdout } = demo([])
  const started = new Promise<readonly number[]>((resolve) => {
    let told = ""
    child.stdout?.on("data", (chunk: Buffer) => {
      told += chunk.toString()
      const pids = /running \((?<list>[^)]+)\)/.exec(told)?.groups?.["list"]?.match(/\d+/g)
      if (pids != null) resolve(pids.map(Number))
    })
  })
  const pids = await started

  child.kill("SIGINT")
  const [code, signal] = await exit

  expect([code, signal]).toEqual([130, null])
  expect(await stdout).toContain("interrupted")
  expect(pids).toHaveLength(3)
  for (const pid of pids) expect(() => process.kill(pid, 0)).toThrow("ESRCH")
  expect(filesLeft(temporary)).toEqual([])
})

/** Only the demonstration's own code sees Windows. Its members and its packages don't. */
const AS_WINDOWS = [
  "--import",
  `data:text/javascript,${encodeURIComponent(`
    import { ChildProcess } from "node:child_process"
    import { getCallSites } from "node:util"
    const { platform } = process
    Object.defineProperty(process, "platform", {
      get: () => (getCallSites(2)[1]?.scriptName.includes("/cluster/") ? "win32" : platform),
    })
    const { kill } = ChildProcess.prototype
    ChildProcess.prototype.kill = function (signal) {
      if (signal === "SIGSTOP" || signal === "SIGCONT") throw new Error("Unknown signal: " + signal)
      return kill.call(this, signal)
    }`)}`,
]

test("on Windows the demonstration says which scene it skips", { tags: "full" }, async () => {
  const { exit, stdout } = demo([], AS_WINDOWS)

  expect(await stdout).toMatch(/4\. Crash during[^]*Skipped: on Windows[^]*5\. Leader crash/)
  expect(await exit).toEqual([0, null])
})

test("on Windows the page refuses to freeze, and ends properly", { tags: "full" }, async () => {
  const { child, exit, stdout, temporary } = demo(["--web"], AS_WINDOWS)
  let told = ""
  child.stdout?.on("data", (chunk: Buffer) => (told += chunk.toString()))
  const url = await vi.waitFor(() => new URL(/http\S+/.exec(told)?.[0] ?? ""), { timeout: 180_000 })

  for (const what of ["freeze", "sleep"]) {
    const response = await fetch(`${url.origin}/dashboard/do`, {
      method: "POST",
      headers: { authorization: `Bearer ${url.hash.slice(1)}` },
      body: JSON.stringify({ do: what, who: "laptop" }),
    })
    expect(await response.text()).toContain("which Windows doesn't have")
  }
  // Ctrl-C arrives from the terminal, and again from npm.
  child.kill("SIGINT")
  setTimeout(() => child.kill("SIGINT"), 5)

  expect(await exit).toEqual([130, null])
  expect(await stdout).toContain("Skipped: Freeze and Suspend")
  expect(filesLeft(temporary)).toEqual([])
})
