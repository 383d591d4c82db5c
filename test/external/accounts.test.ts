// Many accounts in one process, with a real Redis, and the key that decrypts them.

import { beforeAll, expect, onTestFinished, test, vi } from "vitest"

import { openAccounts, openSession } from "../../src/index.ts"
import type { FleetKey } from "../../packages/fleet/src/types.ts"
import { type RedisServer, redisServer } from "../../cluster/stores/redis-server.ts"
import { startServer } from "../process/session/programs.ts"

let redis: RedisServer
beforeAll(async () => {
  vi.stubEnv("OLD_KEY", Buffer.alloc(32, 1).toString("base64"))
  vi.stubEnv("NEW_KEY", Buffer.alloc(32, 2).toString("base64"))
  redis = await redisServer()
  return () => redis.remove()
})

test("each account has its own token, and two processes need only one refresh for it", async () => {
  const { provider, server } = await startServer()
  const options = { cluster: { redis: redis.url }, key: "env:OLD_KEY", provider } as const
  const [one, other] = [await openAccounts(options), await openAccounts(options)]
  onTestFinished(async () => {
    await Promise.all([one.close(), other.close()])
  })
  for (const name of ["ada", "bob"]) await (await one.open(name)).login(await server.mint())

  const ada = await one.getToken("ada", { mode: "force" })
  await vi.waitFor(async () =>
    expect((await other.getToken("ada")).accessToken).toBe(ada.accessToken),
  )

  expect((await other.getToken("bob")).generation).toBe(1)
  expect(server.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
  await expect(other.getToken("carl")).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
  await expect(other.getToken("")).rejects.toMatchObject({ code: "INVALID_OPTIONS" })
})

test("an account can be opened again after it was closed, and calls to closed accounts fail", async () => {
  const { provider, server } = await startServer()
  const accounts = await openAccounts({
    cluster: { redis: redis.url },
    key: "env:OLD_KEY",
    provider,
  })
  const session = await accounts.open("dora")
  await session.login(await server.mint())
  const closing = session.close()

  expect((await accounts.getToken("dora")).generation).toBe(1)

  await closing
  await accounts.close()
  await expect(accounts.getToken("dora")).rejects.toMatchObject({ code: "CLOSED" })
})

test("a fleet's key is replaced while it runs", async () => {
  const { provider, server } = await startServer()
  const open = (key: FleetKey | readonly FleetKey[]) =>
    openSession({ cluster: { redis: redis.url, account: "emil" }, key, provider })
  const before = await open("env:OLD_KEY")
  await before.login(await server.mint())
  await before.close()
  await expect(open("env:NEW_KEY")).rejects.toMatchObject({ code: "KEY_UNUSABLE" })

  const between = await open(["env:NEW_KEY", "env:OLD_KEY"])
  await between.getToken({ mode: "force" })
  await between.close()
  const after = await open("env:NEW_KEY")
  onTestFinished(() => after.close())

  expect((await after.getToken()).generation).toBe(2)
})
