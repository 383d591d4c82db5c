// A client secret is changed at the provider, for example because a stolen device knows the old
// one.

import { expect, onTestFinished, test } from "vitest"

import { readTokens } from "../../../../src/core/oauth/answers/tokens.ts"
import type { ProviderOptions, Session } from "../../../../src/index.ts"
import { openProfileDirectory } from "../../../../src/io/machine/profile.ts"
import { joinCluster } from "../../../../src/session/process/join/join.ts"
import { prepareJoin } from "../../../../src/session/features/invite/prepare-join.ts"
import { openKey, readRecord } from "../../../../src/session/profile/setup/settings.ts"
import { sqliteView } from "../../../../src/io/storage/sqlite.ts"
import type { AuthorizationServer } from "../../../../cluster/authorization-server/start.ts"
import { codeOf } from "../../calls.ts"
import { directory, open, server } from "../../profiles.ts"

interface Place {
  readonly as: AuthorizationServer
  readonly profile: string
  readonly client: (clientSecret: string) => ProviderOptions
  readonly good: string
}

/**
 * A server, and a folder for a profile. `client` returns the client's settings with a given secret,
 * and `good` is the secret that the server accepts.
 */
async function place(): Promise<Place> {
  const as = await server()
  const { clientId, clientSecret } = as.clients.basic
  const client = (secret: string): ProviderOptions => ({
    issuer: as.issuer,
    clientId,
    clientSecret: secret,
  })
  return { as, profile: directory(), client, good: clientSecret ?? "" }
}

async function login({ as }: Place, session: Session): Promise<void> {
  const minted = await as.mint({ clientId: as.clients.basic.clientId })
  await session.login(readTokens({ ...minted }).tokens, Date.now())
}

const generation = async (session: Session): Promise<number> =>
  (await session.getToken({ mode: "force" })).generation

test("a new client secret replaces the old one, and a later login does not bring the old one back", async () => {
  const at = await place()
  const session = await open({ profile: at.profile, provider: at.client("old") })
  await login(at, session)
  expect(await codeOf(generation(session))).toBe("CLIENT_REFUSED")

  await session.setProvider(at.client(at.good))
  expect(await generation(session)).toBe(2)
  await login(at, session)

  expect(await generation(session)).toBe(2)
  const other = session.setProvider({ ...at.client(at.good), clientId: "another" })
  expect(await codeOf(other)).toBe("PROVIDER_MISMATCH")
})

test("a program with a new client secret replaces the cluster's once the server rejects the old one", async () => {
  const at = await place()
  const before = await open({ profile: at.profile, provider: at.client("old") })
  await login(at, before)
  await before.close()

  const updated = await open({ profile: at.profile, provider: at.client(at.good) })
  expect(await generation(updated)).toBe(2)
  await updated.close()
  const outdated = await open({ profile: at.profile, provider: at.client("old") })

  expect(await generation(outdated)).toBe(3)
})

test("a client secret can be changed on a joined device, which can then log in by itself", async () => {
  const at = await place()
  const founder = await open({ profile: at.profile, provider: at.client("old") })
  await login(at, founder)
  const { ticket } = await founder.invite()
  const profile = directory()
  await joinCluster({ profile, ticket, key: "file" })
  const joined = await open({ profile })
  await expect.poll(() => joined.status().generation).toBe(1)

  await joined.setProvider(at.client(at.good))

  expect(await generation(joined)).toBe(2)
  const files = openProfileDirectory(profile)
  const record = readRecord(sqliteView(files.stateDb), await openKey(files))
  expect(record?.provider).toMatchObject({ clientSecret: at.good })
})

test("after removing a device that knows the client secret, the result says that a new secret is needed", async () => {
  const at = await place()
  const session = await open({ profile: at.profile, provider: at.client(at.good) })
  await login(at, session)
  const joining = await prepareJoin({ profile: directory(), key: "file" })
  onTestFinished(() => joining[Symbol.dispose]())
  await session.admitMember(joining.newcomer)
  const id = session.status().members.find(({ self }) => !self)?.id ?? ""

  expect(await session.removeMember(id)).toEqual({ revoked: null, knowsClientSecret: true })
})
