// A profile that an older release has created lacks the provider settings that were added later. In
// these tests `scope` stands for such a setting.

import { expect, test } from "vitest"

import { openProfileDirectory } from "../../../../src/io/machine/profile.ts"
import {
  openKey,
  readRecord,
  saveProviderChange,
  sealRecord,
} from "../../../../src/session/profile/setup/settings.ts"
import { sqliteStorage } from "../../../../src/io/storage/sqlite.ts"
import { directory, open } from "../../profiles.ts"

const provider = { issuer: "http://127.0.0.1:9", clientId: "c" }

/**
 * A profile as another release would have written it, with these settings besides the issuer and
 * the client.
 */
async function setUpWith(others: object): Promise<string> {
  const profile = directory()
  await (await open({ profile, provider })).close()
  const { key, record, storage } = await recordIn(profile)
  const settings = { ...provider, clientAuthentication: "none", ...others }
  const written = { ...record, provider: { settings, clientSecret: null } }
  storage.writeBlob("profile", sealRecord(written as unknown as typeof record, key))
  storage.close()
  return profile
}

async function recordIn(profile: string) {
  const place = openProfileDirectory(profile)
  const key = await openKey(place)
  const storage = sqliteStorage(place.stateDb)
  return { key, storage, record: readRecord(storage, key)! }
}

const WITHOUT_SCOPE = { tokenEndpoint: null, replayPolicy: { type: "strict" } }

test("a profile that is older than a setting opens for a program that uses the setting's default", async () => {
  const profile = await setUpWith(WITHOUT_SCOPE)

  await expect(open({ profile, provider })).resolves.toBeDefined()
})

test("a profile that is older than a setting opens for a program that changes the setting", async () => {
  const profile = await setUpWith(WITHOUT_SCOPE)

  await expect(open({ profile, provider: { ...provider, scope: "files" } })).resolves.toBeDefined()
})

test("a setting from a later release is kept by a program that does not know it", async () => {
  const profile = await setUpWith({ ...WITHOUT_SCOPE, scope: null, later: "setting" })
  await expect(open({ profile, provider })).resolves.toBeDefined()

  const { key, record, storage } = await recordIn(profile)
  const { settings } = record.provider!
  saveProviderChange(storage, key, { ...settings, scope: "files" }, null)
  expect(readRecord(storage, key)?.provider).toMatchObject({
    settings: { later: "setting", scope: null },
    changed: { later: "setting", scope: "files" },
  })
  storage.close()
})

test.each([
  ["listens for other machines if nobody chose its loopback address", {}, ["/ip4/0.0.0.0/tcp/0"]],
  [
    "stays on its loopback address if a person chose it",
    { isListenChosen: true },
    ["/ip4/127.0.0.1/tcp/0"],
  ],
])("a profile of an earlier release %s", async (_, chosen, listen) => {
  const profile = await setUpWith(WITHOUT_SCOPE)
  const before = await recordIn(profile)
  const of010 = { ...before.record, listen: ["/ip4/127.0.0.1/tcp/0"], ...chosen }
  before.storage.writeBlob("profile", sealRecord(of010, before.key))
  before.storage.close()

  await (await open({ profile, provider })).close()

  const { record, storage } = await recordIn(profile)
  storage.close()
  expect(record.listen).toEqual(listen)
})
