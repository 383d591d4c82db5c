// Who gets a kept response, for how long, and where it may be kept.

import * as fs from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { lockFile } from "../src/folder/file-lock.ts"
import { cleanUp } from "../src/folder/clean-up.ts"
import { isPosix } from "../../../test/helpers/portable.ts"
import { type Answer, machine, ownFetch } from "./machine.ts"

/** Replaces functions of `node:fs` for the programs that start from now on. */
function mockFiles(functions: Partial<typeof fs>): void {
  vi.doMock("node:fs", () => ({ ...fs, ...functions }))
  onTestFinished(() => {
    vi.doUnmock("node:fs")
    vi.resetModules()
  })
}

function fail(code: string): never {
  throw Object.assign(new Error(code), { code })
}

test("only callers with the same client, resource, parameters and DPoP key share a response", async () => {
  const { first, start } = await machine()
  const proofOf = (x: string): string =>
    `${Buffer.from(JSON.stringify({ jwk: { kty: "EC", crv: "P-256", x } })).toString("base64url")}.e30.`
  const basic = (client: string): object => ({ authorization: `Basic ${btoa(`${client}:secret`)}` })
  const own = ownFetch()
  const ask = async (form: object, headers: object = {}): Promise<void> => {
    const body = new URLSearchParams({ grant_type: "refresh_token", refresh_token: first, ...form })
    const program = await start({}, own)
    await program("https://login.example/token", { method: "POST", body, headers: { ...headers } })
  }
  const kinds: readonly (readonly [form: object, headers?: object])[] = [
    [{ client_id: "one" }],
    [{ client_id: "other" }],
    [{}, basic("third")],
    [{}, basic("fourth")],
    [{ client_id: "one", resource: "https://api.example" }],
    [{ client_id: "one", unknown: "value" }],
    [{ client_id: "one" }, { dpop: proofOf("one") }],
    [{ client_id: "one" }, { dpop: proofOf("other") }],
  ]

  for (const [at, kind] of kinds.entries()) {
    await ask(...kind)
    expect(own).toHaveBeenCalledTimes(at + 1)
    await ask(...kind)
    expect(own).toHaveBeenCalledTimes(at + 1)
  }
})

test.for([
  ["has expired", 30, 30_000],
  ["is a minute old", 3_600, 60_000],
] as const)(
  "a kept response isn't used when its ID token %s, or when the clock was set back",
  async ([, lifetime, usableMs]) => {
    const { refresh, start } = await machine()
    vi.useFakeTimers({ toFake: ["Date"] })
    const claims = Buffer.from(`{"iat":1000,"exp":${1_000 + lifetime}}`).toString("base64url")
    const own = ownFetch({ id_token: `e30.${claims}.` })
    await refresh(await start({}, own))

    vi.setSystemTime(Date.now() + usableMs - 10_000)
    await refresh(await start({}, own))
    expect(own).toHaveBeenCalledTimes(1)
    vi.setSystemTime(Date.now() + 20_000)
    await refresh(await start({}, own))
    expect(own).toHaveBeenCalledTimes(2)
    vi.setSystemTime(Date.now() - 30_000)
    await refresh(await start({}, own))
    expect(own).toHaveBeenCalledTimes(3)
  },
)

test("a response that is still used is kept for longer than 14 days", async () => {
  const { age, folder, refresh, start } = await machine()
  vi.useFakeTimers({ toFake: ["Date"] })
  const own = ownFetch()
  const { access_token } = await refresh(await start({}, own))
  vi.setSystemTime(Date.now() + 61_000)
  for (let use = 1; use <= 2; use += 1) {
    age(10)
    await cleanUp(folder, Date.now())
    expect(await refresh(await start({}, own))).toMatchObject({ access_token })
  }
})

test("the note that the token has left, and then the response, are synced before the next step", async () => {
  const { refresh, start } = await machine()
  const events: string[] = []
  mockFiles({
    fsyncSync: (file) => events.push(fs.fstatSync(file).isDirectory() ? "name" : "text"),
  })
  const own: typeof fetch = async () => Response.json({ sent: events.push("sent") })

  await refresh(await start({}, own))

  const name = isPosix ? ["name"] : []
  expect(events).toEqual(["text", ...name, "text", "sent", "text"])
})

test("a refresh goes on where `fsync` is forbidden, as under `node --permission`", async () => {
  const { as, refresh, start } = await machine()
  mockFiles({ fsyncSync: () => fail("ERR_ACCESS_DENIED") })

  const { access_token } = await refresh(await start())

  expect(await refresh(await start())).toMatchObject({ status: 200, access_token })
  expect(as.counters()).toMatchObject({ posts: 1 })
})

test.runIf(isPosix)(
  "a folder that others can write to, or that is copied to other machines, keeps no responses",
  async () => {
    const { as, folder, records, refresh, start, warnings } = await machine()
    fs.chmodSync(folder, 0o777)
    await refresh(await start())
    expect(warnings()).toEqual([expect.stringContaining("other users can write to it")])
    expect(records()).toEqual([])

    fs.chmodSync(folder, 0o700)
    fs.mkdirSync(join(folder, ".stfolder"))
    await refresh(await start(), (await as.mint()).refresh_token)
    expect(records()).toEqual([".stfolder"])

    const own = join(await machine().then((other) => other.folder), "new")
    await refresh(await start({ folder: own }), (await as.mint()).refresh_token)
    expect(fs.statSync(own).mode & 0o777).toBe(0o700)
  },
)

