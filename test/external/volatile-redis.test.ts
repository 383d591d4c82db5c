// A Redis with neither an append-only file nor a replica returns to its snapshot after a crash, and
// the fleet would then send a rotated refresh token. One that evicts any key loses the whole login.

import { expect, onTestFinished, test, vi } from "vitest"

import { type RedisServer, redisServer } from "../../cluster/stores/redis-server.ts"
import { openFleet } from "../../packages/fleet/src/fleet.ts"
import { sessionOf } from "../../packages/fleet/src/open.ts"
import { parseFleetOptions } from "../../packages/fleet/src/wire/options.ts"
import { openAccounts, openSession } from "../../src/index.ts"
import { server } from "../session/profiles.ts"

const REFUSED = {
  code: "STORE_UNUSABLE",
  statusCause: "store_unsecured",
  hint: expect.stringMatching(/add a replica.*appendonly yes.*`acceptDataLoss: true`/),
}

const EVICTING = ["--maxmemory", "64mb", "--maxmemory-policy", "allkeys-lru"]
const EVICTS = { ...REFUSED, hint: expect.stringMatching(/noeviction.*`acceptDataLoss: true`/) }

async function started(...settings: readonly string[]): Promise<RedisServer> {
  const redis = await redisServer("--repl-diskless-sync-delay", "0", ...settings)
  onTestFinished(() => redis.remove())
  return redis
}

async function fleet(...settings: readonly string[]) {
  const [as, redis] = await Promise.all([server(), started(...settings)])
  vi.stubEnv("QUORATE_KEY", Buffer.alloc(32, 7).toString("base64"))
  onTestFinished(() => void vi.unstubAllEnvs())
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const options = { cluster: { redis: redis.url }, key: "env:QUORATE_KEY", provider } as const
  const open = async (more: object = {}) => {
    const session = await openSession({ ...options, cluster: { ...options.cluster, ...more } })
    onTestFinished(() => session.close())
    return session
  }
  return { as, open, options, redis }
}

test("opening fails, unless `replicas` is 0", async () => {
  const { as, open, options } = await fleet("--appendonly", "no")

  await expect(open()).rejects.toMatchObject(REFUSED)
  await expect(open({ replicas: 1 })).rejects.toMatchObject(REFUSED)
  await expect(openAccounts(options)).rejects.toMatchObject(REFUSED)

  const session = await open({ replicas: 0 })
  await session.login({ tokens: await as.mint() })
  expect((await session.getToken({ mode: "force" })).generation).toBe(2)
})

test("once the file is turned off, a received pair is saved, but no login or refresh begins", async () => {
  const { as, open, redis } = await fleet()
  const session = await open()
  await session.login({ tokens: await as.mint() })
  as.knobs.delayAfterCommitMs = Infinity
  const refreshing = session.getToken({ mode: "force" })
  await vi.waitFor(() => expect(as.counters().posts).toBe(1))

  await redis.admin("CONFIG", "SET", "appendonly", "no")
  as.knobs.delayAfterCommitMs = 0

  await refreshing
  expect((await (await open({ replicas: 0 })).getToken()).generation).toBe(2)
  await expect(session.login()).rejects.toMatchObject(REFUSED)
  await expect(session.getToken({ mode: "force", failFast: true })).rejects.toMatchObject({
    statusCause: "store_unsecured",
  })
  expect(as.counters().posts).toBe(1)

  await redis.admin("CONFIG", "SET", "appendonly", "yes")
  expect((await session.getToken({ mode: "force" })).generation).toBeGreaterThan(2)
})

test("a replica is enough, and the fleet still opens while it is away", async () => {
  const { open, redis } = await fleet("--appendonly", "no")
  const replica = await started("--replicaof", "127.0.0.1", String(redis.port))
  const replication = async (): Promise<string> => String(await redis.admin("INFO", "replication"))
  await expect.poll(replication).toContain("state=online")
  await open()

  await replica.stop()
  await expect.poll(replication).toContain("connected_slaves:0")

  await expect(open()).resolves.toBeDefined()
})

test("a Redis that may evict is refused, also with `replicas: 0`", async () => {
  const { open, options, redis } = await fleet(...EVICTING)

  await expect(open()).rejects.toMatchObject(EVICTS)
  await expect(open({ replicas: 0 })).rejects.toMatchObject(EVICTS)
  await expect(openAccounts(options)).rejects.toMatchObject(EVICTS)

  await redis.admin("CONFIG", "SET", "maxmemory", "0")
  await open()
  await redis.admin("CONFIG", "SET", "maxmemory", "64mb", "maxmemory-policy", "volatile-lru")
  await open()
})

test("once Redis may evict, refreshes go on, and a refused process empties the spool", async () => {
  const { as, open, options, redis } = await fleet()
  const session = await open()
  await session.login({ tokens: await as.mint() })
  await redis.admin("CONFIG", "SET", "maxmemory", "64mb", "maxmemory-policy", "allkeys-lru")
  await expect(session.login()).rejects.toMatchObject(EVICTS)
  expect((await session.getToken({ mode: "force" })).generation).toBe(2)
  await session.close()
  const killed = await openFleet(parseFleetOptions(options, false), null)
  const left = await sessionOf(killed, "default", () => {})
  onTestFinished(() => left.close())
  as.knobs.delayAfterCommitMs = 300
  left.getToken({ mode: "force" }).catch(() => {})
  await expect.poll(() => as.counters().posts).toBe(2)
  await killed.close()

  await expect(openAccounts(options)).rejects.toMatchObject(EVICTS)

  const elsewhere = await open({ acceptDataLoss: true, spool: false })
  expect((await elsewhere.getToken()).generation).toBe(3)
})

test("`acceptDataLoss` accepts both risks, and refreshes still wait for replicas", async () => {
  const { as, open } = await fleet("--appendonly", "no", ...EVICTING)
  const session = await open({ acceptDataLoss: true })
  await session.login({ tokens: await as.mint() })
  expect((await session.getToken({ mode: "force" })).generation).toBe(2)
  await session.close()

  const waiting = await open({ acceptDataLoss: true, replicas: 1 })

  await expect(waiting.getToken({ mode: "force", failFast: true })).rejects.toMatchObject({
    statusCause: "store_unsecured",
  })
})

test("a Redis that doesn't report its settings is used", async () => {
  const { as, open, redis } = await fleet("--appendonly", "no", ...EVICTING)
  await redis.admin("ACL", "SETUSER", "app", "on", ">x", "~*", "&*", "+@all", "-info")
  const session = await open({ redis: redis.url.replace("//", "//app:x@") })

  await session.login({ tokens: await as.mint() })

  expect((await session.getToken({ mode: "force" })).generation).toBe(2)
})
