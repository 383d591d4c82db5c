import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { expect, test } from "vitest"

import { resetProfile } from "../src/commands/up/reset.ts"
import { keepTokenFile, parseTokenFileOption } from "../src/token-file.ts"
import type { Context } from "../src/context.ts"
import { readOrCreateClientSecret } from "../../gateway/src/clients.ts"
import type { Session } from "../../../src/index.ts"
import { openProfileDirectory } from "../../../src/io/machine/profile.ts"
import { hostLock } from "../../../src/session/profile/setup/profile.ts"
import { directory } from "../../../test/session/profiles.ts"

/**
 * A profile with every file that one can have, including those that a killed process has left half
 * written.
 */
function fullProfile(): string {
  const {
    gatewayClients,
    hostSecret: _,
    path,
    socket: __,
    ...parts
  } = openProfileDirectory(directory())
  readOrCreateClientSecret(gatewayClients, "my-api")
  const drafts = ["key.0123456789ab.new", "state.db.before", "state.db.before-wal"]
  const beside = [
    "state.db-wal",
    "courier.db.0123456789ab.new-shm",
    "pipe",
    "pipe.secret",
    "socket",
  ]
  for (const name of [...drafts, ...beside]) writeFileSync(join(path, name), "")
  for (const part of Object.values(parts)) writeFileSync(part, "")
  return path
}

const reset = (profile: string): Promise<void> =>
  resetProfile({ profile, signal: new AbortController().signal } as Context)

test("resetting a profile removes all of it, including the secrets of the gateway's clients", async () => {
  const profile = fullProfile()

  await reset(profile)

  expect(existsSync(profile)).toBe(false)
})

test("resetting a profile also removes the file that `run --write-token` wrote, unless somebody has changed it since", async () => {
  const profile = fullProfile()
  const folder = directory()
  const token = { accessToken: "at-1", tokenType: "Bearer", expiresAt: Date.now() + 60_000 }
  const session = { getToken: async () => token, subscribe: () => () => {} }
  const paths = ["left", "changed"].map((name) => join(folder, name))
  for (const path of paths) {
    const ended = new AbortController()
    const written = (): void => ended.abort()
    const file = parseTokenFileOption(path)
    await keepTokenFile(
      session as unknown as Session,
      file,
      { profile, signal: ended.signal } as Context,
      written,
    )
  }
  writeFileSync(join(folder, "changed"), "mine")

  await reset(profile)

  expect(paths.map((path) => existsSync(path))).toEqual([false, true])
  expect(existsSync(profile)).toBe(false)
})

test("resetting a profile waits for a primary process that is about to exit", async () => {
  const profile = fullProfile()
  const committer = hostLock(openProfileDirectory(profile))

  await Promise.all([reset(profile), sleep(100).then(() => committer.close())])

  expect(existsSync(profile)).toBe(false)
})

test("resetting a profile keeps files that do not belong to quorate", async () => {
  const profile = fullProfile()
  const own = ["gateway.crt", "key.pem", "notes"]
  mkdirSync(join(profile, "notes"))
  for (const name of own.slice(0, 2)) writeFileSync(join(profile, name), "")

  await reset(profile)

  expect(readdirSync(profile).toSorted()).toEqual(own)
})
