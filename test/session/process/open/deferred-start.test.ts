// Sessions with `waitForMember: false`, where no member has left a record.

import { expect, onTestFinished, test, vi } from "vitest"

import { joinCluster, type SessionOptions } from "../../../../src/index.ts"
import { systemClock } from "../../../../src/io/machine/clock.ts"
import { profileDirectory } from "../../../../src/io/machine/profile.ts"
import { PrimaryElection } from "../../../../src/session/process/election/primary-election.ts"
import { deleteResting } from "../../../../src/session/profile/state/resting.ts"
import { directory, loggedIn, open, server } from "../../profiles.ts"

/** A closed profile with a valid token. */
async function stored() {
  onTestFinished(() => void vi.restoreAllMocks())
  const as = await server()
  const { profile, session } = await loggedIn(as)
  const { accessToken } = await session.getToken()
  await session.close()
  deleteResting(profileDirectory(profile))
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const early = (more: Partial<SessionOptions> = {}) =>
    open({ profile, provider, waitForMember: false, ...more })
  return { accessToken, as, early, profile, provider }
}

test("the stored token comes before the member, which then starts by itself", async () => {
  const { accessToken, early } = await stored()
  const session = await early()

  expect(await session.getToken()).toMatchObject({ accessToken, source: "cache" })
  expect(session.status()).toMatchObject({ stage: "ready", cause: "starting", members: [] })
  await expect.poll(() => session.status().quorum, { timeout: 20_000 }).toBe(true)
})

test("a rejected token is replaced by one refresh, and the caller's signal counts", async () => {
  const { accessToken: rejected, as, early } = await stored()
  const session = await early()
  const stop = new AbortController()

  const aborted = session.getToken({ rejected, signal: stop.signal })
  stop.abort()

  await expect(aborted).rejects.toMatchObject({ name: "AbortError" })
  expect(await session.getToken({ rejected })).toMatchObject({ generation: 2 })
  expect(as.counters()).toMatchObject({ posts: 1, refreshes: 1 })
})

test("other calls wait for the member, and no token follows a logout", async () => {
  const { early } = await stored()
  const first = await early()
  await first.ensureLogin()
  expect(first.status().members).toHaveLength(1)
  await first.close()

  const second = await early()
  await second.logout()
  await expect(second.getToken()).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
  await second.close()

  await expect((await early()).getToken()).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
})

test("a session that closes at once starts no member, and a later close frees the profile", async () => {
  const { early } = await stored()
  const take = vi.spyOn(PrimaryElection.prototype, "take")
  const first = await early()
  await first.close()
  await expect(first.logout()).rejects.toMatchObject({ code: "CLOSED" })
  expect(take).not.toHaveBeenCalled()

  const second = await early()
  second.resume()
  await second.close()
  await early({ waitForMember: true })

  expect(take.mock.contexts.map((one) => (one as PrimaryElection).role)).toEqual([
    "primary",
    "primary",
  ])
})

test("after a failed start, each call throws its error", async () => {
  const session = await (await stored()).early({ fallback: "often" as never })

  await expect(session.logout()).rejects.toMatchObject({ code: "INVALID_OPTIONS" })
  await expect(session.getToken()).rejects.toMatchObject({ code: "INVALID_OPTIONS" })
  expect(session.status()).toMatchObject({ stage: "connecting", cause: "invalid_options" })
})

test("the member starts first after a change of the provider, a boot or the token's expiry", async () => {
  const { early, profile, provider } = await stored()
  const membersAtOnce = async (more?: Partial<SessionOptions>): Promise<number> => {
    deleteResting(profileDirectory(profile))
    const session = await early(more)
    const { members } = session.status()
    await session.close()
    return members.length
  }

  await expect(early({ provider: { ...provider, clientId: "other" } })).rejects.toMatchObject({
    code: "PROVIDER_MISMATCH",
  })
  expect(await membersAtOnce({ provider: { ...provider, scope: "mail" } })).toBe(1)
  vi.spyOn(systemClock, "bootId").mockReturnValue("next")
  expect(await membersAtOnce()).toBe(1)
  expect(await membersAtOnce()).toBe(0)
  vi.spyOn(systemClock, "wallMs").mockImplementation(() => Date.now() + 86_400_000)
  expect(await membersAtOnce()).toBe(1)
})

test("on a paired device, only the version whose client has the login gets the token", async () => {
  const as = await server()
  const old = { issuer: as.issuer, clientId: "old" }
  const provider = { issuer: as.issuer, clientId: as.clientId, replaces: [old] }
  const cluster = { listen: ["/ip4/127.0.0.1/tcp/0"] }
  const { session: inviter } = await loggedIn(as, { cluster, provider })
  const profile = directory()
  await joinCluster({ ...cluster, profile, key: "file", ticket: (await inviter.invite()).ticket })
  const paired = await open({ profile, provider })
  const { accessToken } = await paired.getToken()
  await paired.close()
  await (await open({ profile, provider: old })).close()

  const outdated = await open({ profile, provider: old, waitForMember: false })
  await expect(outdated.getToken()).rejects.toMatchObject({ code: "UPDATE_NEEDED" })
  const current = await open({ profile, provider, waitForMember: false })
  expect(current.peekToken()).toMatchObject({ accessToken })
})
