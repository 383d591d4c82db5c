// A login saves the server's metadata, so that the first refresh doesn't depend on the document.

import { expect, test } from "vitest"

import { mockedServer } from "../../../helpers/mocked-server.ts"
import { directory } from "../../profiles.ts"
import { app, inBrowser } from "./mocked-login.ts"

test.each([
  ["the primary process", 1],
  ["an IPC client", 2],
])("a login in %s saves the metadata", async (_, processes) => {
  let fetched = 0
  const as = await mockedServer(undefined, () => ({ fetched: ++fetched }))
  const profile = directory()
  const sessions = [await app(as, profile)]
  if (processes > 1) sessions.unshift(await app(as, profile))
  await inBrowser(sessions[0]!)
  for (const session of sessions) await session.close()
  fetched = 0

  const token = await (await app(as, profile)).getToken({ mode: "force" })

  expect([token.generation, fetched]).toEqual([2, 0])
})
