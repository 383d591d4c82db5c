import { chmodSync, readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { expect, onTestFinished, test } from "vitest"

import { sqliteTokens } from "../src/plugin.ts"
import { isPosix } from "../../../test/helpers/portable.ts"
import { directory } from "../../../test/session/profiles.ts"

const modesIn = (folder: string): readonly string[] =>
  readdirSync(folder).map(
    (name) => `${name} ${(statSync(join(folder, name)).mode & 0o777).toString(8)}`,
  )

test.runIf(isPosix)("no other user of the server can read its refresh tokens", async () => {
  const umask = process.umask(0o022)
  onTestFinished(() => void process.umask(umask))
  const folder = directory()
  const path = join(folder, "tokens.db")
  const closed = ["tokens.db 600", "tokens.db-shm 600", "tokens.db-wal 600"]
  const opened = new DatabaseSync(path)
  onTestFinished(() => opened.close())

  await sqliteTokens(opened).adapter("RefreshToken").upsert("id", {}, 60)
  const modes = modesIn(folder)
  // An earlier release left the files like this.
  for (const name of readdirSync(folder)) chmodSync(join(folder, name), 0o644)
  const again = new DatabaseSync(path)
  onTestFinished(() => again.close())
  sqliteTokens(again)

  expect(modes).toEqual(closed)
  expect(modesIn(folder)).toEqual(closed)
})
