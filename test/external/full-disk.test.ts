// The profile is on a separate disk, which is full for some time.

import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { expect, onTestFinished, test, vi } from "vitest"

import { type Disk, mountDisk } from "../../cluster/nemesis/disk.ts"
import { machineLock } from "../../src/io/machine/lock.ts"
import { profileDirectory } from "../../src/io/machine/profile.ts"
import { readCachedToken } from "../../src/session/profile/state/cached-token.ts"
import {
  AS_JOB,
  program,
  type ServerAndProfile,
  startServer,
  stateOf,
} from "../process/session/programs.ts"

/**
 * Makes a profile that is logged in and that no process has open. It is made on the disk and not
 * copied there, because a copied login may be an old one. Such a login is not refreshed until the
 * user agrees.
 */
async function onDisk(): Promise<ServerAndProfile & { readonly disk: Disk }> {
  const at = await startServer()
  mkdirSync(at.profile, { mode: 0o700 })
  const disk = mountDisk(at.profile)
  onTestFinished(() => disk.unmount())
  expect(disk.missing).toBeNull()
  const first = program()
  await first.open(at.profile, at.provider)
  await first.login(at.server)
  await first.close()
  return { ...at, disk }
}

/**
 * A refresh worker that is ending may briefly take the host's lock, to check whether there is a
 * host.
 */
async function expectNoPrimary(profile: string): Promise<void> {
  const lock = machineLock(profileDirectory(profile).hostLock)
  await vi.waitFor(() => expect(lock.tryAcquire()).toBe(true))
  lock.close()
}

test("an application on a full disk returns the old token, and refreshes by itself when there is room again", async () => {
  const { disk, profile, server } = await onDisk()
  const [host, ipcClient] = [program(), program()]
  await host.open(profile)
  await ipcClient.open(profile)

  disk.fill()
  const refused = ipcClient.token({ mode: "force", timeoutMs: 2_000 })
  await expect(refused).rejects.toMatchObject({ code: "TIMEOUT" })
  expect([(await host.token()).generation, (await ipcClient.token()).generation]).toEqual([1, 1])
  disk.empty()

  await vi.waitFor(async () =>
    expect((await ipcClient.token({ mode: "force" })).generation).toBe(2),
  )
  await vi.waitFor(async () => expect((await host.token()).generation).toBe(2))
  expect(server.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
  await host.close()
  await ipcClient.close()
  await expectNoPrimary(profile)
})

test("a logout on a full disk fails, but is saved when there is room again", async () => {
  const { disk, profile } = await onDisk()
  const host = program()
  await host.open(profile)
  await host.token()
  disk.fill()

  await expect(host.logout()).rejects.toMatchObject({ code: "STORE_FULL" })
  disk.empty()

  await vi.waitFor(async () => expect((await host.status()).cause).toBe("logged_out"))
  await host.kill()
  expect(await readCachedToken(profile)).toBeNull()
  const next = program()
  await next.open(profile)
  await expect(next.token()).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
})

test("a host can be suspended, resumed and closed after its disk was full", async () => {
  const { disk, profile } = await onDisk()
  const host = program(AS_JOB)
  await host.open(profile)
  disk.fill()
  await host.token({ mode: "force", timeoutMs: 2_000 }).catch(() => {})
  disk.empty()
  await vi.waitFor(async () => expect((await host.token({ mode: "force" })).generation).toBe(2))

  host.signal("SIGTSTP")
  await vi.waitFor(() => expect(stateOf(host)).toBe("T"))
  host.signal("SIGCONT")
  expect((await host.token({ mode: "force" })).generation).toBe(3)
  await host.close()

  await expectNoPrimary(profile)
})

test("an application that starts on a full disk returns the stored token, and becomes the host when there is room again", async () => {
  const { disk, profile } = await onDisk()
  disk.fill()

  expect((await readCachedToken(profile))?.generation).toBe(1)
  const application = program()
  await application.open(profile)
  expect((await application.token()).generation).toBe(1)
  expect(await application.status()).toMatchObject({ stage: "ready", cause: "store_full" })
  disk.empty()

  expect((await application.token({ mode: "force" })).generation).toBe(2)
})

// A member only opens its profile again after `STORE_FULL`.
test("a lock that is first taken on a full disk reports the full disk, and works later", async () => {
  const { disk, profile } = await onDisk()
  const lock = machineLock(join(profile, "new.lock"))
  disk.fill()

  expect(() => lock.tryAcquire()).toThrow(expect.objectContaining({ code: "STORE_FULL" }))
  disk.empty()

  expect(lock.tryAcquire()).toBe(true)
  lock.close()
})
