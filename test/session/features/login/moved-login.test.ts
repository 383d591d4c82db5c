// An update of the application moves to another server or client. Each server also fails the test
// if it receives a token or a secret of another one.

import { expect, test } from "vitest"

import { readCachedToken } from "../../../../src/session/profile/state/cached-token.ts"
import { codeOf } from "../../calls.ts"
import { open } from "../../profiles.ts"
import { Computer, ensured, movingApplication, namedServer, refreshed } from "./app-updates.ts"
import { inBrowser } from "./mocked-login.ts"

const REPLACED = { stage: "relogin", cause: "provider_replaced" }
const OUTDATED = { stage: "connecting", cause: "app_outdated" }

async function beforeUpdate() {
  const [application, desk] = [await movingApplication(), new Computer()]
  const [old, imported] = [await desk.start(application.v1), application.a.mint()]
  await old.login(imported)
  return { ...application, desk, imported, old }
}

async function afterUpdate() {
  const scene = await beforeUpdate()
  const updated = await scene.desk.start(scene.v2)
  await inBrowser(updated)
  return { ...scene, updated }
}

test("another server or client needs `replaces`, and the hint says so", async () => {
  const { b, desk, v1 } = await beforeUpdate()
  const error = { code: "PROVIDER_MISMATCH", hint: expect.stringContaining("provider.replaces") }

  await expect(open({ profile: desk.profile, provider: b.provider })).rejects.toMatchObject(error)
  await expect(desk.start({ ...v1, clientId: "next" })).rejects.toMatchObject(error)
  await expect(
    desk.start({ ...b.provider, replaces: { ...v1, clientId: "x" } }),
  ).rejects.toMatchObject(error)
})

test("the update gets no old token, and a rollback before its login loses nothing", async () => {
  const { desk, v1, v2 } = await beforeUpdate()

  const updated = await desk.start(v2)
  expect(await codeOf(updated.getToken())).toBe("LOGIN_REQUIRED")
  expect(updated.status()).toMatchObject(REPLACED)

  expect(await refreshed(await desk.start(v1))).toBe("of-a-at2")
})

test("one login serves all updated devices, and a device without the update says so", async () => {
  const { a, b, desk, old, v1, v2 } = await beforeUpdate()
  const laptop = new Computer()
  const behind = await laptop.start(v1, await old.invite())

  const updated = await desk.start(v2)
  expect((await ensured(updated)).map(({ origin }) => origin)).toEqual([b.issuer])
  await expect.poll(behind.status).toMatchObject(OUTDATED)
  for (const call of [
    () => behind.getToken(),
    () => ensured(behind),
    () => inBrowser(behind),
    () => behind.login(a.mint()),
  ])
    expect(await codeOf(call())).toBe("UPDATE_NEEDED")
  expect(await codeOf((await laptop.start()).getToken())).toBe("UPDATE_NEEDED")
  expect(await readCachedToken(laptop.profile)).toBeNull()
  expect(await refreshed(updated)).toBe("of-b-at2")

  const second = await laptop.start(v2)
  expect(await ensured(second)).toEqual([])
  await expect.poll(() => second.status().generation).toBe(2)
  expect(await second.getToken({ mode: "force" })).toMatchObject({
    accessToken: "of-b-at3",
    source: "refresh",
  })
  expect(a.asked).toEqual([])
})

test("a device that was off during the move doesn't ask for a second login", async () => {
  const { desk, old, v1, v2 } = await beforeUpdate()
  const laptop = new Computer()
  await (await laptop.start(v1, await old.invite())).close()
  await ensured(await desk.start(v2))

  const second = await laptop.start(v2)

  expect(await ensured(second)).toEqual([])
  expect((await second.getToken()).accessToken).toBe("of-b-at1")
})

test("two versions on one profile each get only the tokens of their own server", async () => {
  const { desk, old, v2 } = await beforeUpdate()
  const seen: unknown[] = []
  const updated = await open({ profile: desk.profile, provider: v2 })
  expect(await refreshed(old)).toBe("of-a-at2")
  expect(updated.status()).toMatchObject(REPLACED)
  old.subscribe((event) => {
    if (event.type === "token") seen.push(event.token)
  })

  await ensured(updated)

  expect(await refreshed(updated)).toBe("of-b-at2")
  expect(old.status()).toMatchObject(OUTDATED)
  expect(seen).toEqual([null])
})

test("a program without a provider, such as the CLI, follows the move", async () => {
  const { b, desk } = await afterUpdate()

  const command = await desk.start()

  expect(await readCachedToken(desk.profile)).toMatchObject({ accessToken: "of-b-at1" })
  expect(await refreshed(command)).toBe("of-b-at2")
  expect(command.status().server).toBe(b.provider.tokenEndpoint)
  expect(await command.logout({ revoke: true })).toEqual({ revoked: true })
  expect((await inBrowser(command)).origin).toBe(b.issuer)
  expect(await refreshed(command)).toBe("of-b-at4")
})

