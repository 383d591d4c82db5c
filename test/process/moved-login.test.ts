// The real 0.9.0 meets a login that has moved to another server. Each server fails the test if it
// receives a token or a secret of the other one.

import { createRequire } from "node:module"
import { join } from "node:path"

import { beforeEach, describe, expect, onTestFinished, test } from "vitest"

import type * as Quorate from "../../src/index.ts"
import { sqliteJournal } from "../../src/io/storage/sqlite-journal.ts"
import { codeOf } from "../session/calls.ts"
import { Computer, movingApplication, refreshed } from "../session/login/app-updates.ts"
import { inBrowser } from "../session/login/mocked-login.ts"
import { open } from "../session/profiles.ts"
import { needsHistory, releasedPackage, withRelease } from "./released-package.ts"

const using: typeof open = async (options) => {
  const require = createRequire(join(releasedPackage("0.9.0").directory, "package.json"))
  const session = await (require("./dist/lib/index.js") as typeof Quorate).openSession({
    key: "file",
    ...options,
  })
  onTestFinished(() => session.close())
  return session
}

/** Resolves with the cause once the session has made an attempt. */
function failedRefresh(session: Quorate.Session): Promise<unknown> {
  return session
    .getToken({ mode: "force", failFast: true })
    .catch((error: Quorate.QuorateError) => error.statusCause)
}

/** A profile of 0.9.0 whose application was updated, and has logged in at the new server. */
async function updatedProfile() {
  const [application, desk] = [await movingApplication(), new Computer()]
  await inBrowser(await desk.start(application.v1, { using }))
  const updated = await desk.start(application.v2)
  await inBrowser(updated)
  return { ...application, desk, updated }
}

describe("0.9.0", { ...withRelease("0.9.0"), timeout: 120_000 }, () => {
  beforeEach((context) => needsHistory(context))

  test("on another device refreshes and revokes only its own server's tokens", async () => {
    const [{ a, b }, desk] = [await movingApplication(), new Computer()]
    // A device of 0.9.0 that has joined finds the endpoints only in the metadata.
    const v1 = { ...a.provider, issuer: a.issuer, tokenEndpoint: undefined }
    const v2 = { ...b.provider, issuer: b.issuer, tokenEndpoint: undefined, replaces: v1 }
    const first = await desk.start(v1)
    await inBrowser(first)
    const old = await new Computer().start(v1, { ...(await first.invite()), using })
    await inBrowser(old, { standby: true })
    const updated = await desk.start(v2)
    await inBrowser(updated)
    await expect.poll(() => old.status().epoch).toBe(2)

    expect(await failedRefresh(old)).toBe("prepare_failed")
    expect(await codeOf(inBrowser(old, { standby: true }))).toBe("KEY_UNUSABLE")
    expect(await refreshed(updated)).toBe("of-b-at2")
    await old.logout({ revoke: true })

    expect(a.revoked).toEqual(["of-a-rt2"])
    expect(b.tokenRequests()).toHaveLength(2)
  })

  test("after a rollback sends nothing, and leaves both logins to the update", async () => {
    const { a, desk, updated, v1, v2 } = await updatedProfile()
    await inBrowser(updated, { standby: true })

    expect(await failedRefresh(await desk.start(v1, { using }))).toBe("prepare_failed")

    const again = await desk.start(v2)
    expect(await refreshed(again)).toBe("of-b-at3")
    expect(again.status().standby).toBe("ready")
    const old = await desk.start(v1, { using })
    expect(await old.logout({ revoke: true })).toEqual({ revoked: false })
    expect(a.asked).toHaveLength(1)
  })

  test("after a rollback doesn't find a pending revocation", async () => {
    const { a, b, desk, updated, v1, v2 } = await updatedProfile()
    b.rejects = () => [503, {}]
    expect(await updated.logout({ revoke: true })).toEqual({ revoked: false })

    await (await desk.start(v1, { using })).logout({ revoke: true })
    expect(a.asked).toHaveLength(1)

    b.rejects = () => false
    await desk.start(v2)
    await expect.poll(() => b.revoked).toEqual(["of-b-rt1"])
  })

  test("after a rollback doesn't revoke a response that was left in the journal", async () => {
    const { a, b, desk, updated, v1 } = await updatedProfile()
    const [arrived, released] = [Promise.withResolvers<void>(), Promise.withResolvers<false>()]
    b.rejects = () => (arrived.resolve(), released.promise)
    refreshed(updated).catch(() => {})
    await arrived.promise
    const old = await using({ profile: desk.profile, provider: v1 })
    await updated.close()
    await expect.poll(() => codeOf(old.takeOver({ preview: true }))).toBe("none")
    released.resolve(false)
    const journal = sqliteJournal(join(desk.profile, "courier.db"))
    onTestFinished(() => journal.close())
    await expect.poll(() => journal.answered()).toHaveLength(1)

    await old.logout({ revoke: true })

    expect(a.asked).toHaveLength(1)
  })

  test("as the primary process gets no moved login, and the user isn't asked in vain", async () => {
    const [{ b, v1, v2 }, desk] = [await movingApplication(), new Computer()]
    const old = await desk.start(v1, { using })
    await inBrowser(old)
    const updated = await open({ profile: desk.profile, provider: v2 })

    expect(await codeOf(inBrowser(updated))).toBe("HOST_BUSY")
    expect(await codeOf(updated.login(b.mint()))).toBe("HOST_BUSY")

    expect(b.asked).toEqual([])
    expect(await refreshed(old)).toBe("of-a-at2")
  })

  test("as an IPC client can't take the login back", async () => {
    const { a, desk, updated, v1 } = await updatedProfile()
    const old = await using({ profile: desk.profile, provider: v1 })

    expect(await codeOf(old.login(a.mint()))).toBe("UPDATE_NEEDED")
    expect(await refreshed(updated)).toBe("of-b-at2")
  })

  test("refreshes a login with an added scope, but none that was made with fixed headers", async () => {
    const [{ v1 }, desk] = [await movingApplication(), new Computer()]
    await inBrowser(await desk.start(v1, { using }))

    await inBrowser(await desk.start({ ...v1, scope: "files" }))
    expect(await refreshed(await desk.start(v1, { using }))).toBe("of-a-at3")

    await inBrowser(await desk.start({ ...v1, headers: { "x-api-key": "key" } }))
    expect(await failedRefresh(await desk.start(v1, { using }))).toBe("prepare_failed")
  })
})
