// Real stores that answer reads but reject writes. The backoff is tested in packages/fleet/test,
// and the end of a process in short-jobs.test.ts.

import { mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { etcdServer } from "../../cluster/stores/etcd-server.ts"
import { postgresServer } from "../../cluster/stores/postgres-server.ts"
import { type RedisServer, redisServer } from "../../cluster/stores/redis-server.ts"
import { openSession, type Session } from "../../src/index.ts"
import { lab } from "../process/cli/quorate.ts"

const KEY = Buffer.alloc(32, 7).toString("base64")
const PASSWORD = "right-horse"

interface Refusing {
  readonly kind: "redis" | "postgres" | "etcd"
  readonly url: string
  readonly refuse: (isOn: boolean) => Promise<unknown>
}

async function redis(
  refuse: (server: RedisServer, isOn: boolean) => Promise<unknown>,
): Promise<Refusing> {
  const server = await redisServer("--user", "app", "on", `>${PASSWORD}`, "~*", "&*", "+@all")
  onTestFinished(() => server.remove())
  const url = server.url.replace("//", `//app:${PASSWORD}@`)
  return { kind: "redis", url, refuse: (isOn) => refuse(server, isOn) }
}

function redisWith(setting: string): Promise<Refusing> {
  return redis((server, isOn) => server.admin("CONFIG", "SET", setting, isOn ? "1" : "0"))
}

async function failSnapshots(server: RedisServer, isOn: boolean): Promise<void> {
  const [, directory = ""] = (await server.admin("CONFIG", "GET", "dir")) as readonly string[]
  await server.admin("CONFIG", "SET", "save", isOn ? "3600 1" : "")
  rmSync(join(directory, "dump.rdb"), { force: true, recursive: true })
  if (!isOn) return
  mkdirSync(join(directory, "dump.rdb/in-the-way"), { recursive: true })
  await server.admin("BGSAVE")
  await vi.waitFor(() => expect(server.admin("PING")).rejects.toThrow("MISCONF"))
}

async function postgres(on: string, off: string): Promise<Refusing> {
  const server = await postgresServer({ settings: ["fsync=off"] })
  onTestFinished(() => server.remove())
  await server.admin("CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app")
  const url = `postgres://app:${PASSWORD}@127.0.0.1:${server.port}/postgres`
  return { kind: "postgres", url, refuse: (isOn) => server.admin(isOn ? on : off) }
}

/** A user's settings apply only to new connections. */
const RECONNECT =
  "COMMIT; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'"
const QUOTING_TRIGGER = `
  CREATE OR REPLACE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    RAISE disk_full USING MESSAGE = 'no room for ' || NEW.record::text || repeat('0', 48) || ' of ${PASSWORD}';
  END $$;
  CREATE TRIGGER refuse BEFORE INSERT OR UPDATE ON quorate_records FOR EACH ROW EXECUTE FUNCTION refuse()`

async function fullEtcd(): Promise<Refusing> {
  const server = await etcdServer()
  onTestFinished(() => server.remove())
  const { leader } = (await server.admin("maintenance/status", {})) as { readonly leader: string }
  const refuse = (isOn: boolean): Promise<unknown> => {
    const action = isOn ? "ACTIVATE" : "DEACTIVATE"
    return server.admin("maintenance/alarm", { action, alarm: "NOSPACE", memberID: leader })
  }
  return { kind: "etcd", url: server.url, refuse }
}

const STORES: readonly (readonly [string, RegExp, () => Promise<Refusing>])[] = [
  [
    "Redis without memory",
    /OOM command not allowed.*raise maxmemory/s,
    () => redisWith("maxmemory"),
  ],
  ["Redis after a failed snapshot", /MISCONF .*its log says why/s, () => redis(failSnapshots)],
  [
    "Redis without its replicas",
    /NOREPLICAS Not enough good replicas.*min-replicas-to-write/s,
    () => redisWith("min-replicas-to-write"),
  ],
  [
    "Redis without the permission",
    /(?:can't run this command|no permissions).*permissions/s,
    () => redis((server, isOn) => server.admin("ACL", "SETUSER", "app", isOn ? "-hset" : "+hset")),
  ],
  [
    "read-only PostgreSQL",
    /in a read-only transaction.*default_transaction_read_only/s,
    () =>
      postgres(
        `ALTER ROLE app SET default_transaction_read_only = on; ${RECONNECT}`,
        `ALTER ROLE app RESET ALL; ${RECONNECT}`,
      ),
  ],
  [
    "PostgreSQL without the permission",
    /permission denied for table quorate_records.*grant this user/s,
    () =>
      postgres("REVOKE UPDATE ON quorate_records FROM app", "GRANT ALL ON quorate_records TO app"),
  ],
  [
    "PostgreSQL that quotes the record and the password",
    /no room for \\\.\.\. of \*\*\*.*no disk space/s,
    () => postgres(QUOTING_TRIGGER, "DROP TRIGGER refuse ON quorate_records"),
  ],
  ["etcd without space", /database space exceeded.*alarm disarm/s, fullEtcd],
]

async function loggedIn({ kind, url }: Refusing) {
  const cli = await lab()
  cli.hasOwnProcesses = true
  cli.keepsKeyInFile = false
  cli.environment = { QUORATE_STORE: url, QUORATE_KEY: KEY }
  vi.stubEnv("QUORATE_KEY", KEY)
  onTestFinished(() => void (vi.unstubAllEnvs(), vi.restoreAllMocks()))
  const { clientId, issuer } = cli.server
  const open = async (): Promise<Session> => {
    const provider = { clientId, issuer }
    const session = await openSession({
      cluster: { [kind]: url },
      key: "env:QUORATE_KEY",
      provider,
    })
    onTestFinished(() => session.close())
    return session
  }
  const session = await open()
  await session.login({ tokens: await cli.server.mint() })
  return { cli, open, session }
}

/** Returns the message and the hint of a call that waits in vain. */
async function failureOf(session: Session): Promise<string> {
  const { code, hint, message, statusCause } = await session
    .getToken({ mode: "force", timeoutMs: 100 })
    .catch((error) => error)
  expect({ code, statusCause }).toEqual({ code: "TIMEOUT", statusCause: "store_refused" })
  return `${message} ${hint}`
}

test.each(STORES)("%s is named, and no token is sent", async (_, words, start) => {
  const store = await start()
  const { cli, session } = await loggedIn(store)
  await store.refuse(true)

  const refreshing = session.getToken({ mode: "force", timeoutMs: 120_000 })
  await vi.waitFor(() => expect(session.status().cause).toBe("store_refused"), 30_000)
  const [doctor, status] = await Promise.all([cli.run("doctor"), cli.run("status")])

  for (const output of [await failureOf(session), doctor.stdout, status.stdout]) {
    expect(output).toMatch(words)
    expect(output).not.toContain(PASSWORD)
  }
  expect(doctor).toMatchObject({ code: 1, stdout: expect.stringMatching(/^fault +writes/m) })
  expect(cli.server.counters().posts).toBe(0)
  await store.refuse(false)
  expect((await refreshing).generation).toBe(2)
})

test.each(STORES)("%s gets the new token later, after a warning", async (_, words, start) => {
  const store = await start()
  const { cli, open, session } = await loggedIn(store)
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {})
  cli.server.knobs.delayAfterCommitMs = Infinity
  const refreshing = session.getToken({ mode: "force", timeoutMs: 120_000 })
  await vi.waitFor(() => expect(cli.server.counters().posts).toBe(1))

  await store.refuse(true)
  cli.server.knobs.delayAfterCommitMs = 0

  await vi.waitFor(() => expect(warn).toHaveBeenCalled(), 30_000)
  const unsaved = await session.getToken({ mode: "force", timeoutMs: 100 })
  expect([unsaved.generation, (await refreshing).generation]).toEqual([2, 2])
  await store.refuse(false)
  await session.close()
  expect(warn.mock.calls).toEqual([
    [expect.stringMatching(words), { code: "QUORATE_UNSAVED_TOKEN" }],
  ])
  expect((await (await open()).getToken()).generation).toBe(2)
  expect(cli.server.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})

test("Redis is also named if it only rejects the write that secures a refresh lock", async () => {
  const store = await redis((server) => server.admin("ACL", "SETUSER", "app", "-hincrby"))
  const { cli, session } = await loggedIn(store)
  await store.refuse(true)

  await expect(session.getToken({ mode: "force", failFast: true })).rejects.toMatchObject({
    message: expect.stringMatching(/can't run this command|no permissions/),
    statusCause: "store_refused",
  })
  expect(cli.server.counters().posts).toBe(0)
})

test("a command that is stopped with the only copy says what it waits for, and warns", async () => {
  const store = await redisWith("maxmemory")
  const { cli } = await loggedIn(store)
  cli.server.knobs.delayAfterCommitMs = Infinity
  const running = cli.start("token", "--force")
  let stderr = ""
  running.process.stderr?.on("data", (text) => (stderr += String(text)))
  await vi.waitFor(() => expect(cli.server.counters().posts).toBe(1), 30_000)
  await store.refuse(true)
  cli.server.knobs.delayAfterCommitMs = 0
  const waits = (): number => stderr.split("the login's store, which rejects writes").length - 1
  await vi.waitFor(() => expect(waits()).toBe(1), 30_000)

  running.process.kill("SIGTERM")
  await vi.waitFor(() => expect(waits()).toBe(2), 30_000)
  running.process.kill("SIGTERM")

  expect((await running.ended).stderr).toMatch(/leaves the only copy .* in the spool.*OOM/)
})