test("after a rollback the login waits for the update, and a logout leads back to the old server", async () => {
  const { b, desk, v1, v2 } = await afterUpdate()

  expect(await codeOf((await desk.start(v1)).getToken())).toBe("UPDATE_NEEDED")
  expect(await refreshed(await desk.start(v2))).toBe("of-b-at2")

  const old = await desk.start(v1)
  await old.logout({ revoke: "own" })
  await ensured(old)
  expect(b.revoked).toEqual(["of-b-rt2"])
  expect(await refreshed(old)).toMatch(/^of-a-/)
})

test("a second move works like the first, and a later version can drop `replaces`", async () => {
  const { desk, v1, v2 } = await afterUpdate()
  const c = await namedServer("c")

  expect(await ensured(await desk.start({ ...c.provider, replaces: [v1, v2] }))).toHaveLength(1)

  expect(await codeOf(ensured(await desk.start(v2)))).toBe("UPDATE_NEEDED")
  expect(await refreshed(await desk.start(c.provider))).toBe("of-c-at2")
})

test("the old server's tokens can't be imported for the new one", async () => {
  const { b, desk, imported, v2 } = await beforeUpdate()
  const updated = await desk.start(v2)

  expect(await codeOf(updated.login(imported))).toBe("LOGIN_REQUIRED")
  await updated.login(b.mint())
  await updated.login(imported)

  expect(await refreshed(updated)).toBe("of-b-at2")
})

test("the update revokes the old login and its standby login at the old server", async () => {
  const { a, desk, old, v2 } = await beforeUpdate()
  await old.login({ standby: true, tokens: a.mint() })

  expect(await (await desk.start(v2)).logout({ revoke: true })).toEqual({ revoked: true })

  expect(a.revoked.toSorted()).toEqual(["of-a-rt1", "of-a-rt2"])
})

test("a standby login ends with the move, even for the same account, and the next one is the new server's", async () => {
  const [{ a, b, v1, v2 }, desk] = [await movingApplication(), new Computer()]
  const idToken = `e30.${Buffer.from('{"sub":"user"}').toString("base64url")}.c2ln`
  const old = await desk.start(v1)
  await old.login({ ...a.mint(), id_token: idToken })
  await old.login({ standby: true, tokens: { ...a.mint(), id_token: idToken } })
  const updated = await desk.start(v2)
  expect(await codeOf(updated.login({ standby: true, tokens: b.mint() }))).toBe("LOGIN_REQUIRED")

  await updated.login({ ...b.mint(), id_token: idToken })
  expect(updated.status().standby).toBeUndefined()

  expect((await inBrowser(updated, { standby: true })).origin).toBe(b.issuer)
  await updated.logout({ revoke: true })
  expect(b.revoked.toSorted()).toEqual(["of-b-rt2", "of-b-rt3"])
})

test("the new client's secret is never offered to the old server, and an update can rotate it", async () => {
  const { a, b, desk, old, v2 } = await beforeUpdate()
  const updated = await open({ profile: desk.profile, provider: v2 })
  a.rejects = b.rejects = ({ form }) =>
    form.get("client_secret") !== "of-b-next" && [401, { error: "invalid_client" }]
  for (const _ of [1, 2]) expect(await codeOf(refreshed(old))).toBe("CLIENT_REFUSED")
  await updated.login(b.mint())
  expect(await codeOf(refreshed(updated))).toBe("CLIENT_REFUSED")
  await updated.close()

  const rotated = await desk.start({ ...v2, clientSecret: "of-b-next" })

  await expect.poll(() => rotated.status().generation).toBe(2)
})

test("the update joins with a ticket of the old version, and moves the login", async () => {
  const { old, v2 } = await beforeUpdate()

  const joined = await new Computer().start(v2, await old.invite())

  expect(await ensured(joined)).toHaveLength(1)
  expect(await refreshed(joined)).toBe("of-b-at2")
})

test("the old version joins a cluster that the update has founded, and sends nothing", async () => {
  const [{ b, v1, v2 }, laptop] = [await movingApplication(), new Computer()]
  const founder = await new Computer().start(v2)
  await founder.login(b.mint())

  const joined = await laptop.start(v1, await founder.invite())

  expect(await codeOf(refreshed(joined))).toBe("UPDATE_NEEDED")
  expect(b.asked).toEqual([])
  expect(await refreshed(await laptop.start(v2))).toBe("of-b-at2")
})

test("a device that joins without a provider uses a moved login once it is given that provider", async () => {
  const { b, updated, v1 } = await afterUpdate()
  const joined = await new Computer().start(undefined, await updated.invite())
  expect(await codeOf(refreshed(joined))).toBe("UPDATE_NEEDED")
  expect(await codeOf(joined.setProvider(v1))).toBe("PROVIDER_MISMATCH")

  await joined.setProvider(b.provider)

  expect(await refreshed(joined)).toBe("of-b-at2")
})

test("a response that arrives after the logout is revoked at the server that it came from", async () => {
  const { b, updated } = await afterUpdate()
  const [arrived, released] = [Promise.withResolvers<void>(), Promise.withResolvers<false>()]
  b.rejects = ({ path }) => path === "/token" && (arrived.resolve(), released.promise)
  refreshed(updated).catch(() => {})
  await arrived.promise

  await updated.logout({ revoke: true })
  released.resolve(false)

  await expect.poll(() => b.revoked).toContain("of-b-rt2")
})
