// @module-tag full

// Applications install the package from a tarball, with each package manager, and from a git URL.
// Then they log in and refresh.

import { execFileSync } from "node:child_process"
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { beforeAll, beforeEach, describe, expect, test } from "vitest"

import { packed } from "./packed.ts"
import { installed } from "./registry.ts"
import { removeFolder } from "../helpers/folders.ts"

const ROOT = join(import.meta.dirname, "../..")
const directory = mkdtempSync(join(tmpdir(), "quorate-installed-"))
const tools = join(directory, "tools")
let tarball = ""
let isReached = false

beforeAll(() => {
  tarball = packed(directory)
  mkdirSync(tools)
  const managers = ["pnpm@latest", "yarn@1", "yarn4@npm:@yarnpkg/cli-dist@4", "typescript@5.9"]
  isReached = installed(tools, ...managers)
  return () => removeFolder(directory)
})
beforeEach(({ skip }) => skip(!isReached, "the npm registry is not reached"))

/** The registry and its certificate authority, in the names that yarn 4 uses for these settings. */
const NPM = Object.fromEntries(
  [
    ["npmRegistryServer", "registry"],
    ["httpsCaFilePath", "cafile"],
  ].flatMap(([name, setting = ""]) => {
    const value = execFileSync("npm", ["config", "get", setting], { encoding: "utf8" }).trim()
    return value === "null" || value === "" ? [] : [[name, value]]
  }),
)

/** What an application does first. Its server is the one that the package contains for tests. */
const MAIN = `
  import { openSession } from "quorate"
  import { startAuthorizationServer } from "quorate/testing/authorization-server"

  const server = await startAuthorizationServer()
  const provider = { issuer: server.issuer, clientId: server.clientId }
  const session = await openSession({ profile: "profile", provider, key: "file" })
  await session.login(await server.mint())
  const { generation } = await session.getToken({ mode: "force" })
  process.stdout.write(generation + " " + session.status().courier)
  await session.close()
  await server.close()
`

/** Creates an application and installs its packages. @returns its directory. */
function application(
  name: string,
  quorate: string,
  install: readonly [program: string, ...args: string[]],
  oidcProvider = "^9.0.0",
): string {
  const home = join(directory, name)
  mkdirSync(home)
  const dependencies = { quorate, "oidc-provider": oidcProvider }
  writeFileSync(join(home, "package.json"), JSON.stringify({ private: true, dependencies }))
  writeFileSync(join(home, "main.mjs"), MAIN)
  // These settings are for yarn 4. Without them it would install no files, and it does not read
  // npm's settings.
  const settings = { nodeLinker: "node-modules", enableTelemetry: false, ...NPM }
  writeFileSync(join(home, ".yarnrc.yml"), JSON.stringify(settings))
  writeFileSync(join(home, "yarn.lock"), "")
  const [program, ...args] = install
  execFileSync(program, args, { cwd: home, encoding: "utf8", stdio: "pipe" })
  return home
}

/** What the application and its command print. */
function used(home: string): readonly string[] {
  const command = join(home, "node_modules/.bin/quorate")
  const run = (program: string, ...args: readonly string[]): string =>
    execFileSync(program, args, { cwd: home, encoding: "utf8" })
  const said = run(process.execPath, "main.mjs")
  const { generation } = JSON.parse(run(command, "token", "--json", "--profile", "profile")) as {
    readonly generation: unknown
  }
  return [said, `generation ${String(generation)}`]
}

const WORKS = ["2 process", "generation 2"]
const bin = (path: string): string => join(tools, "node_modules", path)
const QUIET = ["--no-audit", "--no-fund", "--prefer-offline"]

// This is the oldest `oidc-provider` that the plugin supports. The other applications get the
// newest one.
test("the package runs from a tarball that npm installed, beside oidc-provider 9.0.0", () => {
  const home = application("npm", `file:${tarball}`, ["npm", "install", ...QUIET], "9.0.0")

  expect(used(home)).toEqual(WORKS)
})

