// A profile joins the cluster of another one, over real sockets and with real files.

import { expect, test, vi } from "vitest"

import { openSession, prepareJoin, type Session } from "../../../../src/index.ts"
import { copyProfile } from "../../../helpers/folders.ts"
import { directory, loggedIn, open, server } from "../../profiles.ts"

/** Lets a new profile join and opens it. */
async function joined(by: Session, name: string): Promise<{ session: Session; profile: string }> {
  const profile = directory()
  {
    using joining = await prepareJoin({ profile, name, key: "file" })
    joining.complete(await by.admitMember(joining.newcomer))
  }
  return { session: await open({ profile }), profile }
}

const generationOf = (session: Session): number => session.status().generation

test("a second device has the first one's token at once, can refresh it, and finds the first one again after a restart", async () => {
  const as = await server()
  const first = await loggedIn(as, { name: "first" })

  const second = await joined(first.session, "second")

  const { accessToken, source } = await second.session.getToken()
  expect([accessToken, source]).toEqual([(await first.session.getToken()).accessToken, "adopted"])
  const members = second.session.status().members.map(({ name, role }) => `${name} ${role}`)
  expect(members).toEqual(["first voter", "second learner"])

  const newer = await second.session.getToken({ mode: "force" })
  expect(newer).toMatchObject({ generation: 2 })
  await vi.waitFor(() => expect(generationOf(first.session)).toBe(2))

  await Promise.all([first.session.close(), second.session.close()])
  const again = await Promise.all([
    open({ profile: first.profile }),
    open({ profile: second.profile }),
  ])
  await again[1].getToken({ mode: "force" })
  await vi.waitFor(() => expect(again.map(generationOf)).toEqual([3, 3]))
  expect(as.counters()).toMatchObject({ refreshes: 2, posts: 2 })
})

test("a profile that already belongs to a cluster cannot join another, and an interrupted join can be repeated", async () => {
  const as = await server()
  const { session, profile } = await loggedIn(as)
  await session.close()
  await expect(prepareJoin({ profile, key: "file" })).rejects.toMatchObject({
    code: "ALREADY_INITIALIZED",
  })

  const other = directory()
  const keys: string[] = []
  for (let time = 0; time < 2; time += 1) {
    using joining = await prepareJoin({ profile: other, key: "file" })
    keys.push(joining.newcomer.key)
  }
  expect(keys[0]).toBe(keys[1])
  await expect(openSession({ profile: other })).rejects.toMatchObject({ code: "NOT_INITIALIZED" })
})

test("a profile that was set up before keeps its member, and applies with one new key, because a ticket works only with the same keys again", async () => {
  const as = await server()
  const profile = directory()
  const unused = await open({ profile, provider: { issuer: as.issuer, clientId: as.clientId } })
  const [own] = unused.status().members
  await unused.close()
  const keys: string[] = []
  for (let time = 0; time < 2; time += 1) {
    // The response to the ticket is lost.
    using joining = await prepareJoin({ profile, key: "file" })
    keys.push(joining.newcomer.key)
  }

  expect(new Set([...keys, own?.id.split(".")[0]]).size).toBe(2)
  expect(keys[1]).toBe(keys[0])
  expect((await open({ profile })).status().members).toMatchObject([{ id: own?.id }])
})

test("a joined profile opens for the cluster's client, and for no other", async () => {
  const as = await server()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const first = await loggedIn(as)
  const { profile, session } = await joined(first.session, "second")
  await session.getToken()
  const others = async (): Promise<readonly string[]> =>
    Promise.all(
      [{ clientId: "another" }, { replayPolicy: "reject" }].map((other) =>
        open({ profile, provider: { ...provider, ...other } }).then(
          () => "opened",
          (error: unknown) => String(error),
        ),
      ),
    )
  const refusals = [/another clientId/, /^opened$/].map((one) => expect.stringMatching(one))

  // First another session of the profile is its primary process. Then the process is the primary
  // process itself, and nobody has told it the settings since it started.
  expect(await others()).toEqual(refusals)
  await open({ profile, provider })
  await first.session.close()
  await session.close()
  expect(await others()).toEqual(refusals)
})

