// @module-tag full

// The `quorate` executable, which contains Node. `QUORATE_EXECUTABLE=FILE npx vitest run
// test/process/cli` runs all tests of the command with it, as the release workflow does.

import { spawnSync } from "node:child_process"
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { beforeAll, expect, onTestFinished, test } from "vitest"

import { RELEASE_NAME } from "../../scripts/executable/archive.ts"
import type { Sbom } from "../../scripts/sbom.ts"
import { builtExecutable } from "./built-executable.ts"
import { lab } from "./cli/quorate.ts"

const ROOT = join(import.meta.dirname, "../..")
let executable = ""

beforeAll(() => void (executable = builtExecutable()))

test("the executable refreshes a login with its refresh worker on a machine without Node", async () => {
  const one = await lab()
  one.command = [executable]
  one.environment = { PATH: "/nowhere" }
  await one.loggedIn()

  const forced = await one.json("token", "--force")
  const status = await one.json("status")

  expect(forced).toMatchObject({ code: 0, value: { generation: 2 } })
  expect(status.value).toMatchObject({ stage: "ready", generation: 2 })
  // The command mentions the refresh worker only if it can't start one.
  expect(status.value).not.toHaveProperty("courier")
  expect(one.server.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
})

test("the executable contains the gateway's page", async () => {
  const one = await lab()
  one.command = [executable]
  await one.loggedIn()
  const gateway = one.start("gateway", "--listen", "127.0.0.1:0")
  const [, url = ""] = await gateway.prints(/listening at (http:\/\/\S+)/)

  const page = await fetch(`${url}/dashboard/`)
  const script = await fetch(`${url}/dashboard/main.js`)

  expect(await page.text()).toContain("<script")
  expect(script.headers.get("content-type")).toContain("javascript")
})

test("the tests of the command's main jobs pass with the executable", () => {
  const files = ["up", "service", "completion"].map((name) => `test/process/cli/${name}.test.ts`)
  const vitest = join(ROOT, "node_modules/vitest/vitest.mjs")

  const { status, stdout } = spawnSync(process.execPath, [vitest, "run", ...files], {
    cwd: ROOT,
    encoding: "utf8",
    env: { ...process.env, QUORATE_EXECUTABLE: executable },
  })

  expect({ status, stdout }).toMatchObject({ status: 0 })
})

test("the executable comes with the licences of Node and of every package in it", () => {
  const licences = readFileSync(join(executable, "../third-party-licenses.txt"), "utf8")

  for (const name of ["Node.js", "pg-types", "@napi-rs/keyring", "commander", "hono"])
    expect(licences).toMatch(new RegExp(`^=== ${name} \\d`, "m"))
  expect(licences).toContain("- V8, located at deps/v8, is licensed as follows:")
})

test("the executable comes with an SBOM that includes its Node and its native code", () => {
  const path = join(executable, `../${RELEASE_NAME}.cdx.json`)
  const { components } = JSON.parse(readFileSync(path, "utf8")) as Sbom

  expect(components.map(({ name }) => name)).toEqual(
    expect.arrayContaining(["node", "@napi-rs/keyring", "libp2p", "pg"]),
  )
})

test("`npm pack` leaves a built executable out", () => {
  const built = join(ROOT, "dist/executable/left-out")
  mkdirSync(join(built, ".."), { recursive: true })
  writeFileSync(built, "")
  onTestFinished(() => rmSync(built))
  const pack = ["pack", "--dry-run", "--ignore-scripts", "--json"]
  const { stdout } = spawnSync("npm", pack, { cwd: ROOT, encoding: "utf8", maxBuffer: 10_000_000 })

  expect(stdout).toContain("package.json")
  expect(stdout).not.toContain("dist/executable")
})
