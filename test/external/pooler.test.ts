// The fleet store for PostgreSQL behind a pooler that never delivers notifications.

import { beforeAll, expect, onTestFinished, test, vi } from "vitest"

import {
  postgresFleetStore,
  type PostgresFleetStoreOptions,
} from "../../packages/fleet/src/stores/postgres.ts"
import type { FleetStore } from "../../packages/fleet/src/stores/fleet-store.ts"
import { pooler, type Pooler } from "../../cluster/stores/pooler.ts"
import { type PostgresServer, postgresServer } from "../../cluster/stores/postgres-server.ts"

const ONE = Uint8Array.of(1)

let server: PostgresServer
let between: Pooler
beforeAll(async () => {
  server = await postgresServer({ settings: ["fsync=off"] })
  between = await pooler(server.port)
  return async () => {
    await between.remove()
    await server.remove()
  }
})

interface Listener {
  readonly store: FleetStore
  /** The names that were reported as changed, and "again". */
  readonly told: readonly string[]
}

/** Resolves when the subscription has begun. */
async function listener(options?: PostgresFleetStoreOptions): Promise<Listener> {
  const url = `postgres://ada@127.0.0.1:${between.port}/postgres`
  const store = postgresFleetStore(url, options)
  onTestFinished(() => store.close())
  const told: string[] = []
  store.watch(
    (name) => told.push(name),
    () => told.push("again"),
  )
  await vi.waitFor(() => expect(told).toEqual(["again"]))
  return { store, told }
}

test("behind a pooler that delivers no notifications, a process still notices changes of the records that it uses", async () => {
  const [one, other] = [await listener(), await listener()]
  const first = await one.store.swap("a", null, ONE, true)
  await other.store.read("a")
  await one.store.swap("b", null, ONE, true)
  await vi.waitFor(() => expect(one.told).toEqual(["again", "a", "b"]))

  const second = await one.store.swap("a", first, ONE, true)

  await vi.waitFor(() => expect(other.told).toEqual(["again", "a"]))
  await one.store.swap("a", second, ONE, false)
  await one.store.swap("b", "none", ONE, true)
  expect(await one.store.inspect?.()).toContainEqual(
    expect.objectContaining({ name: "notices", isSound: false }),
  )
  await other.store.read("b")
  await vi.waitFor(() => expect(one.told).toEqual(["again", "a", "b", "a"]))
  expect(other.told).toEqual(["again", "a"])
})

test("a direct connection to PostgreSQL receives the notifications that its pooler does not deliver", async () => {
  const { store, told } = await listener({ prefix: "direct", listen: server.url })

  await store.swap("a", null, ONE, true)

  await vi.waitFor(() => expect(told).toEqual(["again", "a"]))
})