test.each([
  ["pnpm", [bin(".bin/pnpm"), "install"]],
  ["yarn 1", [process.execPath, bin("yarn/bin/yarn.js"), "install"]],
  ["yarn 4", [process.execPath, bin("yarn4/bin/yarn.js"), "install", "--no-immutable"]],
] as const)("the package runs from a tarball that %s installed", (name, install) => {
  const home = application(name.replace(" ", ""), `file:${tarball}`, [...install])

  expect(used(home)).toEqual(WORKS)
})

/** Uses each part that needs one of the old packages, and prints the errors. */
const WITH_OLD = `
  import axios from "axios"
  import { openSession } from "quorate"
  import { attachSession } from "quorate/adapters/axios"
  import { SessionAuthClient } from "quorate/adapters/google"

  const session = { getToken: async () => ({ accessToken: "a", tokenType: "Bearer" }) }
  const client = axios.create({ baseURL: "http://127.0.0.1:1" })
  attachSession(client, session)
  process.env.KEY = Buffer.alloc(32, 1).toString("base64")
  const open = (cluster) => openSession({ cluster, key: "env:KEY" })
  const parts = [
    () => client.get("/"),
    () => new SessionAuthClient(session),
    () => open({ redis: "redis://127.0.0.1:1" }),
    () => open({ postgres: "postgres://127.0.0.1:1/a" }),
  ]
  for (const part of parts) await (async () => part())().catch((error) => console.log(error.hint))
  process.exit()
`

test("the package installs beside packages that are too old for its adapters and stores, which say what to update", () => {
  const home = join(directory, "old")
  mkdirSync(home)
  const old = { axios: "0.35.0", "google-auth-library": "9.15.1", ioredis: "4.30.1", pg: "8.10.0" }
  const dependencies = { quorate: `file:${tarball}`, ...old }
  writeFileSync(join(home, "package.json"), JSON.stringify({ private: true, dependencies }))
  writeFileSync(join(home, "main.mjs"), WITH_OLD)

  execFileSync("npm", ["install", ...QUIET], { cwd: home, stdio: "pipe" })

  const said = execFileSync(process.execPath, ["main.mjs"], { cwd: home, encoding: "utf8" })
  const updates = Object.keys(old).map((name) => `run: npm install ${name}@latest`)
  expect(said.trim().split("\n")).toEqual(updates)
})

test("the package runs from a git URL, with its command and its types", () => {
  const repository = join(directory, "repository.git")
  const git = (...args: readonly string[]): string =>
    execFileSync("git", args, { cwd: ROOT, encoding: "utf8", stdio: "pipe" }).trim()
  git("clone", "--quiet", "--bare", ROOT, repository)
  const commit = git("rev-parse", "HEAD")

  const home = application("git", `git+file://${repository}#${commit}`, [
    "npm",
    "install",
    ...QUIET,
  ])

  expect(used(home)).toEqual(WORKS)
  expect(compiled(home, "nodenext", [])).toBe("")
})

describe("with skipLibCheck off", () => {
  test.each([
    ["nodenext", ["node"]],
    ["bundler", []],
  ] as const)("the package's types compile as %s with the types %j", (resolution, types) => {
    const home = join(directory, "npm")

    expect(compiled(home, resolution, types)).toBe("")
  })
})

/**
 * The errors of the compilers in an application that imports every entry without other packages.
 */
function compiled(home: string, moduleResolution: string, types: readonly string[]): string {
  const entries = ["", "/program", "/electron", "/browser", "/metrics", "/adapters/fetch"]
  const lines = entries.map((entry, at) => `export * as e${at} from "quorate${entry}"\n`)
  writeFileSync(join(home, "all.ts"), lines.join(""))
  const compilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: false,
    target: "es2022",
    lib: ["es2022", "dom"],
    module: moduleResolution === "bundler" ? "esnext" : moduleResolution,
    moduleResolution,
    types,
    typeRoots: [join(ROOT, "node_modules/@types")],
  }
  writeFileSync(join(home, "tsconfig.json"), JSON.stringify({ compilerOptions, files: ["all.ts"] }))
  return [ROOT, tools]
    .map((from) => {
      try {
        const tsc = join(from, "node_modules/typescript/bin/tsc")
        return execFileSync(process.execPath, [tsc, "-p", home], {
          encoding: "utf8",
          stdio: "pipe",
        })
      } catch (error) {
        return (error as { readonly stdout: string }).stdout
      }
    })
    .join("")
}
