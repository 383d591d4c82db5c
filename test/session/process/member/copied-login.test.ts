// The folder of the only device is copied with its key, or restored from a backup. Nobody else
// knows what such a copy has forgotten.

import { rm } from "node:fs/promises"

import { expect, onTestFinished, test } from "vitest"

import { directory, loggedIn, login, open, server } from "../../profiles.ts"
import { copyProfile, untilUnused } from "../../../helpers/folders.ts"

test("a copied login is refreshed only after the user has agreed, and the original continues", async () => {
  const as = await server()
  const { profile, session } = await loggedIn(as)
  await session.close()
  const copy = directory()
  copyProfile(profile, copy)

  const [one, other] = [await open({ profile }), await open({ profile: copy })]

  expect((await one.getToken({ mode: "force" })).generation).toBe(2)
  const refused = other.getToken({ mode: "force", timeoutMs: 500 })
  await expect(refused).rejects.toMatchObject({ kind: "retryable" })
  await expect.poll(() => other.status().cause).toBe("restored")
  expect(await other.takeOver({ preview: true })).toMatchObject({ type: "risky" })
  expect(as.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})

test("a copied login continues after a takeover if the original folder is no longer used", async () => {
  const as = await server()
  const { profile, session } = await loggedIn(as)
  await session.close()
  const copy = directory()
  copyProfile(profile, copy)
  const moved = await open({ profile: copy })
  onTestFinished(() => moved.close())

  await moved.takeOver()

  await expect.poll(() => moved.status().generation).toBe(2)
  expect((await moved.getToken({ mode: "force" })).generation).toBe(3)
})

test("a login that was restored from a backup never sends its old refresh token, and a new login there lasts", async () => {
  const as = await server()
  const { profile, session } = await loggedIn(as)
  await session.close()
  const backup = directory()
  copyProfile(profile, backup)
  const later = await open({ profile })
  expect((await later.getToken({ mode: "force" })).generation).toBe(2)
  await later.close()
  await untilUnused(profile)
  // On Windows the refresh worker may still be running.
  await rm(profile, { recursive: true, maxRetries: 35 })
  copyProfile(backup, profile)

  const restored = await open({ profile })
  const refused = restored.getToken({ mode: "force", timeoutMs: 500 })
  await expect(refused).rejects.toMatchObject({ kind: "retryable" })
  expect(as.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0, familiesRevoked: 0 })
  await login(as, restored)
  await restored.close()
  const again = await open({ profile })

  expect((await again.getToken({ mode: "force" })).generation).toBe(2)
  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
})
