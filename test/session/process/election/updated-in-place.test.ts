// Releases before 0.5.0 recorded only the machine's IDs as a store's place. A container gets new
// ones at an update, although its volume stays.

import { copyFileSync, renameSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { expect, test } from "vitest"

import { rendezvous } from "../../../../src/io/machine/local-addresses.ts"
import { sqliteStorage } from "../../../../src/io/storage/sqlite.ts"
import { checkStoreForRestore } from "../../../../src/session/process/member/restored-store.ts"
import { directory, loggedIn, server } from "../../profiles.ts"

test.runIf(process.platform === "linux").each([
  ["the original store continues", false],
  ["a copy is doubted", true],
])("with new machine IDs after an update, %s", async (_, isCopy) => {
  const { profile, session } = await loggedIn(await server())
  const file = join(profile, "state.db")
  await session.getToken({ mode: "force" })
  const self = session.status().members[0]?.id ?? ""
  await session.close()
  if (isCopy) {
    // A file's birth is recorded with a coarse clock.
    await sleep(50)
    copyFileSync(file, `${file}.copy`)
    renameSync(`${file}.copy`, file)
  }
  const storage = sqliteStorage(file)
  storage.writeBlob("place", Buffer.from(`${"1".repeat(32)} ${"2".repeat(32)} ${self}`))

  const { isMoved } = checkStoreForRestore(storage, file, self, rendezvous(directory()))
  storage.close()

  expect(isMoved).toBe(isCopy)
})