test("a refresh goes through the connections that the program has set up for its fetch", async () => {
  const { as, refresh, start } = await machine()
  const name = Symbol.for("undici.globalDispatcher.2")
  await fetch(as.issuer)
  const usual = Reflect.get(globalThis, name) as { dispatch: (...given: unknown[]) => unknown }
  const dispatch = vi.fn<typeof usual.dispatch>((...given) => {
    return usual.dispatch(...given)
  })
  Reflect.set(globalThis, name, { dispatch })
  onTestFinished(() => void Reflect.set(globalThis, name, usual))

  expect(await refresh(await start({ sender: undefined }))).toMatchObject({ status: 200 })

  expect(dispatch.mock.calls.filter((given) => given.length > 0)).toHaveLength(1)
})

test("a logout that the server rejects leaves the login as it is", async () => {
  const { as, refresh, start } = await machine()
  const { access_token, refresh_token } = await refresh(await start())
  const refused = await start({}, async () => new Response(null, { status: 503 }))
  const body = new URLSearchParams({ token: String(refresh_token) })
  await refused(as.revocationEndpoint, { method: "POST", body })

  expect(await refresh(await start())).toMatchObject({ access_token })
  expect(await refresh(await start(), refresh_token)).toMatchObject({ status: 200 })
})

test("after a gateway's error the token isn't sent again, but at once after a request that never left", async () => {
  const { refresh, start } = await machine()
  vi.useFakeTimers({ toFake: ["Date"] })
  const own = ownFetch()
  const { refresh_token } = await refresh(await start({}, own))
  const later = async (): Promise<Answer> => {
    vi.setSystemTime(Date.now() + 1)
    return refresh(await start({}, own), refresh_token)
  }
  own.mockRejectedValueOnce(new TypeError("fetch failed", { cause: { code: "ECONNREFUSED" } }))
  await expect(later()).rejects.toMatchObject({ cause: { code: "ECONNREFUSED" } })
  own.mockResolvedValueOnce(Response.json({}, { status: 502 }))
  expect(await later()).toMatchObject({ status: 502 })

  await expect(later()).rejects.toMatchObject({ cause: { code: "IN_DOUBT" } })
  expect(own).toHaveBeenCalledTimes(3)
})

test.runIf(isPosix)(
  "a process that has waited for a lock locks the new file if the old one was removed",
  async () => {
    const { folder } = await machine()
    const path = join(folder, "record")
    const { signal } = new AbortController()
    const first = await lockFile(path, folder, signal)
    const waiting = lockFile(path, folder, signal)
    fs.rmSync(path)
    first.release()

    const second = await waiting

    onTestFinished(second.release)
    expect(fs.fstatSync(second.descriptor).ino).toBe(fs.statSync(path).ino)
  },
)

test("on a full disk another folder keeps the response, and if that is full too, nothing is sent", async () => {
  const { as, refresh, start } = await machine()
  const fsyncSync = vi.fn<typeof fs.fsyncSync>(() => fail("ENOSPC"))
  mockFiles({ fsyncSync })
  const program = await start()
  await expect(refresh(program)).rejects.toMatchObject({ cause: { code: "ENOSPC" } })
  expect(as.counters()).toMatchObject({ posts: 0 })

  // The first folder is tried alone, and then once more beside the second one.
  const full = (): never => fail("ENOSPC")
  fsyncSync
    .mockImplementation(() => {})
    .mockImplementationOnce(full)
    .mockImplementationOnce(full)
  const { access_token } = await refresh(program)
  expect(await refresh(await start())).toMatchObject({ access_token })
  expect(as.counters()).toMatchObject({ posts: 1 })
})

test("a request that fails counts for everybody who waited for it, whatever they asked for", async () => {
  const { refresh, start } = await machine()
  const own = vi.fn<typeof fetch>(async () => {
    await new Promise((resolve) => setTimeout(resolve, 50))
    throw new TypeError("fetch failed", { cause: { code: "ECONNRESET" } })
  })
  const [one, other] = [await start({}, own), await start({}, own)]

  const results = await Promise.allSettled([
    refresh(one, undefined, { scope: "one" }),
    refresh(other, undefined, { scope: "other" }),
  ])

  const failed = { status: "rejected", reason: { cause: { code: "ECONNRESET" } } }
  expect(results).toMatchObject([failed, failed])
  expect(own).toHaveBeenCalledTimes(1)
})

test("another path of the same server gets its own response, with the newest token", async () => {
  const { first, refresh, start } = await machine()
  const own = ownFetch()
  await refresh(await start({}, own), first, {}, "https://login.example/one/token")
  await refresh(await start({}, own), first, {}, "https://login.example/other/token")

  const bodies = own.mock.calls.map(([, init]) => new URLSearchParams(init?.body as string))
  expect(bodies.map((body) => body.get("refresh_token"))).toEqual([first, "refresh-1"])
})
