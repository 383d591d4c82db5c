// Runs the command with a login in a store, as containers do: without a profile, and with several
// gateways at the same time.

import { readFileSync } from "node:fs"
import { get } from "node:https"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import type { AuthorizationServerOptions } from "../../cluster/authorization-server/start.ts"
import { redisServer } from "../../cluster/stores/redis-server.ts"
import { freePort } from "../../cluster/free-port.ts"
import { selfSigned } from "../../packages/gateway/test/certificate.ts"
import { lab } from "../process/cli/quorate.ts"

const KEY = Buffer.alloc(32, 7).toString("base64")

async function labWithStore(authority: AuthorizationServerOptions = {}) {
  const redis = await redisServer()
  onTestFinished(() => redis.remove())
  const one = await lab(authority)
  one.hasOwnProcesses = true
  // The key is in the environment.
  one.keepsKeyInFile = false
  one.environment = { QUORATE_STORE: redis.url, QUORATE_KEY: KEY }
  const logIn = async (account: string): Promise<void> => {
    const file = one.file("response.json", JSON.stringify(await one.server.mint()))
    const at = ["--account", account]
    for (const ran of [await one.init(...at), await one.run("login", "--import", file, ...at)]) {
      expect(ran).toMatchObject({ code: 0 })
    }
  }
  return { redis, one, logIn }
}

test("two gateways with the same store serve the tokens of each account, and refresh only once", async () => {
  const { logIn, one, redis } = await labWithStore()
  await logIn("default")
  await logIn("acme/ada")
  const { stdout } = await one.run("gateway", "secret", "api", "--opens", "acme/ada")
  const headers = { authorization: `Bearer ${stdout.trim()}` }
  const gateways = await Promise.all(
    [await freePort(), await freePort()].map(async (port) => {
      const running = one.start("gateway", "--listen", String(port))
      const url = `http://127.0.0.1:${port}`
      await vi.waitFor(async () => expect((await fetch(`${url}/readyz`)).status).toBe(200))
      return { running, url }
    }),
  )
  const ask = async (path: string): Promise<readonly Response[]> =>
    Promise.all(gateways.map(({ url }) => fetch(`${url}/v1/${path}`, { headers })))

  const forced = { method: "POST", body: '{"force": true}', headers }
  const refreshed = await fetch(`${gateways[0]?.url}/v1/accounts/acme%2Fada/refresh`, forced)
  const { access_token: newest } = (await refreshed.json()) as { readonly access_token: string }
  await vi.waitFor(async () => {
    const tokens = await Promise.all(
      (await ask("accounts/acme%2Fada/token")).map((one) => one.json()),
    )
    expect(tokens).toMatchObject([{ access_token: newest }, { access_token: newest }])
  })
  expect((await ask("token")).map(({ status }) => status)).toEqual([403, 403])

  // Without the store, the gateways keep running and serve the tokens that they have.
  await redis.stop("SIGKILL")
  const healths = gateways.map(async ({ url }) => (await fetch(`${url}/healthz`)).status)
  expect(await Promise.all(healths)).toEqual([200, 200])
  expect((await ask("accounts/acme%2Fada/token")).map(({ status }) => status)).toEqual([200, 200])
  await redis.start()

  for (const { running } of gateways) running.process.kill("SIGTERM")
  expect(
    (await Promise.all(gateways.map(({ running }) => running.ended))).map(({ code }) => code),
  ).toEqual([143, 143])
  expect(one.server.counters()).toMatchObject({ posts: 1, refreshes: 1, tokensSentTwice: 0 })
})

