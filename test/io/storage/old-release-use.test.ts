// A store records which old releases use its profile, so that nothing is written that they can't
// read.

import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { expect, test } from "vitest"

import { PROTOCOL } from "../../../src/io/machine/ipc/ipc-protocol.ts"
import { openProfileDirectory } from "../../../src/io/machine/profile.ts"
import {
  withOldIpcClientSeen,
  decodeOldReleaseUse,
} from "../../../src/io/storage/compat/old-release-use.ts"
import { sqliteStorage, sqliteView } from "../../../src/io/storage/sqlite.ts"
import { encodeFrame } from "../../../src/io/wire/frame.ts"
import { rawConnection } from "../machine/ipc-helpers.ts"
import { directory, open } from "../../session/profiles.ts"
import { testDirectory } from "./directory.ts"

const programsIn = (path: string) => decodeOldReleaseUse(sqliteView(path).readBlob("programs"))

test("a store tells whether a program of release 0.1.0 has opened it", () => {
  const path = join(testDirectory(), "state.db")
  for (let fence = 1; fence <= 3; fence += 1) {
    sqliteStorage(path).close()
    expect(programsIn(path)).toEqual({ fence, oldSeenMs: null })
  }

  const db = new DatabaseSync(path)
  db.exec("UPDATE fence SET number = number + 1")
  db.close()
  sqliteStorage(path).close()
  const seen = programsIn(path)
  sqliteStorage(path).close()

  expect(seen?.oldSeenMs).toBeGreaterThan(Date.now() - 60_000)
  expect(programsIn(path)).toEqual({ fence: 6, oldSeenMs: seen?.oldSeenMs })
})

test("a store records an IPC client of release 0.1.0, and not an IPC client of today", async () => {
  const profile = directory()
  const provider = { issuer: "http://127.0.0.1:9", clientId: "c" }
  await open({ profile, provider })
  await open({ profile })
  const { socket, stateDb } = openProfileDirectory(profile)
  expect(programsIn(stateDb)?.oldSeenMs).toBeNull()

  const ipcClient = await rawConnection(socket)
  ipcClient.write(encodeFrame({ type: "hello", protocol: PROTOCOL, version: "0.1.0" }))

  await expect.poll(() => programsIn(stateDb)?.oldSeenMs).not.toBeNull()
})

test("a store records frequent IPC clients of release 0.1.0 once an hour", () => {
  const known = { fence: 1, oldSeenMs: 10_000_000 }

  expect(withOldIpcClientSeen(known, 10_001_000)).toBeNull()
  expect(withOldIpcClientSeen(known, 14_000_000)).toEqual({ fence: 1, oldSeenMs: 14_000_000 })
  expect(decodeOldReleaseUse(Buffer.from("{}"))).toBeNull()
})
