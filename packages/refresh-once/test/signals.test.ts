// @module-tag long

// Ctrl-C and SIGTERM while the application's own process waits for the response to a refresh.

import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { text } from "node:stream/consumers"

import { describe, expect, onTestFinished, test, vi } from "vitest"

import { isPosix } from "../../../test/helpers/portable.ts"
import { machine } from "./machine.ts"

const LIBRARY = new URL("../src/index.ts", import.meta.url).href
const IN_FOLDER = "{ folder, sender: false }"
/** Prints each value that is no claim, and takes a while to write it. */
const IN_STORE = `{ store: { value: null, async get() { return this.value }, async compareAndSet(_, __, value) {
  if (!value.startsWith("!")) await new Promise((done) => setTimeout(done, 50)), console.log("stored")
  return (this.value = value), true } } }`
const AS_PID_1 = ["unshare", "--pid", "--fork", "--kill-child", "--map-root-user"] as const

/** Starts a program, and resolves when its refresh waits for the response. */
async function refreshing(options: string, more = "", through: readonly string[] = []) {
  const one = await machine({ delayAfterCommitMs: Infinity })
  const program = `import { refreshOnce } from ${JSON.stringify(LIBRARY)}
    const [folder, url, client_id, first] = process.argv.slice(1)
    const refresh = (refresh_token) => refreshOnce(${options})(url, {
      method: "POST", body: new URLSearchParams({ grant_type: "refresh_token", client_id, refresh_token }) })
    const terminate = async () => {
      process.kill(process.pid, "SIGTERM")
      while (process.listenerCount("SIGTERM") > 0) await new Promise(setImmediate)
    }
    process.stdin.on("data", (code) => eval(String(code)))
    ${more}
    await refresh(first)`
  const [command, ...args] = [...through, process.execPath, "--input-type=module", "-e", program]
  const { as, first, folder } = one
  const child = spawn(command, [...args, "--", folder, as.tokenEndpoint, as.clientId, first], {
    stdio: ["pipe", "pipe", "inherit"],
  })
  onTestFinished(() => void child.kill("SIGKILL"))
  const [output, exited] = [text(child.stdout), once(child, "exit")]
  await one.rotated(1)
  const respond = (): void => void (as.knobs.delayAfterCommitMs = 0)
  const ended = async () => [(await exited)[1] ?? child.exitCode, (await output).trim()]
  return { ...one, child, ended, respond }
}

describe.runIf(isPosix)("a signal during a refresh", () => {
  test.for(["SIGINT", "SIGTERM"] as const)("%s waits for the record", async (signal) => {
    const { as, child, ended, refresh, respond, start } = await refreshing(IN_FOLDER)

    child.kill(signal)
    respond()

    expect(await ended()).toEqual([signal, ""])
    expect(await refresh(await start())).toMatchObject({ status: 200 })
    expect(as.counters()).toMatchObject({ posts: 1 })
  })

  test("waits for the store", async () => {
    const { child, ended, respond } = await refreshing(IN_STORE)

    child.kill("SIGTERM")
    respond()

    expect(await ended()).toEqual(["SIGTERM", "stored"])
  })

  test("lets no further refresh leave, and waits for a silent server only so long", async () => {
    const { as, child, ended } = await refreshing(IN_FOLDER)

    child.stdin.write(`terminate().then(() => refresh("another"))`)

    expect(await ended()).toEqual(["SIGTERM", ""])
    expect(as.counters()).toMatchObject({ posts: 1 })
  })

  test("ends the process at once if it is the second", async () => {
    const { child, ended } = await refreshing(IN_FOLDER)

    child.stdin.write(`terminate().then(() => process.kill(process.pid, "SIGINT"))`)

    expect(await ended()).toEqual(["SIGINT", ""])
  })

  test.for(["before", "during"])(
    "is left to a handler that was added %s the refresh",
    async (when) => {
      const handler = `process.on("SIGTERM", () => { console.log(process.listenerCount("SIGTERM")); process.stdin.destroy() })`
      const { child, ended, respond } = await refreshing(
        IN_FOLDER,
        when === "before" ? handler : "",
      )

      child.stdin.write(`${when === "during" ? handler : ""}; process.kill(process.pid, "SIGTERM")`)
      await once(child.stdout, "readable")
      respond()

      expect(await ended()).toEqual([0, "1"])
    },
  )

  test("doesn't stop the later refreshes of PID 1, which ignores it", async ({ skip }) => {
    skip(spawnSync(AS_PID_1[0], [...AS_PID_1.slice(1), "true"]).status !== 0, "needs unshare")
    const { as, child, ended, respond } = await refreshing(IN_FOLDER, "", AS_PID_1)

    // The server holds the first response back until the signal has been raised again.
    child.stdin.end(
      `terminate().then(() => refresh("another")).then(({ status }) => console.log(process.pid, status))`,
    )
    await expect.poll(() => as.counters().posts, { timeout: 30_000 }).toBe(2)
    respond()

    expect(await ended()).toEqual([0, "1 400"])
  })
})

test("fake timers don't block a refresh, and no listener stays", async () => {
  const { refresh, start } = await machine()
  const send = await start({}, async () => Response.json({ access_token: "a", refresh_token: "b" }))
  const before = process.listeners("SIGTERM")
  vi.useFakeTimers()

  expect(await refresh(send)).toMatchObject({ status: 200 })

  expect(process.listeners("SIGTERM")).toEqual(before)
})
