// @module-tag full

// Tests what only the packed package does: it has a compile cache, bundled dependencies, and few
// files (see `scripts/bundle.ts`).

import { execFile, execFileSync } from "node:child_process"
import {
  chmodSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"

import { beforeAll, expect, test } from "vitest"

import { type Lab, lab } from "./cli/quorate.ts"
import { application } from "./packed.ts"
import { removeFolder } from "../helpers/folders.ts"
import * as profiles from "../session/profiles.ts"
import { ROOT } from "../../cluster/programs.ts"
import { bundled, lateName } from "../../scripts/bundle.ts"
import { withoutImpliedImports } from "../../scripts/few-chunks.ts"
import { joinCluster } from "../../src/index.ts"
import { profileAskNotes } from "../../src/session/profile/state/asked.ts"

const directory = mkdtempSync(join(tmpdir(), "quorate-build-changes-"))
const command = join(directory, "application/node_modules/quorate/dist/lib/entry.cjs")
beforeAll(() => {
  application(directory)
  return () => removeFolder(directory)
})

async function loggedIn(): Promise<Lab> {
  const one = await lab()
  one.command = [process.execPath, command]
  one.environment = { XDG_CACHE_HOME: join(one.directory, "cache"), NODE_COMPILE_CACHE: undefined }
  await one.loggedInWith()
  return one
}

const isLinux = process.platform === "linux"

function cachedFiles({ directory: folder }: Lab): string[] {
  return globSync(join(folder, "cache/quorate-code/*/*"))
}

test.runIf(isLinux)("compiled code is saved, reused, and replaced when it is damaged", async () => {
  const one = await loggedIn()
  const refresh = async () => (await one.json("token", "--force")).value["generation"]

  expect(await refresh()).toBe(2)
  const [cache = "", ...others] = cachedFiles(one)
  expect(others).toEqual([])
  const { ino, size } = statSync(cache)
  // Without the code of its functions, the cache would be smaller than the script.
  expect(size).toBeGreaterThan(statSync(join(command, `../${lateName("fast-path")}.cjs`)).size)
  expect(await refresh()).toBe(3)
  expect(statSync(cache).ino).toBe(ino)

  const damaged = readFileSync(cache).fill(0, 100, 10_000)
  writeFileSync(cache, damaged)
  expect(await refresh()).toBe(4)
  expect(readFileSync(cache).equals(damaged)).toBe(false)
})

test.runIf(isLinux)("a folder that others can write isn't used for compiled code", async () => {
  const one = await loggedIn()
  const folder = join(one.directory, "cache/quorate-code")
  mkdirSync(folder, { recursive: true })
  chmodSync(folder, 0o777)

  expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 2 } })
  expect(cachedFiles(one)).toEqual([])
})

/** Prints the name of each file that the process loads. */
const LIST_FILES = `require("node:module").registerHooks({
  load(url, context, next) {
    if (url.startsWith("file:")) console.error("loads", require("node:path").basename(url))
    return next(url, context)
  },
})`

async function filesLoadedBy(one: Lab, ...args: readonly string[]): Promise<string[]> {
  one.command = [process.execPath, "--require", one.file("list.cjs", LIST_FILES), command]
  const { code, stderr } = await one.run(...args)
  expect(code).toBe(0)
  return [...stderr.matchAll(/^loads (.+)$/gm)].map(([, name = ""]) =>
    name.replace(/@[\d.]+(?=\.)/, ""),
  )
}

test("a refresh and an ask in a hardened cluster with a storage witness run from one script", async () => {
  const one = await loggedIn()
  const witnessStorage = join(one.directory, "witness.git")
  execFileSync("git", ["init", "--quiet", "--bare", witnessStorage])
  const cluster = { listen: ["127.0.0.1:0"], witnessStorage }
  const session = await profiles.open({ profile: one.profile, cluster })
  const invitation = await session.invite()
  const { ticket } = invitation
  await profiles.open({ profile: profiles.directory(), ticket, cluster })
  await invitation.completed()
  expect(session.status().hardened).toBe(true)
  await session.close()

  const files = ["entry.cjs", "start.cjs", "fast-path.cjs"]
  expect(await filesLoadedBy(one, "token", "--force")).toEqual(files)
  profileAskNotes(one.profile).save("done", { uptimeMs: 0, wallMs: 0 })
  expect(await filesLoadedBy(one, "token")).toEqual(files)
})

test.for(["status", "devices"])("`%s` at rest runs from the small script", async (name) => {
  const one = await loggedIn()

  expect(await filesLoadedBy(one, name)).toEqual(["entry.cjs", "start.cjs", "fast-status.cjs"])
})

test("the bundled oauth4webapi reads metadata, tokens and errors", async () => {
  const one = await loggedIn()
  one.server.knobs.turnAway = { status: 429, remaining: 1, retryAfter: "1" }

  expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 2 } })
  expect(one.server.knobs.turnAway?.remaining ?? 0).toBe(0)

  one.server.knobs.turnAway = {
    status: 400,
    remaining: 1,
    retryAfter: null,
    error: "invalid_grant",
  }
  expect((await one.json("token", "--force")).value).toMatchObject({
    error: { code: "LOGIN_REQUIRED" },
  })
})

