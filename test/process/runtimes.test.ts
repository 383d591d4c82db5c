// @module-tag full

// Runs the packed package on the oldest Node that it allows, on the Node of editors, on Bun, and
// with only the algorithms of Electron. The runtimes come from the npm registry.

import { execFile, execFileSync, spawnSync } from "node:child_process"
import { globSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"

import { beforeAll, beforeEach, describe, expect, test, vi } from "vitest"

import { EMBEDDED_NODE, REQUIRED_NODE } from "../../src/io/machine/node-version.ts"
import { type Lab, lab } from "./cli/quorate.ts"
import { application } from "./packed.ts"
import { installed } from "./registry.ts"
import { letAnswer, HOLD_ANSWERS } from "./session/programs.ts"
import { removeFolder } from "../helpers/folders.ts"

const ROOT = join(import.meta.dirname, "../..")

const directory = mkdtempSync(join(tmpdir(), "quorate-runtimes-"))
const command = join(directory, "application/node_modules/quorate/dist/lib/entry.cjs")
beforeAll(() => {
  application(directory)
  return () => removeFolder(directory)
})

const RUNTIMES = [`node@${REQUIRED_NODE}.0.0`, "bun@1.5.0"]

/**
 * Installs a runtime as a package. @returns its executable, or null if the registry cannot be
 * reached.
 */
function executableOf(runtime: string): string | null {
  const home = mkdtempSync(join(directory, "runtime-"))
  if (!installed(home, runtime)) return null
  const [path] = globSync(join(home, "node_modules/{node,@oven/bun-*}/bin/{node,bun}"))
  return path ?? null
}

/**
 * Pairs two devices by code, hardens the cluster, and lets each device refresh. That uses every
 * primitive of the protocol.
 */
async function pairAndShare(one: Lab): Promise<void> {
  const phone = ["--profile", join(one.directory, "phone")]
  await one.loggedInWith("--listen", "127.0.0.1:0")
  await one.start("run").prints(/started/)
  const [code] = await one.start("invite", "--code").prints(/^\S+\n/)
  const joined = await one.runWithInput(code, "join", "-", "--listen", "127.0.0.1:0", ...phone)
  expect(joined).toMatchObject({ code: 0, stdout: expect.stringContaining("valid until") })
  await one.start("run", ...phone).prints(/started/)
  expect(await one.run("harden", "--yes")).toMatchObject({ code: 0 })

  for (const [refreshing, other] of [
    [[], phone],
    [phone, []],
  ] as const) {
    const { code: exitCode, stdout } = await one.run("token", "--force", ...refreshing)
    expect(exitCode).toBe(0)
    await expect.poll(async () => (await one.run("token", ...other)).stdout).toBe(stdout)
  }
}

test("with only Electron's algorithms, two devices pair and share a refresh", async () => {
  const one = await lab()
  one.command = [process.execPath, command]
  const preload = join(import.meta.dirname, "boringssl.cjs")
  one.environment = { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` }

  await pairAndShare(one)

  expect(one.server.counters()).toMatchObject({ tokensSentTwice: 0 })
})

test("the package opens no BroadcastChannel, which would keep a program alive under Deno", () => {
  const files = globSync(join(command, "../*.{js,cjs}"))
  const locks = files
    .map((file) => readFileSync(file, "utf8"))
    .filter((text) => text.includes("/mortice/"))

  expect(locks).not.toEqual([])
  expect(locks.some((text) => text.includes("new BroadcastChannel"))).toBe(false)
})

describe.each(RUNTIMES)("%s", (runtime) => {
  let executable: string | null = null
  beforeAll(() => void (executable = executableOf(runtime)))
  beforeEach(({ skip }) => skip(executable === null, "the npm registry is not reached"))

  async function loggedIn(options: typeof HOLD_ANSWERS = {}): Promise<Lab> {
    const one = await lab(options)
    one.command = [executable ?? "", command]
    await one.loggedInWith()
    return one
  }

  test("the package logs in, refreshes through a refresh worker, and prints nothing but the response", async () => {
    const one = await loggedIn()

    expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 2 } })
    const { value } = await one.json("status")
    expect(value).toMatchObject({ stage: "ready", generation: 2 })
    // The status mentions the refresh worker only if none can be started.
    expect(value).not.toHaveProperty("courier")
    expect(await one.run("token")).toMatchObject({ code: 0, stderr: "" })
  })

  test("the gateway starts", async () => {
    const one = await loggedIn()

    const gateway = one.start("gateway", "--listen", "127.0.0.1:0", "--json")

    const [url] = await gateway.prints(/http:\/\/127\.0\.0\.1:\d+/)
    expect((await fetch(`${url}/v1/token`)).status).toBe(401)
  })

  test("a program that opens a session prints no warning", () => {
    const program = `import("quorate").then(async ({ openSession }) => {
      const provider = { issuer: "http://127.0.0.1:9", clientId: "a" }
      await (await openSession({ profile: "login", key: "file", provider })).close()
    })`
    const cwd = mkdtempSync(join(directory, "application/own-"))

    expect(
      spawnSync(executable ?? "", ["--eval", program], { cwd, encoding: "utf8" }),
    ).toMatchObject({ status: 0, stdout: "", stderr: "" })
  })

  test("a command that is killed during its refresh leaves the new token to the next one", async () => {
    const one = await loggedIn(HOLD_ANSWERS)
    const refreshing = one.start("token", "--force")
    await vi.waitFor(() => expect(one.server.counters().inFlight).toBe(1))
    refreshing.process.kill("SIGKILL")
    await refreshing.ended

    letAnswer(one.server)

    await vi.waitFor(async () =>
      expect(await one.json("token")).toMatchObject({ code: 0, value: { generation: 2 } }),
    )
    expect(one.server.counters()).toMatchObject({ posts: 1, refreshes: 1, tokensSentTwice: 0 })
  })

  test.runIf(runtime.startsWith("bun"))("two devices pair and share a refresh", async () => {
    const one = await lab()
    one.command = [executable ?? "", command]

    await pairAndShare(one)

    expect(one.server.counters()).toMatchObject({ tokensSentTwice: 0 })
  })

  test.runIf(runtime === RUNTIMES[0])("every check of the demonstration passes", () => {
    const args = [join(ROOT, "cluster/demo.ts"), "--json"]
    const said = execFileSync(executable ?? "", args, { encoding: "utf8", stdio: "pipe" })

    expect(JSON.parse(said.trimEnd().split("\n").at(-1) ?? "")).toMatchObject({ ok: true })
  })
})

test("on the Node of an editor, sessions pair and share a refresh, but the command refuses", async ({
  skip,
}) => {
  const executable = executableOf(`node@${EMBEDDED_NODE}.0`)
  skip(executable === null, "the npm registry is not reached")
  const one = await lab()
  const provider = { issuer: one.server.issuer, clientId: one.server.clientId }
  const program = `
    import { text } from "node:stream/consumers"
    import { openSession } from "quorate"
    const own = { key: "file", cluster: { listen: ["127.0.0.1:0"] } }
    const desk = await openSession({ ...own, profile: "desk", provider: ${JSON.stringify(provider)} })
    await desk.login(JSON.parse(await text(process.stdin)))
    const { ticket } = await desk.invite()
    const laptop = await openSession({ ...own, profile: "laptop", ticket })
    const { accessToken } = await laptop.getToken()
    const renewed = await laptop.getToken({ rejected: accessToken })
    const shared = await desk.getToken({ rejected: accessToken })
    console.log(renewed.source, shared.accessToken === renewed.accessToken, laptop.status().courier)
    await laptop.close()
    await desk.close()`
  const cwd = mkdtempSync(join(directory, "application/own-"))
  writeFileSync(join(cwd, "main.mjs"), program)

  const running = promisify(execFile)(executable ?? "", ["main.mjs"], { cwd })
  running.child.stdin?.end(JSON.stringify(await one.server.mint()))

  expect(await running).toEqual({ stdout: "refresh true process\n", stderr: "" })
  expect(one.server.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
  expect(spawnSync(executable ?? "", [command, "token"]).status).toBe(2)
})

test.for(["node@24.10.0", "node@20"])(
  "%s is rejected with a clear message, by the command and by the library",
  (runtime, { skip }) => {
    const executable = executableOf(runtime)
    skip(executable === null, "the npm registry is not reached")
    const opens =
      'import("quorate/program").then((it) => it.runProgram()).then(() => import("quorate")).then((it) => it.openSession({ profile: "/none" })).catch(console.log)'
    const run = (...args: readonly string[]) =>
      spawnSync(executable ?? "", args, { cwd: join(directory, "application"), encoding: "utf8" })

    const asked = run(command, "token")
    const opened = run("--eval", opens)

    expect(asked).toMatchObject({ status: 2, stdout: "" })
    expect(asked.stderr).toMatch(
      /^quorate: quorate needs Node [\d.]+ or later, and this is [\d.]+\nhint: install a newer one from nodejs\.org, .*executable.*\n$/,
    )
    expect(opened.stdout).toMatch(
      /QuorateError: quorate needs Node [\d.]+ or later, and this is [\d.]+: install a newer one from nodejs\.org/,
    )
    expect(opened.stdout).toMatch(/code: 'USAGE'/)
    expect(opened.stdout).not.toMatch(/^ +at /m)
  },
)
