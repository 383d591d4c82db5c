// @module-tag full
// Electron applications whose executable can't run other files. None of them may open a second
// window, whoever starts them.

import { once } from "node:events"
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { expect, test, vi } from "vitest"

import { programOf } from "../../../cluster/programs.ts"
import { randomBetween, seededRandom } from "../../../src/core/base/random.ts"
import { readCachedToken } from "../../../src/session/profile/state/cached-token.ts"
import {
  application,
  letAnswer,
  type Program,
  type ServerAndProfile,
  startServer,
  HOLD_ANSWERS,
} from "../session/programs.ts"
import { type Packaged, packaged } from "./electron.ts"

/** An application that calls `runProgram`. */
const desktop = (at: ServerAndProfile): Packaged =>
  packaged(dirname(at.profile), programOf("test/programs/desktop.ts"))

async function loggedIn(at: ServerAndProfile, { executable }: Packaged): Promise<Program> {
  const started = application([executable])
  await started.open(at.profile, at.provider)
  await started.login(at.server)
  return started
}

async function refreshes(one: Program, { server }: ServerAndProfile): Promise<void> {
  void one.token({ mode: "force" }).catch(() => {})
  await vi.waitFor(() => expect(server.counters().inFlight).toBe(1))
}

/**
 * Kills the application during each of its requests, before or after the server has issued the next
 * token.
 */
async function killed(times: number): Promise<object> {
  const random = seededRandom(times)
  const at = await startServer()
  const { knobs } = at.server
  const app = desktop(at)
  const started = [await loggedIn(at, app)]
  for (let kill = 1; kill <= times; kill += 1) {
    const delay = kill % 2 === 0 ? "delayBeforeCommitMs" : "delayAfterCommitMs"
    knobs[delay] = Infinity
    await refreshes(started[0]!, at)
    await sleep(randomBetween(random, 0, 50))
    await started[0]!.kill()

    // The response comes before the next start, during it, or after it.
    if (kill % 3 === 0) knobs[delay] = 0
    started.unshift(application([app.executable]))
    if (kill % 3 === 1) knobs[delay] = 0
    await started[0]!.open(at.profile)
    knobs[delay] = 0
    await vi.waitFor(async () => expect((await started[0]!.token()).generation).toBe(kill + 1))
  }
  const expected = started.map((one) => `${one.process.pid} `)
  return {
    ...at.server.counters(),
    windowsTooMany: app.windows().filter((one) => !expected.includes(one)),
  }
}

const survived = (times: number): object => ({
  posts: times,
  refreshes: times,
  tokensSentTwice: 0,
  familiesRevoked: 0,
  windowsTooMany: [],
})

test(
  "an Electron application that is killed during a refresh has the new token when it starts again, and opens one window",
  { tags: "long" },
  async () => {
    expect(await killed(2)).toMatchObject(survived(2))
  },
)

test(
  "an Electron application keeps its login when it is killed during 100 refreshes",
  { tags: "long" },
  async () => {
    expect(await killed(100)).toMatchObject(survived(100))
  },
)

test(
  "if an Electron application quits during a refresh, the response is committed without opening a window",
  { tags: "long" },
  async () => {
    const at = await startServer(HOLD_ANSWERS)
    const app = desktop(at)
    const started = await loggedIn(at, app)
    await refreshes(started, at)

    await started.close()
    await started.kill()
    letAnswer(at.server)

    await vi.waitFor(async () => expect((await readCachedToken(at.profile))?.generation).toBe(2))
    expect(at.server.counters()).toMatchObject({ posts: 1, refreshes: 1 })
    expect(app.windows()).toEqual([`${started.process.pid} `])
  },
)

test(
  "an Electron application can be its own refresh worker during development, wherever it was started",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const app = packaged(dirname(at.profile), "")
    const main = relative(process.cwd(), programOf("test/programs/desktop.ts"))
    const started = application([app.executable, main])
    await started.open(at.profile, at.provider)
    await started.login(at.server)

    expect((await started.token({ mode: "force" })).generation).toBe(2)

    expect(await started.status()).toMatchObject({ courier: "process" })
    expect(app.windows()).toEqual([`${started.process.pid} ${main}`])
  },
)

test("an application whose executable was removed by an update sends its own requests", async () => {
  const at = await startServer()
  const app = desktop(at)
  const started = await loggedIn(at, app)
  rmSync(app.executable)

  expect((await started.token({ mode: "force" })).generation).toBe(2)

  expect(await started.status()).toMatchObject({ courier: "inline" })
  expect(at.server.counters()).toMatchObject({ posts: 1, refreshes: 1 })
})

test("a hardened Electron application without runProgram sends its own requests, keeps its key in a file, and opens one window", async () => {
  const at = await startServer()
  const app = packaged(dirname(at.profile), programOf("test/programs/embedder.ts"))
  // Makes it look as if there were a keychain.
  const bus = `unix:path=${join(dirname(at.profile), "bus")}`
  const started = application([app.executable], { DBUS_SESSION_BUS_ADDRESS: bus })
  const before = join(dirname(at.profile), "before")
  mkdirSync(before, { mode: 0o700 })
  writeFileSync(join(before, "keychain"), `${"0".repeat(32)}\nkeychain\n`, { mode: 0o600 })

  // The key was made before the application was hardened.
  await expect(started.openWithItsKey(before, at.provider)).rejects.toThrow("runAsNode is off")
  await started.openWithItsKey(at.profile, at.provider)
  await expect.poll(() => started.status()).toMatchObject({ courier: "inline" })
  await started.login(at.server)
  expect((await started.token({ mode: "force" })).generation).toBe(2)

  expect(await started.status()).toMatchObject({ courier: "inline" })
  expect(existsSync(join(at.profile, "key"))).toBe(true)
  expect(app.windows()).toEqual([`${started.process.pid} `])
})

test("an Electron application opens normally with a link that names the refresh worker, and ends without a window if no process waits for the refresh worker", async () => {
  const app = desktop(await startServer())
  const argument = "--quorate-program=courier"
  const link = `example://open?${argument}`
  const opened = application([app.executable, link])
  const alone = application([app.executable, argument])

  await once(alone.process, "exit")
  await vi.waitFor(() => expect(app.windows()).toEqual([`${opened.process.pid} ${link}`]))
})