test("the build neither edits a dependency, nor gives it a module of quorate", async () => {
  const entries = { main: "packages/cli/src/main.ts" }
  const { made } = await bundled({ directory, entries, external: [] })
  const isDependency = (path: string): boolean => path.includes("node_modules/")
  const inputs = made
    .flatMap((one) => Object.entries(one.inputs))
    .filter(([path]) => isDependency(path))
  const edited = inputs.filter(([path, { bytes }]) => bytes !== statSync(join(ROOT, path)).size)
  const substitutes = inputs
    .flatMap(([, { imports }]) => imports)
    .filter(
      ({ external, path }) => !external && !isDependency(path) && !path.startsWith("builtin:"),
    )

  expect(inputs.some(([path]) => path.includes("oauth4webapi"))).toBe(true)
  expect(edited.map(([path]) => path)).toEqual([])
  expect(substitutes).toEqual([])
})

/** Prints each file that it loads, with the number of the event loop's iteration. */
const STARTING = `
  import { registerHooks } from "node:module"
  const files = []
  let [iteration, hasToken] = [0, false]
  const count = () => ((iteration += 1), setImmediate(count).unref())
  count()
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context)
      const text = String(loaded.source)
      const has = (words) => text.includes(words)
      const isSlow = has("generateKeyPairFromSeed(")
      if (url.startsWith("file:"))
        files.push({ iteration, hasToken, isSlow, bytes: text.length, isLibp2p: has("node_modules/@libp2p/") })
      return loaded
    },
  })
  const { openSession } = await import("quorate")
  const session = await openSession({ profile: process.argv[1], ticket: process.argv[2], key: "file", waitForMember: true })
  await session.getToken()
  hasToken = true
  await session.close()
  console.log(JSON.stringify(files))
`

test("a paired application gets its stored token before libp2p loads, and loads in small steps", async () => {
  const listen = ["127.0.0.1:0"]
  const { session } = await profiles.loggedIn(await profiles.server(), { cluster: { listen } })
  const [profile, { ticket }] = [profiles.directory(), await session.invite()]
  await joinCluster({ profile, ticket, listen, key: "file" })
  const joined = await profiles.open({ profile })
  await joined.getToken()
  await joined.close()

  for (const given of ["", ticket]) {
    const args = ["--input-type=module", "--eval", STARTING, profile, given]
    const cwd = join(directory, "application")
    const files: {
      iteration: number
      bytes: number
      hasToken: boolean
      isLibp2p: boolean
      isSlow: boolean
    }[] = JSON.parse((await promisify(execFile)(process.execPath, args, { cwd })).stdout)

    const beforeToken = files.filter(({ hasToken }) => !hasToken)
    expect(beforeToken.filter(({ isLibp2p }) => isLibp2p)).toEqual([])
    expect(files.some(({ isLibp2p }) => isLibp2p)).toBe(true)
    expect(beforeToken.length).toBeLessThan(130)
    expect(files.filter(({ isSlow }) => isSlow)).toEqual([])
    const bytes = files.map(({ iteration }) =>
      files.reduce((sum, file) => sum + (file.iteration === iteration ? file.bytes : 0), 0),
    )
    expect(Math.max(...bytes)).toBeLessThan(800_000)
  }
})

test("an entry doesn't import a chunk again that its other chunks import", () => {
  const named = (file: string): string => `import {\n  name\n} from "./${file}";\n`
  const files = [
    { path: "lib/entry.js", contents: `${named("a.js")}import "./b.js";\nimport "./c.js";\n` },
    { path: "lib/a.js", contents: named("b.js") },
  ]

  expect(withoutImpliedImports(files)[0]?.contents).toBe(`${named("a.js")}import "./c.js";\n`)
})

/** Prints the files and Node's modules that a short command loads. */
const SHORT_COMMAND = `
  import { registerHooks } from "node:module"
  const files = []
  registerHooks({ load: (url, context, next) => (files.push(url), next(url, context)) })
  const { openSession } = await import("quorate")
  const session = await openSession({ profile: process.argv[1] })
  await session.ensureLogin()
  await session.getToken()
  await session.close()
  console.log(JSON.stringify({ files, builtins: process.moduleLoadList }))
`

async function outputOf(program: string, ...given: readonly string[]): Promise<unknown> {
  const args = ["--input-type=module", "--eval", program, ...given]
  const cwd = join(directory, "application")
  return JSON.parse((await promisify(execFile)(process.execPath, args, { cwd })).stdout)
}

test("a short command loads few files, and nothing for a member or a connection", async () => {
  const { profile, session } = await profiles.loggedIn(await profiles.server())
  await session.close()

  const { builtins, files } = (await outputOf(SHORT_COMMAND, profile)) as Record<string, string[]>

  expect(files?.length).toBeLessThan(25)
  expect(files?.filter((url) => /member-|wire-options/.test(url))).toEqual([])
  expect(builtins?.filter((name) => / (?:child_process|worker_threads|zlib)$/.test(name))).toEqual(
    [],
  )
})

test("an entry that is built apart throws the library's own errors", async () => {
  const program = `
    import { openSession, QuorateError } from "quorate"
    const provider = { issuer: "http://127.0.0.1:9", clientId: "app" }
    const options = { profile: process.argv[1], provider, key: "helper:" + process.argv[1] + "/none" }
    console.log(await openSession(options).catch((error) => error instanceof QuorateError))`

  expect(await outputOf(program, profiles.directory())).toBe(true)
})
