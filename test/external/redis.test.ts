// Tests the fleet store for Redis with a real Redis: what every fleet store must do, and what Redis
// loses when it is killed.

import { randomUUID } from "node:crypto"
import { mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { Cluster, Redis } from "ioredis"
import { beforeAll, describe, expect, onTestFinished, test, vi } from "vitest"

import {
  redisFleetStore,
  type RedisFleetStoreOptions,
} from "../../packages/fleet/src/stores/redis.ts"
import type { FleetStore } from "../../packages/fleet/src/stores/fleet-store.ts"
import { type RedisServer, redisServer } from "../../cluster/stores/redis-server.ts"
import { startProxy } from "../../cluster/proxy.ts"
import { realStoreSuite } from "../../packages/fleet/test/stores/subject.ts"
import { freePort } from "../../cluster/free-port.ts"
import { selfSigned } from "../../packages/gateway/test/certificate.ts"

const ONE = Uint8Array.of(1)
const TWO = Uint8Array.of(2)

let server: RedisServer
beforeAll(async () => {
  server = await redisServer()
  return () => server.remove()
})

async function started(...settings: readonly string[]): Promise<RedisServer> {
  const own = await redisServer(...settings)
  onTestFinished(() => own.remove())
  return own
}

function openFleetStore(port: number, options?: RedisFleetStoreOptions): FleetStore {
  const store = redisFleetStore(`redis://127.0.0.1:${port}`, options)
  onTestFinished(() => store.close())
  return store
}

/** Starts a primary and a replica, behind an address that leads to the current primary. */
async function pair() {
  const primary = await started("--repl-diskless-sync-delay", "0")
  const between = await startProxy({ target: { port: primary.port } })
  const replica = await started("--replicaof", "127.0.0.1", String(between.port))
  await vi.waitFor(async () =>
    expect(String(await replica.admin("INFO", "replication"))).toContain("link_status:up"),
  )
  const way = await startProxy({ target: { port: primary.port } })
  onTestFinished(async () => {
    await way.close()
    await between.close()
  })
  return { primary, replica, between, way }
}

async function failOver({ primary, replica, way }: Awaited<ReturnType<typeof pair>>) {
  await primary.stop()
  await replica.admin("REPLICAOF", "NO", "ONE")
  way.lead(replica.port)
}

describe("redisFleetStore", () => {
  realStoreSuite(
    () => server,
    (port, prefix) => redisFleetStore(`redis://127.0.0.1:${port}`, { prefix }),
  )
})

test("a write that Redis has secured is still there after a failover, which counts as a new run of the store", async () => {
  const stores = await pair()
  const store = openFleetStore(stores.way.port)
  const runId = await store.runId()
  const revision = (await store.swap("a", null, ONE, false)) ?? ""
  expect(await store.secure("a", revision)).toBe(true)

  await failOver(stores)

  expect(await store.read("a")).toEqual({ revision, bytes: ONE })
  expect(await store.runId()).not.toBe(runId)
})

test("a write that no replica of Redis has is not secure, and is lost in a failover", async () => {
  const stores = await pair()
  const store = openFleetStore(stores.way.port)
  const first = (await store.swap("a", null, ONE, false)) ?? ""
  expect(await store.secure("a", first)).toBe(true)

  stores.between.silence()
  const second = (await store.swap("a", first, TWO, false)) ?? ""
  expect(await store.secure("a", second)).toBe(false)
  await failOver(stores)

  expect((await store.read("a"))?.bytes).toEqual(ONE)
})

test("Redis can secure a write if it has the required number of replicas, or if none is required", async () => {
  const { primary } = await pair()
  const secured = [0, 1, 2].map(async (replicas) => {
    const store = openFleetStore(primary.port, { replicas })
    const revision = (await store.swap(`a${replicas}`, null, ONE, false)) ?? ""
    return store.secure(`a${replicas}`, revision)
  })

  expect(await Promise.all(secured)).toEqual([true, true, false])
})

test("if a Redis primary is cut off from its replica, no refresh lock is safe unless the options require no replica", async () => {
  const { between, primary } = await pair()
  const store = openFleetStore(primary.port)
  const first = (await store.swap("a", null, ONE, false)) ?? ""
  expect(await store.secure("a", first)).toBe(true)

  between.lead(await freePort())
  await expect
    .poll(async () => String(await primary.admin("INFO", "replication")))
    .toContain("connected_slaves:0")

  const second = (await store.swap("a", first, TWO, false)) ?? ""
  expect(await store.secure("a", second)).toBe(false)
  expect(await openFleetStore(primary.port, { replicas: 0 }).secure("a", second)).toBe(true)
  expect(await store.inspect?.()).toContainEqual(
    expect.objectContaining({ name: "replicas", hint: expect.stringContaining("`replicas`") }),
  )
})

test("if a Redis user may not list the replicas, the fleet store asks whether a replica has the refresh lock", async () => {
  const { between, primary } = await pair()
  const allowed = "on >x resetchannels ~{quorate}:* &quorate +@scripting +@hash +@pubsub".split(" ")
  await primary.admin("ACL", "SETUSER", "mute", ...allowed, "+wait")
  await primary.admin("ACL", "SETUSER", "deaf", ...allowed)
  const [mute, deaf] = ["mute", "deaf"].map((user) => {
    const store = redisFleetStore(`redis://${user}:x@127.0.0.1:${primary.port}`)
    onTestFinished(() => store.close())
    return store
  }) as [FleetStore, FleetStore]
  const secured = async (store: FleetStore, name: string): Promise<boolean> =>
    store.secure(name, (await store.swap(name, null, ONE, false)) ?? "")
  expect(await secured(deaf, "a")).toBe(true)
  // The replica counts from the first write that it confirms at once. On a busy machine that may be
  // a later write.
  await expect
    .poll(async () => {
      expect(await secured(mute, randomUUID())).toBe(true)
      return String(await primary.admin("HGET", "{quorate}:replicas", "most"))
    })
    .toBe("1")

  between.silence()

  expect(await secured(mute, "c")).toBe(false)
  for (const store of [mute, deaf]) {
    expect(await store.inspect?.()).toMatchObject([{ name: "replicas", isSound: false }])
  }
})

test("with a Redis that lacks WAIT, no refresh lock is safe unless the options require no replica", async () => {
  const primary = await started("--repl-diskless-sync-delay", "0", "--rename-command", "WAIT", "")
  const replica = await started("--replicaof", "127.0.0.1", String(primary.port))
  await expect
    .poll(async () => String(await replica.admin("INFO", "replication")))
    .toContain("link_status:up")
  const store = openFleetStore(primary.port)

  const revision = (await store.swap("a", null, ONE, false)) ?? ""

  expect(await store.secure("a", revision)).toBe(false)
  expect(await openFleetStore(primary.port, { replicas: 0 }).secure("a", revision)).toBe(true)
  expect(await store.inspect?.()).toContainEqual(
    expect.objectContaining({ name: "replicas", hint: expect.stringContaining("`replicas` to 0") }),
  )
})

test("if a Redis user may not use INFO, the fleet store asks for it only once in ten minutes", async () => {
  const own = await started()
  const rights = "on >x resetchannels ~{quorate}:* &quorate +@scripting +@hash +@pubsub +wait"
  await own.admin("ACL", "SETUSER", "mute", ...rights.split(" "))
  const store = redisFleetStore(`redis://mute:x@127.0.0.1:${own.port}`)
  onTestFinished(() => store.close())

  for (let times = 0; times < 3; times += 1) expect(await store.runId()).toBeNull()

  // Redis counts equal rejections in one entry.
  const refusals = (await own.admin("ACL", "LOG")) as readonly (readonly unknown[])[]
  expect(refusals.find((entry) => entry.includes("info"))?.slice(0, 2)).toEqual(["count", 1])
})

test("if a Redis user lacks rights, the error lists them with the fleet's prefix", async () => {
  const own = await started()
  await own.admin("ACL", "SETUSER", "app", "on", ">x", "~app1:*", "+@all")
  const store = redisFleetStore(`redis://app:x@127.0.0.1:${own.port}`, { prefix: "app1" })
  onTestFinished(() => store.close())

  await expect(store.read("a")).rejects.toMatchObject({
    hint: expect.stringContaining("~{app1}:* &app1 "),
  })
})

test("calls to Redis that fail together close their connection once, without a warning", async () => {
  const way = await startProxy({ target: { port: server.port } })
  onTestFinished(() => way.close())
  const store = openFleetStore(way.port, { prefix: "together" })
  await store.read("a")
  const warnings: string[] = []
  const warned = ({ message }: Error): void => void warnings.push(message)
  process.on("warning", warned)
  onTestFinished(() => void process.off("warning", warned))

  way.loseResponse()
  await Promise.all(Array.from({ length: 20 }, () => store.read("a")))

  await new Promise((resolve) => setImmediate(resolve))
  expect(warnings).toEqual([])
})

/** Starts two nodes of a cluster. The first one has all keys. */
async function cluster(...settings: readonly string[]) {
  // By default the bus is 10,000 ports higher, where an outgoing connection may have the port.
  const [firstBus, secondBus] = [String(await freePort()), String(await freePort())]
  const enabled = ["--cluster-enabled", "yes", ...settings, "--cluster-port"]
  const nodes = [await started(...enabled, firstBus), await started(...enabled, secondBus)] as const
  const [first, second] = nodes
  await first.admin("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
  await second.admin("CLUSTER", "MEET", "127.0.0.1", String(first.port), firstBus)
  for (const node of nodes) {
    await expect
      .poll(async () => String(await node.admin("CLUSTER", "INFO")))
      .toMatch(/state:ok[^]*known_nodes:2/)
  }
  return nodes
}

test.each(["ip", "unknown-endpoint"])(
  "the fleet store finds the node with the logins from any node of a Redis Cluster that names its nodes by %s",
  async (type) => {
    const [, second] = await cluster("--cluster-preferred-endpoint-type", type)
    const store = openFleetStore(second.port)

    const revision = await store.swap("a", null, ONE, false)

    expect(await store.read("a")).toEqual({ revision, bytes: ONE })
  },
)

test("the address translation of an application's client for Redis Cluster is used", async () => {
  const [first, second] = await cluster()
  // The client begins at the node that has the first slot.
  const id = String(await second.admin("CLUSTER", "MYID"))
  for (const node of [second, first]) await node.admin("CLUSTER", "SETSLOT", "0", "NODE", id)
  // Nothing listens at this port, as if a container's inner address were used from outside.
  const inside = await freePort()
  await first.admin("CONFIG", "SET", "cluster-announce-port", String(inside))
  await expect
    .poll(async () => String(await second.admin("CLUSTER", "NODES")))
    .toContain(`127.0.0.1:${inside}@`)
  const outside = { host: "127.0.0.1", port: first.port }
  const client = new Cluster([{ host: "127.0.0.1", port: second.port }], {
    natMap: { [`127.0.0.1:${inside}`]: outside },
  })
  client.on("error", () => undefined)
  onTestFinished(() => client.disconnect())
  await vi.waitFor(() => expect(client.nodes()).toHaveLength(2))
  const store = redisFleetStore(client)
  onTestFinished(() => store.close())

  expect(await store.swap("a", null, ONE, false)).not.toBeNull()
})

test("logins can be read and written while a Redis Cluster moves them to another node", async () => {
  const [first, second] = await cluster()
  const store = openFleetStore(first.port)
  const revisions = [
    await store.swap("a", null, ONE, false),
    await store.swap("b", null, ONE, false),
  ]
  const slot = String(await first.admin("CLUSTER", "KEYSLOT", "{quorate}:a"))
  const [from, to] = [await first.admin("CLUSTER", "MYID"), await second.admin("CLUSTER", "MYID")]
  await second.admin("CLUSTER", "SETSLOT", slot, "IMPORTING", String(from))
  await first.admin("CLUSTER", "SETSLOT", slot, "MIGRATING", String(to))
  await first.admin("MIGRATE", "127.0.0.1", String(second.port), "{quorate}:a", "0", "5000")

  expect((await store.read("a"))?.revision).toBe(revisions[0])
  expect((await store.read("b"))?.revision).toBe(revisions[1])
  expect(await store.swap("a", revisions[0] ?? "", TWO, false)).not.toBeNull()

  await first.admin("MIGRATE", "127.0.0.1", String(second.port), "{quorate}:b", "0", "5000")
  for (const node of [second, first]) {
    await node.admin("CLUSTER", "SETSLOT", slot, "NODE", String(to))
  }
  expect((await store.read("a"))?.bytes).toEqual(TWO)
  expect((await store.read("b"))?.revision).toBe(revisions[1])
})

test("Redis with its log on the disk still has every acknowledged write after it was killed", async () => {
  // By default Redis may delay writes for two seconds while the disk is busy.
  const own = await started("--appendfsync", "always")
  const store = openFleetStore(own.port)
  let revision: string | null = null
  for (let at = 0; at < 50; at += 1) {
    revision = await store.swap("a", revision, Uint8Array.of(at), false)
  }

  await own.stop("SIGKILL")
  await own.start()

  expect(await store.read("a")).toEqual({ revision, bytes: Uint8Array.of(49) })
})

test("Redis without its log on the disk loses everything when it is killed", async () => {
  const own = await started("--appendonly", "no")
  const store = openFleetStore(own.port)
  await store.swap("a", null, ONE, false)

  await own.stop("SIGKILL")
  await own.start()

  expect(await store.read("a")).toBe(null)
})

test("a replica of Redis is rejected as a store, because it lags and accepts no writes", async () => {
  const { replica } = await pair()
  const store = openFleetStore(replica.port)

  const calls = [store.read("a"), store.swap("a", null, ONE, false)]
  const errors = await Promise.all(calls.map((call) => call.catch((error: unknown) => error)))

  const expected = {
    code: "STORE_UNREACHABLE",
    kind: "retryable",
    message: expect.stringContaining("read only replica"),
  }
  expect(errors).toMatchObject([expected, expected])
})

test("a wrong password for Redis fails at once, and is not tried again", async () => {
  const own = await started()
  const { port } = own
  await own.admin("CONFIG", "SET", "requirepass", "right-horse")
  const urls = [`redis://:wrong-horse@127.0.0.1:${port}`, `redis://127.0.0.1:${port}`]

  for (const url of urls) {
    const store = redisFleetStore(url)
    const error: unknown = await store.read("a").catch((reason: unknown) => reason)
    expect(error).toMatchObject({
      code: "STORE_UNUSABLE",
      hint: expect.stringContaining("password"),
    })
    expect(JSON.stringify([error, String(error)])).not.toContain("horse")
    await store.close()
  }
  const store = redisFleetStore(`redis://:right-horse@127.0.0.1:${port}`)
  expect(await store.read("a")).toBe(null)
  await store.close()
})

test("a dead connection to Redis is replaced, and an idle one causes no traffic", async () => {
  const way = await startProxy({ target: { port: server.port } })
  onTestFinished(() => way.close())
  const store = openFleetStore(way.port, { prefix: "silent" })
  let interruptions = 0
  store.watch(
    () => undefined,
    () => (interruptions += 1),
  )
  await vi.waitFor(() => expect(interruptions).toBe(1))
  // Without a notice, because that could still be on its way.
  await store.swap("a", null, ONE, false)
  const before = { ...way.counts }
  await new Promise((resolve) => setTimeout(resolve, 1_500))
  expect(way.counts).toEqual(before)

  way.silence()

  expect((await store.read("a"))?.bytes).toEqual(ONE)
})

test("a process that was stopped keeps its connection to Redis, and reads the response", async () => {
  const store = openFleetStore(server.port, { prefix: "still" })
  await store.read("a")
  const connections = async (): Promise<string | undefined> =>
    /total_connections_received:(\d+)/.exec(String(await server.admin("INFO", "stats")))?.[1]
  const before = Number(await connections())

  const reading = store.read("a")
  // Wait until the question has been sent, because this process is stopped next.
  await new Promise((resolve) => setImmediate(resolve))
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_500)

  expect(await reading).toBeNull()
  // The only new connection is the one for the second question of this test.
  expect(Number(await connections())).toBe(before + 1)
})

test("a Redis with TLS is only trusted because of its certificate", async () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-redis-tls-"))
  const [cert, key] = ["cert", "key"].map((name) => join(directory, name)) as [string, string]
  const made = selfSigned()
  writeFileSync(cert, made.cert)
  writeFileSync(key, made.key)
  const port = await freePort()
  const files = ["--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert]
  await started("--tls-port", String(port), ...files)
  const url = `rediss://127.0.0.1:${port}`

  const store = redisFleetStore(`${url}?cacert=${cert}&cert=${cert}&key=${key}`)
  onTestFinished(() => store.close())
  expect(await store.swap("a", null, ONE, false)).not.toBe(null)

  const stranger = redisFleetStore(url)
  onTestFinished(() => stranger.close())
  await expect(stranger.read("a")).rejects.toMatchObject({
    code: "STORE_UNUSABLE",
    hint: expect.stringContaining("?cacert="),
  })
})

test("the fleet store uses the settings of an application's client for Redis, and does not change the client", async () => {
  const client = new Redis({ host: "127.0.0.1", port: server.port, keyPrefix: "app:", db: 2 })
  onTestFinished(() => client.disconnect())
  const store = redisFleetStore(client)
  const told: string[] = []
  store.watch(
    (name) => told.push(name),
    () => told.push("again"),
  )
  await vi.waitFor(() => expect(told).toEqual(["again"]))

  await store.swap("a", null, ONE, true)
  await vi.waitFor(() => expect(told).toEqual(["again", "a"]))
  await store.close()

  expect(await client.call("KEYS", "*")).toEqual(["{quorate}:a"])
})

test("`doctor` names the settings of Redis that can lose a login", async () => {
  const unsound = async (store: FleetStore): Promise<readonly string[]> =>
    ((await store.inspect?.()) ?? []).flatMap(({ isSound, name }) => (isSound ? [] : [name]))
  const loose = await started("--appendonly", "no", "--maxmemory-policy", "allkeys-lru")
  const { primary } = await pair()

  expect(await unsound(openFleetStore(loose.port))).toEqual(["eviction", "persistence", "replicas"])
  expect(await unsound(openFleetStore(primary.port))).toEqual(["replicas"])
  const asked = [0, 1, 2].map((replicas) => unsound(openFleetStore(primary.port, { replicas })))
  expect(await Promise.all(asked)).toEqual([["replicas"], ["replicas"], ["replicas"]])
})
