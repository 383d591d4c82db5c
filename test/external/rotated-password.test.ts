// What happens to the processes of a fleet while Redis rejects their password, because its operator
// is replacing it.

import { Redis } from "ioredis"
import { expect, onTestFinished, test, vi } from "vitest"

import { redisFleetStore } from "../../packages/fleet/src/stores/redis.ts"
import { parseFleetOptions } from "../../packages/fleet/src/wire/options.ts"
import { OpenAccounts } from "../../packages/fleet/src/accounts.ts"
import { Fleet } from "../../packages/fleet/src/fleet.ts"
import type { Session } from "../../src/session/contracts/types.ts"
import { redisServer } from "../../cluster/stores/redis-server.ts"
import { login, server } from "../session/profiles.ts"

test("processes of a fleet continue by themselves when Redis accepts their password again", async () => {
  const redis = await redisServer()
  onTestFinished(() => redis.remove())
  const operator = new Redis(redis.port, "127.0.0.1")
  onTestFinished(() => operator.disconnect())
  /** Connections that have logged in stay open, so this closes them. */
  const setPassword = async (password: string): Promise<void> => {
    await operator.config("SET", "requirepass", password)
    for (const type of ["normal", "pubsub"]) {
      await operator.call("CLIENT", "KILL", "TYPE", type, "SKIPME", "yes")
    }
  }
  await setPassword("old")
  const as = await server()
  const url = `redis://:old@127.0.0.1:${redis.port}`
  const open = async (): Promise<Session> => {
    const provider = { issuer: as.issuer, clientId: as.clientId }
    const options = parseFleetOptions(
      { cluster: { redis: url }, key: "env:NOT_READ", provider },
      true,
    )
    const fleet = new Fleet(options, redisFleetStore(url), [new Uint8Array(32)], null)
    const accounts = new OpenAccounts(fleet)
    onTestFinished(() => accounts.close())
    return accounts.open("acme")
  }
  const [busy, idle] = [await open(), await open()]
  await login(as, busy)
  await vi.waitFor(() => expect(idle.status().generation).toBe(1))

  await setPassword("new")

  const asked = busy.getToken({ mode: "force", timeoutMs: 1_000 })
  await expect(asked).rejects.toMatchObject({ code: "TIMEOUT" })
  expect((await busy.getToken()).generation).toBe(1)
  expect(as.counters().posts).toBe(0)

  await setPassword("old")
  await vi.waitFor(async () => expect((await busy.getToken({ mode: "force" })).generation).toBe(2))
  await vi.waitFor(() => expect(idle.status()).toMatchObject({ generation: 2, stage: "ready" }))
  expect(as.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})