test("a gateway that is stopped during a refresh waits for the response and saves it", async () => {
  const { logIn, one } = await labWithStore({ delayAfterCommitMs: Infinity })
  await logIn("default")
  const port = await freePort()
  const secret = (await one.run("gateway", "secret")).stdout.trim()
  const running = one.start("gateway", "--listen", String(port))
  await running.prints(/listening at/)

  const headers = { authorization: `Bearer ${secret}` }
  const forced = { method: "POST", body: '{"force": true}', headers }
  const refreshing = fetch(`http://127.0.0.1:${port}/v1/refresh`, forced).catch(() => null)
  await vi.waitFor(() => expect(one.server.counters().posts).toBe(1))
  running.process.kill("SIGTERM")
  one.server.knobs.delayAfterCommitMs = 1_000

  expect((await running.ended).code).toBe(143)
  await refreshing
  expect((await one.json("token")).value).toMatchObject({ generation: 2 })
  expect(one.server.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})

test("in a Redis that may evict, only `status`, `doctor` and `logout` work unasked", async () => {
  const { logIn, one, redis } = await labWithStore()
  await logIn("default")
  await redis.admin("CONFIG", "SET", "maxmemory", "64mb", "maxmemory-policy", "allkeys-lru")

  expect((await one.run("token")).stderr).toContain("QUORATE_ACCEPT_DATA_LOSS=1")
  expect((await one.run("status")).stdout).toMatch(/Ready.*may evict/s)
  expect((await one.json("doctor")).value["checks"]).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ name: "settings", result: "fault" }),
      expect.objectContaining({ name: "login", result: "ok" }),
    ]),
  )
  expect(await one.run("logout")).toMatchObject({ code: 0 })
})

test("with a login in a store, each command works or says why it does not", async () => {
  const { logIn, one } = await labWithStore()
  await logIn("default")

  expect(await one.run("token")).toMatchObject({ code: 0, stderr: "" })
  expect((await one.run("status")).stdout).toContain("Ready")
  const { value } = await one.json("doctor")
  expect(value).toMatchObject({ ok: true })
  expect(value["checks"]).toContainEqual(
    expect.objectContaining({ name: "replicas", result: "warn" }),
  )
  expect(await one.run("invite")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("is for logins that devices share"),
  })

  one.environment = { ...one.environment, QUORATE_KEY: Buffer.alloc(32, 8).toString("base64") }
  const wrongKey = await one.run("token", "--timeout", "5")
  expect(wrongKey.code).not.toBe(0)
  expect(wrongKey.stderr).not.toContain("internal")
  one.environment = { QUORATE_STORE: "mysql://ada:secret-horse@127.0.0.1/a", QUORATE_KEY: KEY }
  const wrongStore = await one.run("status")
  expect(wrongStore).toMatchObject({ code: 2, stderr: expect.stringContaining("QUORATE_STORE") })
  expect(wrongStore.stderr).not.toContain("horse")
})

test("`status --json`, which monitors poll, doesn't write the record that `status` tests with", async () => {
  const { logIn, one, redis } = await labWithStore()
  await logIn("default")
  const probes = () => redis.admin("KEYS", "*probe*")

  expect(await one.json("status")).toMatchObject({ code: 0 })
  expect(await probes()).toEqual([])
  await one.run("status")
  expect(await probes()).not.toEqual([])
})

test("the gateway in the Kubernetes example starts with the options that are written there", async () => {
  const { logIn, one, redis } = await labWithStore()
  await logIn("default")
  const example = readFileSync(join(import.meta.dirname, "../../examples/kubernetes.yaml"), "utf8")
  const port = await freePort()
  const made = selfSigned()
  const places = {
    "0.0.0.0:7867": `127.0.0.1:${port}`,
    "/etc/quorate-tls/tls.crt": one.file("tls.crt", made.cert),
    "/etc/quorate-tls/tls.key": one.file("tls.key", made.key),
    "/etc/quorate/key": one.file("key", KEY),
    "/spool/quorate": join(one.directory, "spool/quorate"),
  }
  const here = (text = ""): string =>
    Object.entries(places).reduce((so, [theirs, ours]) => so.replace(theirs, ours), text)
  const args = [...example.matchAll(/^ +- (gateway|--\S+)$/gm)].map(([, word]) => here(word))
  const variables = [...example.matchAll(/name: (QUORATE_\w+), value: "?([^" }]+)/g)]
  one.environment = {
    ...Object.fromEntries(variables.map(([, name, value]) => [name, here(value)])),
    QUORATE_STORE: redis.url,
  }
  expect([args.length, Object.keys(one.environment)]).toEqual([
    6,
    ["QUORATE_KEY", "QUORATE_SPOOL", "QUORATE_STORE"],
  ])

  const running = one.start(...args)
  await running.prints(/listening at https/)
  const answer = new Promise<number | undefined>((resolve, reject) => {
    const options = { port, host: "127.0.0.1", path: "/readyz", ca: made.cert }
    get(options, ({ statusCode }) => resolve(statusCode)).on("error", reject)
  })

  expect(await answer).toBe(200)
  running.process.kill("SIGTERM")
  expect((await running.ended).code).toBe(143)
})
