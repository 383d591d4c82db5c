// @module-tag long

// An update, or the user, names a new URL for the storage witness.

import { expect, test } from "vitest"

import { describeError } from "../../src/core/status/describe-error.ts"
import type { Session } from "../../src/index.ts"
import { type Bucket, startBucket } from "../helpers/bucket.ts"
import { directory, loggedIn, open, server } from "./profiles.ts"

const clusterAt = (witnessStorage?: string, accessKeyId = "key") => ({
  listen: ["127.0.0.1:0"],
  witnessKeys: { accessKeyId, secretAccessKey: "secret" },
  witnessStorage,
})

async function untilSetUp(...sessions: readonly Session[]): Promise<void> {
  const stateOf = (session: Session): unknown => {
    const { members, storageWitness, storageWitnessWarning } = session.status()
    const voters = members.filter(({ role }) => role === "voter")
    return [voters.length, storageWitness, storageWitnessWarning]
  }
  for (const one of sessions) await expect.poll(() => stateOf(one)).toEqual([3, "ok", undefined])
}

/** Two profiles that vote beside `old`. Both are closed. */
async function paired(): Promise<{ desk: string; laptop: string; old: Bucket; next: Bucket }> {
  const [old, next, laptop] = [await startBucket(), await startBucket(), directory()]
  const cluster = clusterAt(old.url)
  const { profile: desk, session } = await loggedIn(await server(), { cluster })
  const joined = await open({ profile: laptop, ticket: (await session.invite()).ticket, cluster })
  await untilSetUp(session, joined)
  await joined.close()
  await session.close()
  return { desk, laptop, old, next }
}

/** Refreshes while the other device is off. Returns the warning about the storage. */
async function refreshAlone(profile: string, url?: string, keyId?: string): Promise<unknown> {
  const session = await open({ profile, cluster: clusterAt(url, keyId) })
  await session.getToken({ mode: "force", timeoutMs: 50_000 })
  const { storageWitnessWarning } = session.status()
  await session.close()
  return storageWitnessWarning
}

async function move(session: Session, to: Bucket): Promise<void> {
  await expect
    .poll(() => session.status().members.every((one) => one.self || one.connected))
    .toBe(true)
  await session.removeMember(session.status().members.find(({ name }) => name === "storage")!.id)
  await session.setWitnessStorage(to.url)
}

function copy(from: Bucket, to: Bucket): void {
  for (const [name, bytes] of from.objects) to.objects.set(name, bytes)
}

test('the storage moves as "Ship and update" describes', async () => {
  const { desk, laptop, next, old } = await paired()
  expect(await refreshAlone(desk, next.url)).toBe("other_url")
  expect(await refreshAlone(laptop, old.url)).toBeUndefined()

  const first = await open({ profile: desk, cluster: clusterAt(next.url) })
  const second = await open({ profile: laptop, cluster: clusterAt(next.url) })
  await move(first, next)
  await untilSetUp(first, second)
  await second.close()
  await first.close()

  old.keyId = "deleted"
  for (const profile of [laptop, desk])
    expect(await refreshAlone(profile, next.url)).toBeUndefined()
})

test("a device follows a move, even if its first call to the new URL fails", async () => {
  const { desk, laptop, next, old } = await paired()
  const first = await open({ profile: desk, cluster: clusterAt(next.url) })
  const second = await open({ profile: laptop, cluster: clusterAt(old.url) })
  await move(first, next)
  await untilSetUp(first)
  const { generation } = await first.getToken({ mode: "force" })
  await expect.poll(() => second.status().generation).toBe(generation)
  await second.close()
  await first.close()

  next.refusals.push([403, "AccessDenied"])
  expect(await refreshAlone(laptop, next.url)).toBeUndefined()
})

test("a copy is refused, even if a call to the saved URL fails", async () => {
  const { desk, laptop, next, old } = await paired()
  copy(old, next)
  old.refusals.push([403, "AccessDenied"])
  expect(await refreshAlone(desk, next.url)).toBe("other_url")

  const session = await open({ profile: laptop, cluster: clusterAt() })
  await session.getToken({ mode: "force" })
  copy(old, next)
  const refusal = { problem: "storage_elsewhere" }
  await expect(session.setWitnessStorage(next.url)).rejects.toMatchObject(refusal)
  old.keyId = "an outage"
  await expect(session.setWitnessStorage(next.url)).rejects.toMatchObject(refusal)
})

test("another URL of the same storage works, also with new credentials", async () => {
  const { desk, laptop, old } = await paired()
  const url = `${old.url}&region=other`
  old.keyId = "new"

  expect(await refreshAlone(desk, url, "new")).toBeUndefined()
  const session = await open({ profile: laptop, cluster: clusterAt(undefined, "new") })
  await session.setWitnessStorage(url)
  await untilSetUp(session)
})

test(
  "a renamed host works, and a device that still reaches the old one follows",
  { tags: "full" },
  async () => {
    const { desk, laptop, next, old } = await paired()
    old.keyId = "shut down"
    copy(old, next)
    expect(await refreshAlone(desk, next.url)).toBeUndefined()

    old.keyId = "key"
    expect(await refreshAlone(laptop, next.url)).toBeUndefined()
  },
)

test.for(["/bucket", "/bucket/"])(
  "a first setup refuses an endpoint that ends in %s, and its corrected URL works",
  async (end) => {
    const bucket = await startBucket()
    const { session } = await loggedIn(await server(), { cluster: clusterAt() })

    const error = await session
      .setWitnessStorage(`${bucket.url}${end}&region=auto`)
      .catch((one) => one)

    const corrected = `${bucket.url}&region=auto`
    expect(error).toMatchObject({ code: "INVALID_OPTIONS", hint: `use the URL "${corrected}"` })
    expect(describeError(error).text).toContain("bucket's name")
    expect(bucket.methods).toEqual([])
    await session.setWitnessStorage(corrected)
    expect(session.status().storageWitness).toBe("ok")
  },
)

test("a second device may use such an endpoint if the witness is already there", async () => {
  const bucket = await startBucket()
  const url = `${bucket.url}/bucket`
  const { session } = await loggedIn(await server(), { cluster: clusterAt(url) })
  await expect.poll(() => session.status().storageWitness).toBe("ok")
  const { ticket } = await session.invite()
  const joined = await open({ profile: directory(), ticket, cluster: clusterAt() })
  await joined.getToken()

  await joined.setWitnessStorage(url)

  await untilSetUp(session, joined)
  for (const name of bucket.objects.keys()) expect(name).toMatch(/^\/bucket\/bucket\/key\//)
})
