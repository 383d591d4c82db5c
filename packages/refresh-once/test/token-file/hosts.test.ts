// A token file on a network file system. The other host is a `HostLock` under another name, which
// holds none of this host's locks.

import { existsSync, readdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { sharedFolder } from "../../../../src/io/machine/shared-folder.ts"
import { hostName } from "../../../../src/io/machine/system-names.ts"
import { HostLock } from "../../src/token-file/host-lock.ts"
import { refreshFile } from "../../src/token-file/index.ts"
import { journalPath, refreshTokenHash } from "../../src/token-file/journal.ts"
import { tool } from "./tool.ts"

vi.mock("../../../../src/io/machine/shared-folder.ts", { spy: true })
vi.mock("../../../../src/io/machine/system-names.ts", { spy: true })

async function heldBy(host: string) {
  const one = await tool()
  const token = await one.logIn()
  const folder = dirname(one.file)
  vi.mocked(sharedFolder).mockImplementation((path) =>
    path === folder ? { type: "network", name: "NFS" } : null,
  )
  const lock = journalPath(`${one.file}.host`)
  vi.mocked(hostName).mockReturnValue(host)
  let held = await new HostLock(lock).take()
  const release = (): void => {
    held?.()
    held = null
  }
  onTestFinished(release)
  vi.mocked(hostName).mockReturnValue("here")
  return { ...one, folder, lock, release, token }
}

test("a host waits for the other one, and then uses its tokens", async () => {
  const { as, file, folder, logIn, options, release } = await heldBy("there")

  await expect(refreshFile(file, { ...options, timeoutMs: 300 })).rejects.toMatchObject({
    code: "TIMEOUT",
  })
  const waiting = refreshFile(file, options)
  const newer = await logIn({ expires_at: 4_000_000_000 })
  release()

  expect(await waiting).toMatchObject({ refresh_token: newer })
  expect(as.counters().posts).toBe(0)
  expect(readdirSync(folder).filter((name) => name.includes(".host"))).toEqual([])
})

test("this host's leftover is taken over at once", async () => {
  const { as, file, lock, options } = await heldBy("here")

  await refreshFile(file, options)

  expect([as.counters().refreshes, existsSync(lock)]).toEqual([1, false])
})

test("another host's old leftover counts as a lost response", { tags: "long" }, async () => {
  const { as, file, lock, options, token, tokens } = await heldBy("there")
  writeFileSync(file, JSON.stringify({ ...tokens(), expires_at: 4_000_000_000 }))
  writeFileSync(journalPath(file), JSON.stringify({ sent: refreshTokenHash(token), text: "" }))
  const then = new Date(Date.now() - 331_000)
  utimesSync(lock, then, then)

  await expect(refreshFile(file, { ...options, force: true })).rejects.toMatchObject({
    statusCause: "in_doubt",
  })

  expect([as.counters().posts, existsSync(lock)]).toEqual([0, false])
})

test("a holder doesn't remove the file of a host that has taken over", async () => {
  const { lock, release } = await heldBy("here")
  writeFileSync(lock, "another")

  release()

  expect(readFileSync(lock, "utf8")).toBe("another")
})