test("an admission is valid for one profile only", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  using invited = await prepareJoin({ profile: directory(), key: "file" })
  const admission = await session.admitMember(invited.newcomer)
  using other = await prepareJoin({ profile: directory(), key: "file" })

  expect(() => other.complete(admission)).toThrow(/another profile/)
  expect(() => other.complete(new Uint8Array([1, 2, 3]))).toThrow(/isn't an admission/)
})

/** The original has to call three times, after pauses that grow to a minute. */
const SHUT_OUT = { timeout: 200_000 }

test(
  "a copied profile continues as a new member, the original is removed, and both say why",
  { tags: "full" },
  async () => {
    const as = await server()
    const first = await loggedIn(as, { name: "first" })
    const second = await joined(first.session, "second")
    await second.session.getToken()
    await second.session.close()
    const copy = directory()
    copyProfile(second.profile, copy)

    const copied = await open({ profile: copy })
    const ids = (session: Session): readonly string[] =>
      session.status().members.map(({ id, name }) => `${name}.${id.split(".")[1]}`)
    await vi.waitFor(() => expect(ids(copied)).toEqual(["first.1", "second.2"]))
    expect(await copied.getToken({ mode: "force" })).toMatchObject({ generation: 2 })

    const original = await open({ profile: second.profile })
    const removed = { cause: "removed", copied: true }
    await vi.waitFor(() => expect(original.status()).toMatchObject(removed), SHUT_OUT)
    await vi.waitFor(() => expect(copied.status().copied).toBe(true), SHUT_OUT)
    await expect(original.getToken()).rejects.toMatchObject({ code: "NOT_A_MEMBER" })
    expect(ids(first.session)).toEqual(["first.1", "second.2"])
  },
)

test(
  "a device that refreshes while a copy of its profile takes its place still passes on the new pair",
  { tags: "long" },
  async () => {
    const as = await server()
    const first = await loggedIn(as)
    const second = await joined(first.session, "second")
    await second.session.getToken()
    await second.session.close()
    const copy = directory()
    copyProfile(second.profile, copy)
    const original = await open({ profile: second.profile })
    // Before that, the other device would refresh.
    await vi.waitFor(() => expect(original.status().members[0]?.connected).toBe(true))
    as.knobs.delayAfterCommitMs = 5_000
    // This call may fail, because the device is shut out meanwhile.
    const asked = original.getToken({ mode: "force" }).catch(() => {})
    await vi.waitFor(() => expect(as.counters().posts).toBe(1))

    await open({ profile: copy })
    await vi.waitFor(() => expect(first.session.status().cause).toBe("in_doubt"), SHUT_OUT)
    await asked

    await vi.waitFor(() => expect(generationOf(first.session)).toBeGreaterThan(1), SHUT_OUT)
    expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
  },
)

test(
  "a device that is removed during its refresh still passes on the new pair, so the login continues",
  { tags: "long" },
  async () => {
    const as = await server()
    const first = await loggedIn(as)
    const second = await joined(first.session, "second")
    await second.session.getToken()
    as.knobs.delayAfterCommitMs = Infinity
    // This call fails, because the device is removed meanwhile.
    const asked = second.session.getToken({ mode: "force" }).catch(() => {})
    await vi.waitFor(() => expect(as.counters().posts).toBe(1))

    const { id } = second.session.status().members.find(({ self }) => self) ?? { id: "" }
    await first.session.removeMember(id, { holderIsGone: true })
    as.knobs.delayAfterCommitMs = 0
    await asked

    await vi.waitFor(() => expect(generationOf(first.session)).toBeGreaterThan(1))
    expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
  },
)
