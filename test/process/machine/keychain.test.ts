// Where a profile keeps its key if the keychain is missing or doesn't answer. The tests with a real
// keychain are in test/external.

import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { type Lab, lab, objectOf } from "../cli/quorate.ts"
import { createServer } from "../../helpers/tcp.ts"

/** A session without a D-Bus, like that of a service or a script. */
async function withoutKeychain(): Promise<Lab> {
  const one = await lab()
  one.environment = { DBUS_SESSION_BUS_ADDRESS: "", XDG_RUNTIME_DIR: one.directory }
  one.keepsKeyInFile = false
  return one
}

/** Accepts connections but never answers. @returns its address. */
async function silentBus(directory: string): Promise<string> {
  const path = join(directory, "bus")
  const server = createServer()
  await new Promise<void>((resolve) => server.listen(path, resolve))
  onTestFinished(() => void server.close())
  return `unix:path=${path}`
}

test("without a keychain the key is in a file, and `status` and `doctor` say so", async () => {
  const one = await withoutKeychain()
  await one.loggedInWith()

  const said = `in the file ${join(one.profile, "key")}, mode 0600; no keychain used`
  expect((await one.run("status")).stdout.replaceAll(/\s+/g, " ")).toContain(said)
  expect((await one.run("doctor")).stdout).toContain(said)
  expect(await one.json("init", ...settingsOf(one))).toMatchObject({
    code: 0,
    value: { key: "file", created: false },
  })
})

test("`init --key keychain` fails where there is no keychain, and writes no key to a file", async () => {
  const one = await withoutKeychain()

  expect(await one.json("init", ...settingsOf(one), "--key", "keychain")).toMatchObject({
    code: 5,
    value: { error: { code: "KEYCHAIN_UNAVAILABLE", hint: expect.stringContaining("--key file") } },
  })
  expect(existsSync(join(one.profile, "key"))).toBe(false)
  expect(await one.json("token")).toMatchObject({ code: 3 })
})

test("a profile's key stays where `init` put it, and a later --key is rejected", async () => {
  const one = await withoutKeychain()
  await one.init()

  expect(await one.json("init", ...settingsOf(one), "--key", "keychain")).toMatchObject({
    code: 2,
    value: {
      error: {
        code: "ALREADY_INITIALIZED",
        message: expect.stringMatching(/kept in a file, not in the keychain/),
      },
    },
  })
  expect((await one.run("init", ...settingsOf(one), "--key", "drawer")).stderr).toContain(
    "--key must be",
  )
})

test(
  "`init` gives up on a keychain that hangs after 3 s, and creates nothing",
  { tags: "long" },
  async () => {
    const one = await lab()
    one.environment = { DBUS_SESSION_BUS_ADDRESS: await silentBus(one.directory) }
    one.keepsKeyInFile = false
    const startedAtMs = performance.now()

    expect(await one.json("init", ...settingsOf(one))).toMatchObject({
      code: 5,
      value: { error: { code: "KEYCHAIN_LOCKED", message: expect.stringMatching(/within 3 s/) } },
    })

    expect(performance.now() - startedAtMs).toBeGreaterThan(3_000)
    expect(readdirSync(one.profile).toSorted()).toEqual([".gitignore", "host.lock"])
  },
)

test("a profile without its key fails, and no second key is made", async () => {
  const one = await withoutKeychain()
  await one.loggedInWith()
  rmSync(join(one.profile, "key"))

  for (const args of [["token"], ["token", "--cached-only"], ["status"]]) {
    expect(await one.json(...args)).toMatchObject({
      code: 5,
      value: { error: { code: "KEY_UNUSABLE", hint: expect.stringMatching(/^restore the key/) } },
    })
  }
  expect(await one.json("init", ...settingsOf(one))).toMatchObject({ code: 5 })
  expect(existsSync(join(one.profile, "key"))).toBe(false)
})

test("a profile whose key may be in two places is rejected", async () => {
  const one = await withoutKeychain()
  await one.loggedInWith()
  const entry = join(one.profile, "keychain")

  writeFileSync(entry, `${"0".repeat(32)}\n`, { mode: 0o600 })
  const both = await one.json("token")
  rmSync(join(one.profile, "key"))
  writeFileSync(entry, "../../somebody's\n", { mode: 0o600 })
  const nonsense = await one.json("token")

  for (const ran of [both, nonsense]) {
    expect(ran).toMatchObject({ code: 5, value: { error: { code: "KEY_UNUSABLE" } } })
  }
})

const KEEP = '[ "$1" = store ] && cat > entry || cat entry'

/**
 * Makes a credential helper that stores one entry and records how it is called. @returns its path.
 */
function helper(one: Lab): string {
  const lines = [`cd ${one.directory}`, `{ echo "$*"; env; } >> calls`, KEEP]
  return one.file("helper", ["#!/bin/sh", ...lines].join("\n"), 0o700)
}

test("a profile's key can be kept by a program of the application's own, which every command asks", async () => {
  const one = await withoutKeychain()
  const path = helper(one)

  await one.loggedInWith("--key", `helper:${path}`)

  expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 2 } })
  expect((await one.run("status")).stdout).toContain(`kept by ${path}`)
  expect((await one.run("doctor")).stdout).toMatch(new RegExp(`ok +key +kept by ${path}\n`))
  expect(existsSync(join(one.profile, "key"))).toBe(false)
  const { Secret } = objectOf(readFileSync(join(one.directory, "entry"), "utf8"))
  const calls = readFileSync(join(one.directory, "calls"), "utf8")
  expect(calls).toMatch(/^store\n[^]*^get\n/m)
  expect([calls, one.allOutput()].join()).not.toContain(Secret)
  const other = await one.json("init", ...settingsOf(one), "--key", "helper:/another")
  expect(other).toMatchObject({ code: 2, value: { error: { code: "ALREADY_INITIALIZED" } } })
})

function settingsOf(one: Lab): readonly string[] {
  return ["--issuer", one.server.issuer, "--client-id", "quorate-public"]
}
