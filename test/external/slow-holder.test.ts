// `refreshOnce({ store })` tells an instance that is only stalled from one that is gone.

import { spawn } from "node:child_process"

import { Redis } from "ioredis"
import pg from "pg"
import { describe, expect, onTestFinished, test, vi } from "vitest"

import { postgresServer } from "../../cluster/stores/postgres-server.ts"
import { redisServer } from "../../cluster/stores/redis-server.ts"
import { refreshOnce } from "../../packages/refresh-once/src/index.ts"
import { server } from "../session/profiles.ts"

const LIBRARY = new URL("../../packages/refresh-once/src/index.ts", import.meta.url).href
const HOLDER = `const [library, url, endpoint, body] = process.argv.slice(1)
  const store = url.startsWith("redis")
    ? new (await import("ioredis")).Redis(url)
    : new (await import("pg")).default.Pool({ connectionString: url })
  const { refreshOnce } = await import(library)
  await refreshOnce({ store })(endpoint, { method: "POST", body: new URLSearchParams(body) })`

async function redis(...rights: readonly string[]) {
  const own = await redisServer("--user", "app", "on", ">x", "~*", "+@all", ...rights)
  onTestFinished(() => own.remove())
  const url = own.url.replace("//", "//app:x@")
  const store = new Redis(url)
  onTestFinished(() => store.disconnect())
  return { url, store, calls: vi.spyOn(store, "call").mock.calls }
}

async function postgres() {
  const own = await postgresServer()
  onTestFinished(() => own.remove())
  await own.admin("CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app")
  const url = own.url.replace("ada", "app")
  const store = new pg.Pool({ connectionString: url })
  onTestFinished(() => store.end())
  return { url, store, calls: vi.spyOn(store, "query").mock.calls }
}

/** Stops an instance while its refresh is under way, and starts a second one with the same token. */
async function stalled({ calls, store, url }: Awaited<ReturnType<typeof redis | typeof postgres>>) {
  const as = await server({ delayAfterCommitMs: Infinity })
  const { refresh_token } = await as.mint()
  const form = { grant_type: "refresh_token", client_id: as.clientId, refresh_token }
  const body = new URLSearchParams(form)
  const args = ["--input-type=module", "-e", HOLDER, LIBRARY, url, as.tokenEndpoint, String(body)]
  const holder = spawn(process.execPath, args, { stdio: ["ignore", "ignore", "inherit"] })
  onTestFinished(() => void holder.kill("SIGKILL"))
  await expect.poll(() => as.counters().posts).toBe(1)
  holder.kill("SIGSTOP")
  as.knobs.delayAfterCommitMs = 0
  const second = refreshOnce({ store })(as.tokenEndpoint, { method: "POST", body })
  const checks = (): number =>
    calls.filter((call) => /CLIENT,LIST|pg_stat_activity/.test(String(call))).length
  return { as, checks, holder, second }
}

describe.each([
  ["Redis", redis],
  ["PostgreSQL", postgres],
])("%s", (_, start) => {
  test("a stalled instance isn't overtaken", async () => {
    const { as, checks, holder, second } = await stalled(await start())

    await expect.poll(checks).toBeGreaterThan(1)
    holder.kill("SIGCONT")

    expect((await second).status).toBe(200)
    expect(as.counters().posts).toBe(1)
  })

  test("a killed instance is overtaken at the first check", async () => {
    const { as, checks, holder, second } = await stalled(await start())

    holder.kill("SIGKILL")
    await second

    expect([checks(), as.counters().posts]).toEqual([1, 2])
  })
})

test("if Redis doesn't list its clients, a stalled instance is overtaken", async () => {
  const { as, checks, second } = await stalled(await redis("-@dangerous", "+info"))

  await second

  expect([checks(), as.counters().posts]).toEqual([1, 2])
})
