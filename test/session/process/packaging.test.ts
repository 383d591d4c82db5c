import { once } from "node:events"
import { chmodSync, existsSync } from "node:fs"
import { createServer } from "node:net"
import { dirname, join } from "node:path"

import { afterEach, expect, onTestFinished, test, vi } from "vitest"

import { profileDirectory } from "../../../src/io/machine/profile.ts"
import { packagingProblem } from "../../../src/session/process/packaging.ts"
import { isPosix } from "../../helpers/portable.ts"
import { directory, loggedIn, open, server } from "../profiles.ts"

afterEach(() => void vi.unstubAllEnvs())

function inAppImage(folder: string): void {
  vi.stubEnv("APPIMAGE", "/Notes.AppImage")
  vi.stubEnv("APPDIR", folder)
}

test("an AppImage warns at its first run, and close() finishes its refresh", async () => {
  inAppImage(dirname(process.execPath))
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  const as = await server({ delayAfterCommitMs: 300 })
  const { profile, session } = await loggedIn(as)
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining("AppImage"), { code: "QUORATE_PACKAGING" }],
  ])
  void session.getToken({ mode: "force" }).catch(() => {})
  await expect.poll(() => as.counters().posts).toBe(1)

  await session.close()

  expect(as.counters()).toMatchObject({ refreshes: 1, inFlight: 0 })
  expect(existsSync(join(profile, "refreshing"))).toBe(false)
})

test("a program that was only started from an AppImage lacks nothing", () => {
  inAppImage(directory())

  expect(packagingProblem()).toBeNull()
})

test.runIf(isPosix)("the free lock wins over a socket that a child has inherited", async () => {
  const { profile, session } = await loggedIn(await server())
  await session.close()
  const inherited = createServer((socket) => socket.resume())
  await once(inherited.listen(profileDirectory(profile).socket), "listening")
  chmodSync(profileDirectory(profile).socket, 0o600)
  onTestFinished(() => void inherited.close())

  const next = await open({ profile })

  expect(await next.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
})
