// Findings about a store's settings, for states that a real store would take long to reach.

import { expect, test } from "vitest"

import { etcdFindings } from "../../src/stores/etcd-findings.ts"
import { listen } from "../../src/stores/postgres-listen.ts"
import type { PostgresClient } from "../../src/stores/postgres-pool.ts"
import { postgresFindings } from "../../src/stores/postgres-findings.ts"
import { postgresFleetStore } from "../../src/stores/postgres.ts"
import { redisFindings } from "../../src/stores/redis-findings.ts"
import { redirectNodeFromError, replyCode } from "../../src/stores/redis-link.ts"
import { redisFleetStore } from "../../src/stores/redis.ts"
import { readStoreUrl } from "../../src/stores/store-url.ts"

test("an etcd that still has its first write after many others is reported as never compacted", () => {
  const status = { revision: 20_000, bytes: 2 ** 30 }
  const state = { isOpen: false, members: 3, status, isWhole: true }

  const [access, replicas, compaction] = etcdFindings(state)

  expect([access?.isSound, replicas?.isSound]).toEqual([true, true])
  expect(compaction).toEqual({
    name: "compaction",
    isSound: false,
    detail: "etcd never compacts its history, and will eventually be full: 20000 so far, 1024 MiB",
    hint: "start etcd with --auto-compaction-retention=1h",
  })
})

test("replicas that Redis lists without a port are reported as unknown, with the option that makes them count", () => {
  // This text is from a public test of a client for Azure Managed Redis.
  const info = "connected_slaves:1\r\nslave0:ip=0.0.0.0,port=0,state=online,offset=0,lag=0\r\n"
  const finding = (option: number | null): unknown =>
    redisFindings(info, { canWait: true, option, wanted: option ?? 0 }).at(-1)

  expect(finding(null)).toMatchObject({
    name: "replicas",
    isSound: false,
    hint: expect.stringContaining("set `replicas` to 1"),
  })
  expect(finding(1)).toMatchObject({ detail: expect.stringContaining("waits for all 1") })
})

test.for([
  ["eviction", false],
  ["noeviction", true],
] as const)("Dragonfly's policy %s is sound: %s", ([policy, isSound]) => {
  const info = `maxmemory:1073741824\r\nmaxmemory_policy:${policy}\r\n`

  const [eviction] = redisFindings(info, { canWait: true, option: null, wanted: 0 })

  expect(eviction).toMatchObject({ name: "eviction", isSound })
})

test("a PostgreSQL that has just woken from sleep is reported, and one that was started normally is not", () => {
  const row = { fsync: "on", commits: "on", synchronous: "", standbys: 0, recent: true }

  expect(postgresFindings(row, true, false).at(-1)).toMatchObject({
    name: "start",
    hint: expect.stringContaining("sleeps"),
  })
  expect(postgresFindings(row, true, true).every(({ isSound }) => isSound)).toBe(true)
})

test.each([
  ["READONLY You can't write against a read only replica.", "READONLY"],
  ["-READONLY", null],
  // Redis 6.2 reports a script's error like this.
  [
    "ERR Error running script (call to f_1a): @user_script:6: @user_script: 6: -READONLY You can't write against a read only replica.",
    "READONLY",
  ],
  ["@user_script: 2: -READONLY You can't write against a read only replica.", "READONLY"],
])("the message %j of Redis has the error code %j", (words, code) => {
  expect(replyCode(new Error(words))).toBe(code)
})

test.each([
  ["MOVED 15712 10.0.0.2:6379", { host: "10.0.0.2", port: 6379 }],
  ["ASK 15712 ::1:6380", { host: "::1", port: 6380 }],
  ["MOVED 15712 :34149", { port: 34_149 }],
  // The server doesn't know that node's name.
  ["MOVED 15712 ?:34149", { port: 34_149 }],
  ["CLUSTERDOWN The cluster is down", null],
])("the message %j of a Redis Cluster names the node %j", (words, node) => {
  expect(redirectNodeFromError(new Error(words))).toEqual(node)
})

test.each([
  ["https://etcd.example:443", 443],
  ["https://root:12@etcd.example", undefined],
  ["https://root:12@[::1]:2379/etcd?cacert=/a:1", 2379],
])("the URL of a store %s has the port %s", (url, port) => {
  expect(readStoreUrl(url, "etcd", { "https:": true }).port).toBe(port)
})

test("a value that a store's client can't use is rejected, and the hint says what to use instead", () => {
  const several = "postgres://one:5432,two:5432/app"
  expect(() => postgresFleetStore(several)).toThrow(
    expect.objectContaining({ hint: expect.stringContaining("one host") }),
  )
  const cluster = { slots: [], sendCommand: () => {}, duplicate: () => {}, on: () => {} }
  expect(() => redisFleetStore(cluster as never)).toThrow(
    expect.objectContaining({ hint: expect.stringContaining("one of its nodes") }),
  )
  // This client's `sendCommand` takes other arguments than that of a client for a single server.
  const { slots: _, ...client } = cluster
  const sentinel = { ...client, getMasterNode: () => undefined }
  expect(() => redisFleetStore(sentinel as never)).toThrow(
    expect.objectContaining({ hint: expect.stringContaining("redis+sentinel://") }),
  )
})

test("a connection to PostgreSQL that stalls for a moment is not mistaken for a pooler that delivers no notices", async () => {
  const probes: string[] = []
  const client = (): PostgresClient => {
    let notified: (told: { readonly payload: string | undefined }) => void = () => {}
    return {
      query({ text, values = [] }) {
        if (text.includes("pg_notify")) probes.push(String(values[1]))
        // Both arrive when the connection works again.
        if (text === "SELECT 1") notified({ payload: probes[0] })
        return Promise.resolve({ rows: [] })
      },
      on: (event, listener) => {
        if (event === "notification") notified = listener
      },
      release: () => {},
    }
  }
  const pool = {
    connect: () => Promise.resolve(client()),
    query: () => Promise.reject(new Error()),
  }

  const line = await listen(pool, "quorate", new AbortController().signal, () => {})

  expect(line.hasNotices).toBe(true)
})
