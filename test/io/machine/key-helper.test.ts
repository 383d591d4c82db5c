// A profile's key that the application's own helper program stores: what happens if the helper
// rejects, hangs, or prints too much.

import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { createKey, readKey } from "../../../src/io/machine/keys/profile-key.ts"
import { openProfileDirectory, type ProfileDirectory } from "../../../src/io/machine/profile.ts"
import { isPosix } from "../../helpers/portable.ts"
import { removeFolder } from "../../helpers/folders.ts"

/**
 * Creates a new profile and a credential helper, which is a shell script that runs the line `get`
 * when it is asked for the key.
 */
function stage(get: string): { directory: ProfileDirectory; helper: string } {
  const path = mkdtempSync(join(tmpdir(), "quorate-test-"))
  onTestFinished(() => removeFolder(path))
  const helper = join(path, "helper")
  const lines = ["#!/bin/sh", `cd ${path}`, `[ "$1" = store ] && exec cat > entry`, get]
  writeFileSync(helper, lines.join("\n"), { mode: 0o700 })
  return { directory: openProfileDirectory(join(path, "profile")), helper }
}

test.runIf(isPosix)(
  "a key that a helper program keeps can be read by another process",
  async () => {
    const { directory, helper } = stage("cat entry")

    const key = await createKey(directory, { key: `helper:${helper}` })

    expect(await readKey(directory)).toEqual(Buffer.from(key))
    expect(readdirSync(directory.path).toSorted()).toEqual([".gitignore", "keychain"])
  },
)

// A helper that calls gpg may start gpg's agent, which keeps running and holds the helper's stdout
// open.
test.runIf(isPosix)(
  "a key helper that leaves a background process has answered when it ends",
  async () => {
    const { directory, helper } = stage("sleep 40 & cat entry")

    const key = await createKey(directory, { key: `helper:${helper}` })

    expect(await readKey(directory)).toEqual(Buffer.from(key))
  },
)

test.runIf(isPosix)(
  "a key helper that waits for the user is ended by the caller's signal",
  async () => {
    const { directory, helper } = stage("echo $$ > pid; exec sleep 40")
    const cancel = new AbortController()
    const created = createKey(directory, { key: `helper:${helper}`, signal: cancel.signal })
    created.catch(() => {})
    const pid = join(dirname(helper), "pid")
    await vi.waitFor(() => expect(readFileSync(pid, "utf8")).toMatch(/^\d+\n$/))

    cancel.abort(new Error("no longer wanted"))

    await expect(created).rejects.toThrow("no longer wanted")
    await vi.waitFor(() =>
      expect(() => process.kill(Number(readFileSync(pid, "utf8")), 0)).toThrow("ESRCH"),
    )
    expect(readdirSync(directory.path)).toEqual([".gitignore"])
  },
)

// Once quorate still read the output for a quarter of a second after it had become too long. In
// that time a program can print half a gigabyte.
test.runIf(isPosix)(
  "a key helper that prints too much is ended, with the processes that it started",
  async () => {
    const flood = "{ head -c 50000000 /dev/zero && touch heard; touch ended; } & wait"
    const { directory, helper } = stage(flood)

    await expect(createKey(directory, { key: `helper:${helper}` })).rejects.toThrow("too long")

    await vi.waitFor(() => expect(readdirSync(dirname(helper))).toContain("ended"))
    expect(readdirSync(dirname(helper))).not.toContain("heard")
  },
)

test.runIf(isPosix).each([
  ["echo the vault is locked; exit 1", "KEYCHAIN_LOCKED", /the vault is locked/],
  ["exit 7", "KEYCHAIN_UNAVAILABLE", /exit code 7/],
  ["echo credentials not found in native keychain; exit 1", "KEYCHAIN_UNAVAILABLE", /have the key/],
  ["echo '{}'", "KEYCHAIN_UNAVAILABLE", /contain a key/],
  ["yes", "KEYCHAIN_UNAVAILABLE", /too long/],
])(
  "a key helper that runs `%s` fails with the cause, and no key is stored elsewhere",
  async (get, code, why) => {
    const { directory, helper } = stage(get)

    const refused = createKey(directory, { key: `helper:${helper}` })

    await expect(refused).rejects.toMatchObject({ code, message: expect.stringMatching(why) })
    await expect(refused).rejects.toThrow(helper)
    expect(readdirSync(directory.path)).toEqual([".gitignore"])
  },
)
