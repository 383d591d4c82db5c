// @module-tag full

// `refreshOnce` in the HTTP servers of Bun and Deno, and their signals. Both come from the npm
// registry.

import { spawn } from "node:child_process"
import { once } from "node:events"
import { globSync, mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"

import { beforeAll, describe, expect, onTestFinished, test } from "vitest"

import { watchedServer } from "../../packages/refresh-once/test/watched-server.ts"
import { builtModules } from "../../scripts/token-file.ts"
import { removeFolder } from "../helpers/folders.ts"
import { isPosix } from "../helpers/portable.ts"
import { installed } from "./registry.ts"

const root = mkdtempSync(join(tmpdir(), "quorate-servers-"))
let isInstalled = false
beforeAll(async () => {
  isInstalled = installed(root, "bun@1.5.0", "deno@2.9.10", "hono", "elysia")
  const files = { ...(await builtModules("index")), "package.json": '{ "type": "module" }' }
  for (const [name, code] of Object.entries(files)) writeFileSync(join(root, name), code)
  return () => removeFolder(root)
})

const START = `import process from "node:process"
  import { Hono } from "hono"
  import { refreshOnce } from "./index.js"
  const [url, client_id, refresh_token] = process.argv.slice(2)
  const body = new URLSearchParams({ grant_type: "refresh_token", client_id, refresh_token })
  let options = { sender: false }, once
  // The first call is made inside a handler, when the server is running already.
  const refresh = () => (once ??= refreshOnce(options))(url, { method: "POST", body }).then(({ status }) => String(status), ({ cause }) => cause.code)
  const handle = async () => new Response(await refresh())
  const app = new Hono().get("/", handle)
  const at = { port: 0, hostname: "127.0.0.1", onListen() {} }`
/** Refreshes, and sends the old token again two minutes later: in a redirect, and with a cookie. */
const VISITS = `const visit = async (query, headers) => (await fetch("http://127.0.0.1:" + port + query, { headers })).text()
  const seen = [await visit("/")], now = Date.now
  Date.now = () => now() + 120_000
  console.log(...seen, await visit("/"), await visit("/?code=a"), await visit("/?code=a", { cookie: "a=b" }))
  process.exit()`
const REFUSED = "REFRESH_ONCE_ON_SERVER"

describe.runIf(isPosix).each([
  {
    runtime: "Bun",
    pattern: "@oven/bun-*/bin/bun",
    words: [],
    imports: 'import { serve } from "bun"; import { Elysia } from "elysia"',
    servers: [
      "Bun.serve({ ...at, fetch: app.fetch })",
      'Bun.serve({ ...at, routes: { "/": { GET: handle } } })',
      "serve({ ...at, fetch: handle })",
      'new Elysia().get("/", handle).listen(at).server',
    ],
  },
  {
    runtime: "Deno",
    pattern: "@deno/*/deno",
    words: ["run", "-A"],
    imports: "",
    servers: ["Deno.serve(at, app.fetch).addr", "Deno.serve({ ...at, handler: handle }).addr"],
  },
])("$runtime", ({ imports, pattern, servers, words }) => {
  async function started(program: string, knobs = {}) {
    const { as, rotated } = await watchedServer(knobs)
    onTestFinished(() => as.close())
    const [executable = ""] = globSync(join(root, "node_modules", pattern))
    writeFileSync(join(root, "main.js"), `${imports}\n${START}\n${program}`)
    const args = ["main.js", as.tokenEndpoint, as.clientId, (await as.mint()).refresh_token]
    const env = { ...process.env, DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" }
    const run = () => spawn(executable, [...words, ...args], { cwd: root, env, stdio: "pipe" })
    return { as, rotated, run }
  }

  test.for(servers)("an old token gets nothing from %s", async (server, { skip }) => {
    skip(!isInstalled, "the npm registry is not reached")
    const { run } = await started(`const { port } = ${server}\n${VISITS}`)

    expect(await text(run().stdout)).toBe(`200 ${REFUSED} 200 ${REFUSED}\n`)
  })

  test("a program that names its folder is served as if it had no server", async ({ skip }) => {
    skip(!isInstalled, "the npm registry is not reached")
    const folder = `options.folder = ${JSON.stringify(join(root, crypto.randomUUID()))}`
    const { run } = await started(`${folder}\nconst { port } = ${servers[0]}\n${VISITS}`)

    expect(await text(run().stdout)).toBe("200 200 200 200\n")
  })

  test("the application's own handler keeps the decision", async ({ skip }) => {
    skip(!isInstalled, "the npm registry is not reached")
    const program = `process.once("SIGTERM", () => console.log("handled")); await refresh()`
    const { as, rotated, run } = await started(program, { delayAfterCommitMs: Infinity })
    const child = run()
    await rotated(1)

    child.kill("SIGTERM")
    await once(child.stdout, "data")
    as.knobs.delayAfterCommitMs = 0

    expect(await once(child, "exit")).toEqual([0, null])
  })

  test.for(["SIGINT", "SIGTERM"] as const)("%s loses no login", async (signal, { skip }) => {
    skip(!isInstalled, "the npm registry is not reached")
    const knobs = { delayAfterCommitMs: Infinity }
    const program = `const off = process.off
      process.off = (...args) => (console.log("noticed"), off.apply(process, args))
      console.log(await refresh())`
    const { as, rotated, run } = await started(program, knobs)
    const first = run()
    await rotated(1)

    first.kill(signal)
    // Deno passes a signal on from another thread, so the response could overtake it.
    await once(first.stdout, "data")
    as.knobs.delayAfterCommitMs = 0

    expect(await once(first, "exit")).toEqual([null, signal])
    expect(await text(run().stdout)).toMatch(/^200$/m)
    expect(as.counters().posts).toBe(1)
  })
})
