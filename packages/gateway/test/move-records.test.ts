import { mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { MoveRecords, recordName } from "../src/moves/records.ts"
import { loggedIn, server } from "../../../test/session/profiles.ts"

test("when a move ends, the draft that a killed process has left goes with its record", async () => {
  const { profile } = await loggedIn(await server())
  const clients = join(profile, "gateway")
  mkdirSync(clients, { recursive: true })
  const records = await MoveRecords.open(clients)
  const name = recordName("rclone.conf")
  for (const left of [name, `${name}.0123456789ab.new`, "adopted.other"])
    writeFileSync(join(clients, left), "")

  records.write(name, null)

  expect(readdirSync(clients)).toEqual(["adopted.other"])
})
