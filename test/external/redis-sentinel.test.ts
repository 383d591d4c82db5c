// Redis that is found with Redis Sentinel, through a URL or the application's own client.

import { execFile } from "node:child_process"
import { once } from "node:events"
import type { AddressInfo } from "node:net"
import { promisify } from "node:util"

import { Redis } from "ioredis"
import { expect, onTestFinished, test, vi } from "vitest"

import { redisFleetStore } from "../../packages/fleet/src/stores/redis.ts"
import { freePort } from "../../cluster/free-port.ts"
import { type RedisServer, redisServer } from "../../cluster/stores/redis-server.ts"
import { SENTINEL_NAME, sentinelServer } from "../../cluster/stores/sentinel-server.ts"
import { createServer } from "../helpers/tcp.ts"

const ONE = Uint8Array.of(1)
const TWO = Uint8Array.of(2)

async function started(...settings: readonly string[]): Promise<RedisServer> {
  const own = await redisServer(...settings)
  onTestFinished(() => own.remove())
  return own
}

/** Starts a primary and a replica, with a Sentinel that watches them. */
async function watched() {
  const primary = await started("--repl-diskless-sync-delay", "0")
  const replica = await started("--replicaof", "127.0.0.1", String(primary.port))
  await expect
    .poll(async () => String(await replica.admin("INFO", "replication")))
    .toContain("link_status:up")
  const sentinel = await sentinelServer(primary.port, { quorum: 1, downMs: 30_000 })
  onTestFinished(() => sentinel.remove())
  return { primary, replica, sentinel }
}

/** Makes an application's client that asks the Sentinels at these ports. */
function sentinelClient(...ports: readonly number[]): Redis {
  const sentinels = ports.map((port) => ({ host: "127.0.0.1", port }))
  const client = new Redis({ sentinels, name: SENTINEL_NAME, lazyConnect: true })
  client.on("error", () => undefined)
  onTestFinished(() => client.disconnect())
  return client
}

test.each([
  ["an application's client", (port: number) => sentinelClient(port)],
  ["a URL", (port: number) => `redis+sentinel://127.0.0.1:${port}/${SENTINEL_NAME}`],
])(
  "%s that finds Redis with Sentinel connects to the new primary after a failover",
  async (_, storeAt) => {
    const { primary, replica, sentinel } = await watched()
    const fleetStore = redisFleetStore(storeAt(sentinel.port))
    onTestFinished(() => fleetStore.close())
    const revision = (await fleetStore.swap("a", null, ONE, false)) ?? ""
    expect(await fleetStore.secure("a", revision)).toBe(true)

    // The Sentinel must know the replica first.
    await vi.waitFor(() => sentinel.admin("SENTINEL", "FAILOVER", SENTINEL_NAME))
    await expect
      .poll(async () => String(await replica.admin("INFO", "replication")))
      .toContain("role:master")
    await primary.stop()

    expect(await fleetStore.read("a")).toEqual({ revision, bytes: ONE })
    expect(await fleetStore.swap("a", revision, TWO, false)).not.toBeNull()
  },
)

test("Redis is found even if the first Sentinel does not answer", async () => {
  const { sentinel } = await watched()
  const silent = createServer().listen(0, "127.0.0.1")
  await once(silent, "listening")
  onTestFinished(() => void silent.close())
  const { port } = silent.address() as AddressInfo
  const hosts = `127.0.0.1:${port},127.0.0.1:${sentinel.port}`
  const stores = [sentinelClient(port, sentinel.port), `redis+sentinel://${hosts}/${SENTINEL_NAME}`]

  for (const store of stores) {
    const fleetStore = redisFleetStore(store)
    onTestFinished(() => fleetStore.close())
    expect(await fleetStore.read("a")).toBeNull()
  }
})

test("if a Sentinel does not know the primary, the error says what to do", async () => {
  const { sentinel } = await watched()
  const away = await freePort()
  const errors = await Promise.all(
    [`${sentinel.port}/other`, `${away}/${SENTINEL_NAME}`].map(async (rest) => {
      const fleetStore = redisFleetStore(`redis+sentinel://127.0.0.1:${rest}`)
      onTestFinished(() => fleetStore.close())
      return fleetStore.read("a").catch((error: unknown) => error)
    }),
  )

  expect(errors).toMatchObject([
    { code: "STORE_UNUSABLE", hint: expect.stringContaining("SENTINEL MASTERS") },
    { code: "STORE_UNREACHABLE", message: expect.stringContaining(`127.0.0.1:${away}`) },
  ])
})

test("a closed engine no longer looks for Sentinels, so its process can end", async () => {
  const source = new URL("../../packages/fleet/src/stores/redis.ts", import.meta.url).href
  const program = `
    const { Redis } = await import("ioredis")
    const { redisFleetStore } = await import("${source}")
    const sentinels = [{ host: "127.0.0.1", port: ${await freePort()} }]
    const engine = redisFleetStore(new Redis({ sentinels, name: "main", lazyConnect: true }))
    await engine.read("a").catch(({ code }) => console.log(code))
    await engine.close()`
  const args = ["--conditions=quorate-source", "--input-type=module", "--eval", program]

  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 60_000 })

  expect(stdout).toBe("STORE_UNREACHABLE\n")
})
