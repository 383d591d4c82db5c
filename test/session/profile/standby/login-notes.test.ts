import { expect, test } from "vitest"

import { openProfileDirectory } from "../../../../src/io/machine/profile.ts"
import { sqliteStorage } from "../../../../src/io/storage/sqlite.ts"
import { openOrCreateKey } from "../../../../src/session/profile/setup/settings.ts"
import { StandbyFiles } from "../../../../src/session/profile/standby/files.ts"
import { createLoginNotesStore } from "../../../../src/session/profile/standby/login-notes.ts"
import { directory } from "../../profiles.ts"

test("a member restores the notes that an older release has dropped", async () => {
  const profile = openProfileDirectory(directory())
  const key = await openOrCreateKey(profile, { key: "file" })
  const storage = sqliteStorage(profile.stateDb)
  const parts = { storage, key, files: new StandbyFiles(profile.path, key), clusterId: "a" }
  const request = { scope: "read", parameters: { audience: "notes" } }
  const finding = { type: "suspected", atMs: 1 } as const

  createLoginNotesStore(parts).learn(1, { request, finding })
  createLoginNotesStore(parts).learn(1, {})

  expect(createLoginNotesStore(parts).known(1)).toEqual({ request, finding })
  // The finding is about the server, and the request about one login.
  expect(createLoginNotesStore(parts).known(2)).toEqual({ finding })
  expect(createLoginNotesStore({ ...parts, clusterId: "b" }).known(1)).toEqual({ finding })
  storage.close()
})
