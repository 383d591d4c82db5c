// Tests the fleet store for PostgreSQL with a real PostgreSQL: what every fleet store must do, and
// what PostgreSQL keeps when it is killed.

import { execFileSync } from "node:child_process"
import { chownSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { beforeAll, describe, expect, onTestFinished, test, vi } from "vitest"

import { postgresFleetStore } from "../../packages/fleet/src/stores/postgres.ts"
import type { FleetStore } from "../../packages/fleet/src/stores/fleet-store.ts"
import { ownDirectory } from "../../cluster/stores/own-directory.ts"
import {
  type PostgresServer,
  postgresServer,
  type PostgresServerOptions,
} from "../../cluster/stores/postgres-server.ts"
import { startProxy } from "../../cluster/proxy.ts"
import { realStoreSuite } from "../../packages/fleet/test/stores/subject.ts"
import { selfSigned } from "../../packages/gateway/test/certificate.ts"

const ONE = Uint8Array.of(1)

let server: PostgresServer
beforeAll(async () => {
  server = await postgresServer({ settings: ["fsync=off"] })
  return () => server.remove()
})

async function started(options?: PostgresServerOptions): Promise<PostgresServer> {
  const own = await postgresServer(options)
  onTestFinished(() => own.remove())
  return own
}

function openFleetStore(url: string, prefix = "quorate"): FleetStore {
  const store = postgresFleetStore(url, { prefix })
  onTestFinished(() => store.close())
  return store
}

/**
 * Stops the process that writes asynchronous commits to the disk, and returns its ID. It must be
 * idle then, because during a write it holds a lock that every other commit needs.
 */
function stopWalWriter(own: PostgresServer): Promise<number> {
  const query = "SELECT pid, wait_event FROM pg_stat_activity WHERE backend_type = 'walwriter'"
  return vi.waitFor(async () => {
    const pid = Number((await own.admin(query))[0]?.["pid"])
    process.kill(pid, "SIGSTOP")
    if ((await own.admin(query))[0]?.["wait_event"] === "WalWriterMain") return pid
    process.kill(pid, "SIGCONT")
    throw new Error("the WAL writer is busy")
  })
}

describe("postgresFleetStore", () => {
  realStoreSuite(
    () => server,
    (port, prefix) => postgresFleetStore(`postgres://ada@127.0.0.1:${port}/postgres`, { prefix }),
  )
})

test("PostgreSQL still has every acknowledged write after it was killed, even with asynchronous commits", async () => {
  const own = await started({ settings: ["synchronous_commit=off"] })
  const store = openFleetStore(own.url)
  await store.read("a")
  const pid = await stopWalWriter(own)
  const revision = (await store.swap("a", null, ONE, false)) ?? ""
  expect(await store.secure("a", revision)).toBe(true)

  await own.stop("SIGKILL")
  process.kill(pid, "SIGKILL")
  await own.start()

  expect(await store.read("a")).toEqual({ revision, bytes: ONE })
})

test("a promoted standby of PostgreSQL has every write, and is recognised as a new run of the store", async () => {
  const settings = ["fsync=off", "wal_level=replica"]
  const primary = await started({ settings })
  const standby = await started({
    settings: [...settings, "hot_standby=on"],
    fill: (run, data) =>
      run(
        "pg_basebackup",
        "-R",
        "-c",
        "fast",
        "-D",
        data,
        "-d",
        `${primary.url}?application_name=two`,
      ),
  })
  await primary.admin("ALTER SYSTEM SET synchronous_standby_names = 'two'")
  await primary.admin("SELECT pg_reload_conf()")
  await vi.waitFor(async () =>
    expect(await primary.admin("SELECT sync_state FROM pg_stat_replication")).toEqual([
      { sync_state: "sync" },
    ]),
  )
  // Whether the result mentions the last start depends on the second in which PostgreSQL started.
  const settingsOf = async (): Promise<unknown> =>
    (await openFleetStore(primary.url).inspect?.())?.filter(({ name }) => name !== "start")
  expect(await settingsOf()).toMatchObject([
    { name: "durability", isSound: false, hint: "set fsync to on" },
    { name: "replicas", isSound: true, detail: expect.stringContaining("two") },
    { name: "notices", isSound: true },
  ])
  const way = await startProxy({ target: { port: primary.port } })
  onTestFinished(() => way.close())
  const store = openFleetStore(`postgres://ada@127.0.0.1:${way.port}/postgres`)
  const revision = (await store.swap("a", null, ONE, false)) ?? ""
  const runId = await store.runId()

  const early = await openFleetStore(standby.url)
    .read("a")
    .catch((error: unknown) => error)
  expect(early).toMatchObject({
    code: "STORE_UNREACHABLE",
    message: expect.stringContaining("standby"),
  })
  await primary.stop("SIGKILL")
  await standby.admin("SELECT pg_promote()")
  way.lead(standby.port)

  expect(await store.read("a")).toEqual({ revision, bytes: ONE })
  expect(await store.runId()).not.toBe(runId)
})

/** Starts a PostgreSQL whose synchronous standby never comes, so that each commit waits for it. */
async function withoutStandby() {
  const own = await started({ settings: ["fsync=off"] })
  await openFleetStore(own.url).read("a")
  await own.admin("ALTER SYSTEM SET synchronous_standby_names = 'ghost'")
  // A server that only reads its settings again still accepts some commits before that.
  await own.stop("SIGINT")
  await own.start()
  const store = openFleetStore(own.url)
  await store.read("a")
  const waiting = async (): Promise<readonly unknown[]> => {
    const text = "SELECT pid FROM pg_stat_activity WHERE wait_event_type IN ('IPC', 'Lock')"
    return (await own.admin(text)).map(({ pid }) => pid)
  }
  return { own, store, waiting }
}

test("writes that wait for PostgreSQL's missing standby are cancelled, so that they block no connection", async () => {
  const { store, waiting } = await withoutStandby()

  const writes = ["a", "b", "c"].map((name) => store.swap(name, null, ONE, true))
  const errors = await Promise.all(writes.map((write) => write.catch((error: unknown) => error)))

  expect(errors).toMatchObject(writes.map(() => ({ code: "STORE_UNREACHABLE" })))
  await expect.poll(waiting).toEqual([])
})

test("reads of a PostgreSQL table that another program has locked are cancelled, and leave no query behind", async () => {
  const own = await started({ settings: ["fsync=off"] })
  const store = openFleetStore(own.url)
  await store.read("a")
  // The response to the cancelled query may come later than the error about the lock.
  const locking = own
    .admin("BEGIN; LOCK TABLE quorate_records; SELECT pg_sleep(40); COMMIT")
    .catch((error: unknown) => error)
  const locks = "SELECT 1 FROM pg_locks WHERE mode = 'AccessExclusiveLock'"
  await expect.poll(() => own.admin(locks)).toHaveLength(1)

  await expect(store.read("a")).rejects.toMatchObject({ code: "STORE_UNREACHABLE" })

  const text = "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
  await expect.poll(() => own.admin(text)).toEqual([])
  // The other program still has its lock.
  expect(await own.admin(locks)).toHaveLength(1)
  await own.admin("SELECT pg_cancel_backend(pid) FROM pg_locks WHERE mode = 'AccessExclusiveLock'")
  expect(String(await locking)).toContain("canceling")
})

test("a write does not count as safe if an operator has ended its wait for PostgreSQL's standby", async () => {
  const { store, own, waiting } = await withoutStandby()

  const writing = store.swap("a", null, ONE, false)
  await expect.poll(waiting).toHaveLength(1)
  const [pid] = await waiting()
  await own.admin(`SELECT pg_cancel_backend(${String(pid)})`)
  const revision = (await writing) ?? ""

  const isSafe = await store.secure("a", revision).catch(() => false)
  expect([(await store.read("a"))?.revision, isSafe]).toEqual([revision, false])
})

test("a PostgreSQL that was restored from a backup is distinguished from one that was only restarted", async () => {
  const own = await started()
  const store = openFleetStore(own.url)
  await store.swap("a", null, ONE, false)
  const first = (await store.signs?.(null))?.text ?? null
  expect((await store.signs?.(first))?.isNew).toBe(false)

  await own.stop("SIGINT")
  // If PostgreSQL starts within a second after the stop, that could also be a recovery.
  await pause(1_100)
  await own.start()
  const restarted = await store.signs?.(first)
  expect([restarted?.isNew, restarted?.text === first]).toEqual([false, false])

  // Brings the table back as a dump would.
  await own.admin("CREATE TABLE saved AS TABLE quorate_records")
  await own.admin("TRUNCATE quorate_records")
  await own.admin("INSERT INTO quorate_records TABLE saved")
  const dumped = await store.signs?.(restarted?.text ?? null)
  expect(dumped?.isNew).toBe(true)

  await own.stop("SIGINT")
  const fill = (_: unknown, data: string): void => void execFileSync("cp", ["-a", own.data, data])
  await pause(11_000)
  const copy = await started({ fill })
  expect((await openFleetStore(copy.url).signs?.(dumped?.text ?? null))?.isNew).toBe(true)
})

test("if PostgreSQL ends an idle connection, the fleet store connects again only when it needs to", async () => {
  const way = await startProxy({ target: { port: server.port } })
  onTestFinished(() => way.close())
  const store = openFleetStore(server.url.replace(String(server.port), String(way.port)), "asleep")
  const told: string[] = []
  store.watch(
    (name) => told.push(name),
    () => told.push("again"),
  )
  await vi.waitFor(() => expect(told).toEqual(["again"]))
  await pause(5_500)

  way.lead(server.port)
  const { connections } = way.counts
  await pause(2_000)
  expect(way.counts.connections).toBe(connections)

  await store.swap("a", null, ONE, true)
  await vi.waitFor(() => expect(told).toEqual(["again", "again"]))
})

test("PostgreSQL's certificate is checked even if the environment turns such checks off", async () => {
  const own = ownDirectory("postgres-tls")
  onTestFinished(own.remove)
  const made = selfSigned()
  const files = (["cert", "key"] as const).map((name) => {
    const path = join(own.path, name)
    writeFileSync(path, made[name], { mode: 0o600 })
    if (own.user !== undefined) chownSync(path, own.user.uid, own.user.gid)
    return path
  })
  const [cert, key] = files as [string, string]
  const tls = await started({
    settings: ["fsync=off", "ssl=on", `ssl_cert_file=${cert}`, `ssl_key_file=${key}`],
  })
  vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", "0")
  onTestFinished(() => void vi.unstubAllEnvs())

  for (const wish of ["sslmode=verify-full", "ssl=true"]) {
    await expect(openFleetStore(`${tls.url}?${wish}`).read("a")).rejects.toMatchObject({
      code: "STORE_UNUSABLE",
      hint: expect.stringContaining("sslrootcert"),
    })
  }
  expect(await openFleetStore(`${tls.url}?sslmode=no-verify`).read("a")).toBeNull()
})

test("if the PostgreSQL user may not create the table, the error has the SQL that the owner must run", async () => {
  await server.admin("CREATE ROLE bob LOGIN")
  const store = openFleetStore(server.url.replace("ada", "bob:secret-horse"), "shared")

  const error = await store.read("a").catch((reason: unknown) => reason)

  expect(error).toMatchObject({ code: "STORE_UNUSABLE", kind: "store" })
  const { hint } = error as { readonly hint: string }
  const [, definition = ""] = /run: (CREATE TABLE .*?\));/.exec(hint) ?? []
  await server.admin(definition)
  await server.admin("GRANT SELECT, INSERT, UPDATE ON shared_records TO bob")
  expect(await store.swap("a", null, ONE, true)).not.toBe(null)
  expect((await store.read("a"))?.bytes).toEqual(ONE)
  expect(await store.signs?.(null)).toMatchObject({ isNew: true })
})

test("an unknown PostgreSQL user fails at once, and the error does not contain the password", async () => {
  const store = openFleetStore(server.url.replace("ada", "eve:secret-horse"))

  const error = await store.read("a").catch((reason: unknown) => reason)

  expect(error).toMatchObject({ code: "STORE_UNUSABLE", message: expect.stringContaining("eve") })
  expect(JSON.stringify([error, String(error)])).not.toContain("horse")
})
