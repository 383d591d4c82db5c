import os from "node:os"

import { expect, test } from "vitest"

import { readBootId, systemClock } from "../../../src/io/machine/clock.ts"
import { userName } from "../../../src/io/machine/system-names.ts"
import { joinCluster } from "../../../src/session/process/join/join.ts"
import { directory, loggedIn, open, server } from "../../session/profiles.ts"
import { replaceIn } from "./imitated.ts"

function forbidden(): never {
  throw Object.assign(new Error("A system error occurred: EPERM"), { code: "ERR_SYSTEM_ERROR" })
}

test("two members share a login in a sandbox that hides everything about the machine", async () => {
  const authorizationServer = await server()
  const calls = ["hostname", "networkInterfaces", "release", "uptime", "userInfo"]
  replaceIn(os, Object.fromEntries(calls.map((name) => [name, forbidden])))
  // The clock keeps the first ID that it reads, and later tests must not get the sandbox's.
  const bootId = readBootId()
  replaceIn(systemClock, { bootId: () => bootId })

  const { session } = await loggedIn(authorizationServer)
  const [profile, { ticket }] = [directory(), await session.invite()]
  await joinCluster({ profile, ticket, key: "file" })
  const joined = await open({ profile })

  const { accessToken } = await session.getToken()
  await expect.poll(async () => (await joined.getToken()).accessToken).toBe(accessToken)
  expect(userName()).toBe(String(process.getuid?.() ?? "user"))
})
