// Three devices with real files, sockets and keys, at a real authorization server. Their disks show
// how hardening changes the token keys.

import { join } from "node:path"
import { expect, onTestFinished, test, vi } from "vitest"
import { HYBRID_WRAP_TAG } from "../../src/core/refresh/state/token-keys.ts"
import type { KeySet } from "../../src/core/refresh/types.ts"
import { prepareJoin, type Session } from "../../src/index.ts"
import { joinCluster } from "../../src/session/process/join/join.ts"
import { isUntouched } from "../../src/session/profile/state/joinable.ts"
import { openProfileDirectory } from "../../src/io/machine/profile.ts"
import { sqliteView } from "../../src/io/storage/sqlite.ts"
import { decodeEntryWithoutSignature } from "../../src/io/wire/signed.ts"
import { decodeSnapshotState } from "../../src/member/state/snapshot-check.ts"
import { directory, loggedIn, open, server } from "./profiles.ts"

async function joined(session: Session): Promise<{ session: Session; profile: string }> {
  const profile = directory()
  const { ticket } = await session.invite()
  await joinCluster({ profile, ticket, key: "file" })
  return { session: await open({ profile }), profile }
}

/** All sets of token keys on this disk. A snapshot can replace their entries at any time. */
function keySets(profile: string): readonly KeySet[] {
  const stored = sqliteView(join(profile, "state.db")).load()
  if (stored === null) return []
  const logged = stored.entries.flatMap((one) => {
    const entry = one.type === "app" ? decodeEntryWithoutSignature(one.data) : null
    return entry?.type === "keys" ? [entry.keys] : []
  })
  return [...(decodeSnapshotState(stored.snapshot.data)?.keys ?? []), ...logged]
}

test("three devices encrypt their token keys against quantum computers, and can still read each other's tokens", async () => {
  const as = await server()
  const { profile, session: desk } = await loggedIn(as)
  const laptop = await joined(desk)
  const phone = await joined(desk)
  const all = [desk, laptop.session, phone.session]
  await expect.poll(() => desk.status().members.filter((one) => one.connected).length).toBe(3)

  await expect
    .poll(() => all.map((one) => [one.status().hardened, one.status().withoutHybridKey]))
    .toEqual([1, 2, 3].map(() => [true, []]))
  await expect.poll(() => keySets(profile).at(-1)?.wraps[0]?.refresh?.[0]).toBe(HYBRID_WRAP_TAG)
  const wraps = keySets(profile).at(-1)?.wraps ?? []
  const { generation } = await phone.session.getToken({ mode: "force" })
  await phone.session.close()
  const again = await open({ profile: phone.profile })
  const atOnce = await again.getToken({ mode: "cached-only" })

  expect(atOnce.generation).toBe(generation)
  expect(desk.status().withoutHybridKey).toBeUndefined()
  expect(wraps.map(({ access, refresh }) => [access, refresh?.[0]])).toEqual(
    wraps.map(() => [null, HYBRID_WRAP_TAG]),
  )
  for (const one of [desk, laptop.session, again])
    await expect.poll(async () => (await one.getToken()).generation).toBe(generation)
  expect(as.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
})

test("a program may admit a device with joining.describe() or joining.newcomer", async () => {
  const warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {})
  onTestFinished(() => warned.mockRestore())
  const as = await server()
  const { session } = await loggedIn(as)
  await session.harden()
  await expect.poll(() => session.status().withoutHybridKey).toEqual([])
  await session.getToken({ mode: "force" })
  await expect.poll(() => session.status().withoutHybridKey).toBeUndefined()
  const other = directory()
  {
    using joining = await prepareJoin({ profile: other, key: "file" })
    joining.complete(await session.admitMember(await joining.describe()))
  }

  const { accessToken } = await session.getToken()
  expect((await (await open({ profile: other })).getToken()).accessToken).toBe(accessToken)
  expect(session.status().withoutHybridKey).toBeUndefined()

  const third = directory()
  {
    using joining = await prepareJoin({ profile: third, key: "file" })
    joining.complete(await session.admitMember(joining.newcomer))
    expect(session.status().withoutHybridKey).toEqual([`${joining.newcomer.key}.1`])
  }
  const joiner = await open({ profile: third })
  expect((await joiner.getToken()).accessToken).toBe(accessToken)

  // The new member publishes its key itself.
  await expect.poll(() => session.status().withoutHybridKey).toEqual([])
  await expect.poll(() => keySets(third).at(-1)?.wraps.length).toBe(3)
  await joiner.getToken({ mode: "force" })
  await expect.poll(() => session.status().withoutHybridKey).toBeUndefined()
  expect(warned).not.toHaveBeenCalled()
  expect(as.counters()).toMatchObject({ refreshes: 2, tokensSentTwice: 0 })
})

test("a hardened profile without a login may still join another cluster", async () => {
  const as = await server()
  const { session: desk } = await loggedIn(as)
  const profile = directory()
  const empty = await open({ profile, provider: { issuer: as.issuer, clientId: as.clientId } })
  await empty.harden()
  await expect.poll(() => keySets(profile).at(-1)?.wraps[0]?.refresh?.[0]).toBe(HYBRID_WRAP_TAG)
  await empty.close()

  expect(isUntouched(openProfileDirectory(profile))).toBe(true)
  await joinCluster({ profile, ticket: (await desk.invite()).ticket, key: "file" })
})
