// Keeps the profile's key in a real keychain: gnome-keyring on its own bus.

import { execFileSync } from "node:child_process"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"

import { expect, test } from "vitest"

import { type Lab, lab } from "../process/cli/quorate.ts"
import { type Desktop, desktop } from "./keyring.ts"

const PROGRAM = fileURLToPath(
  new URL("../../src/io/machine/keys/keychain-program.ts", import.meta.url),
)

/** Returns the profile's key in the keychain, as hexadecimal digits. */
function keyOf(one: Lab, at: Desktop): string {
  const [account] = readFileSync(join(one.profile, "keychain"), "utf8").split("\n")
  const answer = execFileSync(process.execPath, [PROGRAM, "get"], {
    input: `https://quorate.invalid/${account}\n`,
    env: { ...process.env, ...at.environment },
    encoding: "utf8",
  })
  return (JSON.parse(answer) as { Secret: string }).Secret
}

function filesOf(profile: string): readonly string[] {
  return readdirSync(profile).toSorted()
}

/** A reader of SQLite leaves an index and an empty write-ahead log behind. */
function contentsOf(profile: string): readonly (readonly [string, string])[] {
  return filesOf(profile)
    .map((name) => [name, readFileSync(join(profile, name), "base64")] as const)
    .filter(([name, bytes]) => !name.endsWith("-shm") && !(name.endsWith("-wal") && bytes === ""))
}

/**
 * Makes a profile that is logged in. Its key is in the keychain, because no option names another
 * place.
 */
async function loggedIn(at: Desktop): Promise<Lab> {
  const one = await labAt(at)
  await one.loggedInWith()
  return one
}

async function labAt(at: Desktop): Promise<Lab> {
  const one = await lab()
  one.environment = at.environment
  one.keepsKeyInFile = false
  // The built program that asks the keychain starts faster than its source, and it only has 3 s.
  one.hasOwnProcesses = true
  return one
}

test("a new profile keeps its key only in the keychain, if there is one", async () => {
  const at = await desktop()

  const one = await loggedIn(at)

  expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 2 } })
  expect((await one.run("status")).stdout).toMatch(/key +in the keychain\n/)
  expect((await one.run("doctor")).stdout).toMatch(/ok +key +in the keychain: .+ locked\n/)
  const key = Buffer.from(keyOf(one, at), "hex")
  expect(key).toHaveLength(32)
  const forms = [key, key.toString("hex"), key.toString("base64"), key.toString("base64url")]
  const holding = filesOf(one.profile).filter((name) =>
    forms.some((form) => readFileSync(join(one.profile, name)).includes(form)),
  )
  expect(holding).toEqual([])
  expect(filesOf(one.profile)).not.toContain("key")
  expect(one.allOutput()).not.toContain(key.toString("hex"))
})

test("a locked keychain has its own error and changes nothing, and the profile opens once it is unlocked", async () => {
  const at = await desktop()
  const one = await loggedIn(at)
  const before = contentsOf(one.profile)

  at.lock()

  for (const args of [["token"], ["token", "--cached-only"], ["status"], ["logout"]]) {
    expect(await one.json(...args)).toMatchObject({
      code: 5,
      value: { error: { code: "KEYCHAIN_LOCKED", hint: expect.stringMatching(/^Unlock it/) } },
    })
  }
  expect((await one.run("doctor")).stdout).toMatch(/fault +key +the keychain can't be unlocked/)
  expect(contentsOf(one.profile)).toEqual(before)
  await at.unlock()
  expect(await one.json("token")).toMatchObject({ code: 0, value: { generation: 1 } })
})

test("a new profile's key is not stored in a file because the keychain is locked", async () => {
  const at = await desktop()
  const one = await labAt(at)
  const init = ["init", "--issuer", one.server.issuer, "--client-id", "app"]
  at.lock()

  const refused = await one.json(...init)
  const inFile = await one.json(...init, "--key", "file")

  expect(refused).toMatchObject({ code: 5, value: { error: { code: "KEYCHAIN_LOCKED" } } })
  expect(inFile).toMatchObject({ code: 0, value: { key: "file", created: true } })
})

test("a key that is missing in the keychain is reported, and not replaced by a new one", async () => {
  const at = await desktop()
  const one = await loggedIn(at)
  const other = await desktop()
  one.environment = other.environment

  expect(await one.json("token")).toMatchObject({
    code: 5,
    value: {
      error: {
        code: "KEYCHAIN_UNAVAILABLE",
        message: expect.stringMatching(/doesn.t have the key/),
      },
    },
  })
  expect(filesOf(one.profile)).not.toContain("key")
})
