// Logins for a remote MCP server that another login has replaced.

import { existsSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { LoginFolder, type RemoteRecord } from "../src/login-folder.ts"
import { endUnusedLogins } from "../src/unused-logins.ts"
import { prepareJoin } from "../../../src/index.ts"
import { copyProfile } from "../../../test/helpers/folders.ts"
import { directory, loggedIn, open, server } from "../../../test/session/profiles.ts"

async function folderWithLogin() {
  const as = await server()
  const folder = new LoginFolder(directory())
  const session = await open({
    profile: folder.profile("1"),
    provider: { issuer: as.issuer, clientId: as.clientId },
  })
  const tokens = await as.mint()
  await session.login({ tokens: { ...tokens } })
  await session.close()
  return { folder, isAlive: () => as.isAlive(tokens.refresh_token) }
}

const end = (folder: LoginFolder): Promise<void> =>
  endUnusedLogins(folder, new AbortController().signal)

test("a login is ended once another one has replaced it", async () => {
  const { isAlive, folder } = await folderWithLogin()
  folder.writeRecord({ profile: "2" } as RemoteRecord)

  await end(folder)

  expect(existsSync(folder.profile("1"))).toBe(false)
  expect(isAlive()).toBe(false)
})

test("a copy of the folder doesn't end the original's login", async () => {
  const { isAlive, folder } = await folderWithLogin()
  const copy = new LoginFolder(directory())
  copyProfile(folder.profile("1"), copy.profile("1"))
  copy.writeRecord({ profile: "2" } as RemoteRecord)

  await end(copy)

  expect(existsSync(copy.profile("1"))).toBe(false)
  expect(isAlive()).toBe(true)
})

test("a machine leaves a login that others share, even if it doesn't know those machines yet", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const folder = new LoginFolder(directory())
  const joining = await prepareJoin({ profile: folder.profile("1"), key: "file" })
  joining.complete(await session.admitMember(await joining.describe()))
  joining[Symbol.dispose]()
  folder.writeRecord({ profile: "2" } as RemoteRecord)

  await end(folder)

  expect(existsSync(folder.profile("1"))).toBe(false)
  expect(session.status().members).toHaveLength(1)
  expect((await session.getToken({ mode: "force" })).epoch).toBe(1)
})

test.each([
  ["missing", null],
  ["damaged", '{"profile":"1'],
])("no login is ended while the record of the one in use is %s", async (_, record) => {
  const { isAlive, folder } = await folderWithLogin()
  if (record !== null) writeFileSync(join(folder.directory, "server.json"), record)

  await end(folder)

  expect(existsSync(folder.profile("1"))).toBe(true)
  expect(isAlive()).toBe(true)
})
