// @module-tag long

// Tests what only the packed package does: it has its own cache of compiled code, and small
// versions of `Headers` and `Response` (see `scripts/bundle.ts`).

import { globSync, mkdtempSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { beforeAll, expect, test } from "vitest"

import { type Lab, lab } from "./cli/quorate.ts"
import { application } from "./packed.ts"
import { removeFolder } from "../helpers/folders.ts"

const directory = mkdtempSync(join(tmpdir(), "quorate-build-changes-"))
const command = join(directory, "application/node_modules/quorate/dist/lib/entry.cjs")
beforeAll(() => {
  application(directory)
  return () => removeFolder(directory)
})

async function loggedIn(): Promise<Lab> {
  const one = await lab()
  one.command = [process.execPath, command]
  one.environment = { XDG_CACHE_HOME: join(one.directory, "cache") }
  await one.loggedInWith()
  return one
}

test.runIf(process.platform === "linux")(
  "compiled code is saved, reused, and replaced when it is damaged",
  async () => {
    const one = await loggedIn()
    const refresh = async () => (await one.json("token", "--force")).value["generation"]

    expect(await refresh()).toBe(2)
    const [cache = ""] = globSync(join(one.directory, "cache/quorate-code/token-*.v8"))
    const saved = statSync(cache).ino
    expect(await refresh()).toBe(3)
    expect(statSync(cache).ino).toBe(saved)

    const damaged = readFileSync(cache).fill(0, 100, 10_000)
    writeFileSync(cache, damaged)
    expect(await refresh()).toBe(4)
    expect(readFileSync(cache).equals(damaged)).toBe(false)
  },
)

test("the small Response lets oauth4webapi read metadata, tokens and errors", async () => {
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
