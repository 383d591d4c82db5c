// `refreshOnce({ store })` with real Redis and PostgreSQL. @module-tag long

import { Redis } from "ioredis"
import pg from "pg"
import { createClient } from "redis"
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest"

import { type PostgresServer, postgresServer } from "../../../cluster/stores/postgres-server.ts"
import { type RedisServer, redisServer } from "../../../cluster/stores/redis-server.ts"
import {
  forget,
  refreshesSettled,
  refreshOnce,
  type RefreshOnceOptions,
} from "../../../packages/refresh-once/src/index.ts"
import {
  backEndContract,
  type Client,
  clientOf,
  HELD_MS,
  startGrant,
} from "../../../packages/refresh-once/test/contract.ts"
import { isThere } from "../../external/programs.ts"

type Store = RefreshOnceOptions["store"]

const clientWith = (options: RefreshOnceOptions): Client =>
  clientOf(refreshOnce(options), (token) => forget(token, options))

/** @param dump returns all that the store holds */
function storeContract(connect: () => Store | Promise<Store>, dump: () => Promise<string>): void {
  backEndContract(async () => clientWith({ store: await connect() }))

  test("no token is stored in plain text", async () => {
    const { refresh, token } = await startGrant()
    const before = await dump()

    const reply = await refresh(clientWith({ store: await connect() }))

    const stored = await dump()
    expect(stored).not.toBe(before)
    for (const secret of [token, reply.access_token, reply.refresh_token, "access_token"])
      expect(stored).not.toContain(secret)
  })

  test("after the window, an old token reaches the server's reuse detection", async () => {
    const { refresh, server } = await startGrant()
    const client = clientWith({ store: await connect(), windowMs: 1_000 })
    await refresh(client)

    // Constant use doesn't prolong the window.
    await expect.poll(async () => (await refresh(client)).status).toBe(400)

    expect(server.counters().familiesRevoked).toBe(1)
  })
}

describe.runIf(isThere("redis-server"))("Redis", () => {
  let server: RedisServer
  beforeAll(async () => void (server = await redisServer()))
  afterAll(() => server.remove())
  const dump = async (): Promise<string> => {
    const keys = (await server.admin("KEYS", "*")) as string[]
    return JSON.stringify([keys, await server.admin("MGET", "none", ...keys)])
  }

  describe("ioredis", () => {
    storeContract(() => {
      const client = new Redis(server.url, { keyPrefix: "app:" })
      onTestFinished(() => client.disconnect())
      return client
    }, dump)
  })

  describe("node-redis", () => {
    storeContract(async () => {
      const client = await createClient({ url: server.url }).connect()
      onTestFinished(() => client.destroy())
      return client
    }, dump)
  })
})

describe.runIf(isThere("postgres"))("PostgreSQL", () => {
  let server: PostgresServer
  beforeAll(async () => void (server = await postgresServer()))
  afterAll(() => server.remove())
  const connect = (user = "ada"): pg.Pool => {
    const pool = new pg.Pool({ connectionString: server.url.replace("ada", user) })
    onTestFinished(() => pool.end())
    return pool
  }
  const rows = () => server.admin("SELECT * FROM refresh_once")

  storeContract(connect, async () => JSON.stringify(await rows().catch(() => [])))

  test("a response is stored while the application's queries fill the pool", async () => {
    const {
      refresh,
      rotated,
      server: authority,
    } = await startGrant({ delayAfterCommitMs: HELD_MS })
    const pool = connect()
    const first = refresh(clientWith({ store: pool }))
    await rotated(1)
    const busy = Array.from({ length: 12 }, () => pool.connect())

    authority.knobs.delayAfterCommitMs = 0
    const replies = [await first, await refresh(clientWith({ store: connect() }))]
    for (const client of busy) (await client).release()

    expect(replies).toMatchObject([{ status: 200 }, { status: 200 }])
    expect(authority.counters().posts).toBe(1)
    await expect.poll(() => pool.totalCount - pool.idleCount).toBe(0)
  })

  test("a response is stored although its pool's only connection was lost", async () => {
    const {
      refresh,
      rotated,
      server: authority,
    } = await startGrant({ delayAfterCommitMs: HELD_MS })
    const pool = new pg.Pool({ connectionString: server.url, max: 1, application_name: "lost" })
    onTestFinished(() => pool.end())
    const first = refresh(clientWith({ store: pool.on("error", () => {}) }))
    await rotated(1)

    await server.admin(
      "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'lost'",
    )
    authority.knobs.delayAfterCommitMs = 0
    await first
    await refreshesSettled()

    expect((await refresh(clientWith({ store: connect() }))).status).toBe(200)
    expect(authority.counters().posts).toBe(1)
  })

  test("a single client works as a store too", async () => {
    const { refresh } = await startGrant()
    const store = new pg.Client({ connectionString: server.url })
    await store.connect()
    onTestFinished(() => store.end())

    expect((await refresh(clientWith({ store }))).status).toBe(200)
  })

  test("a role that may not create tables uses the existing one, and deletes expired rows", async () => {
    const { refresh, server: authority } = await startGrant()
    const { refresh_token } = await refresh(clientWith({ store: connect() }))
    await server.admin(`CREATE ROLE web LOGIN;
      GRANT SELECT, INSERT, UPDATE, DELETE ON refresh_once TO web;
      UPDATE refresh_once SET expires_at = now()`)

    const reply = await refresh(clientWith({ store: connect("web") }), refresh_token)

    expect(authority.isAlive(reply.refresh_token ?? "")).toBe(true)
    await expect.poll(rows).toHaveLength(1)
  })
})
