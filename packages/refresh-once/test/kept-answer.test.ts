// Who gets a kept answer, for how long, and where it may be kept.

import * as fs from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { lockFile } from "../src/file-lock.ts"
import { cleanUp } from "../src/folder.ts"
import { load, Sender } from "../src/sender.ts"
import { isPosix } from "../../../test/helpers/portable.ts"
import { type Answer, machine, ownFetch } from "./machine.ts"

test("only callers with the same client, resource, parameters and DPoP key share an answer", async () => {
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

test("a kept answer isn't used when its ID token has ended, or when the clock was set back", async () => {
  const { refresh, start } = await machine()
  vi.useFakeTimers({ toFake: ["Date"] })
  const claims = Buffer.from('{"iat":1000,"exp":1100}').toString("base64url")
  const own = ownFetch({ id_token: `e30.${claims}.` })
  await refresh(await start({}, own))

  vi.setSystemTime(Date.now() + 90_000)
  await refresh(await start({}, own))
  expect(own).toHaveBeenCalledTimes(1)
  vi.setSystemTime(Date.now() + 20_000)
  await refresh(await start({}, own))
  expect(own).toHaveBeenCalledTimes(2)
  vi.setSystemTime(Date.now() - 30_000)
  await refresh(await start({}, own))
  expect(own).toHaveBeenCalledTimes(3)
})

test("an answer that is still used is kept for longer than 14 days", async () => {
  const { age, folder, refresh, start } = await machine()
  vi.useFakeTimers({ toFake: ["Date"] })
  const { access_token } = await refresh(await start())
  vi.setSystemTime(Date.now() + 61_000)
  for (let use = 1; use <= 2; use += 1) {
    age(10)
    await cleanUp(folder)
    expect(await refresh(await start())).toMatchObject({ access_token })
  }
})

test("the answer is on the disk before anybody gets it, and before that the note that it was asked for", async () => {
  const { first, folder } = await machine()
  const events: string[] = []
  const files = { ...fs, fsyncSync: () => events.push("on the disk") }
  const nodes = new Sender((name) => (name === "node:fs" ? files : load(name)))
  const record = fs.openSync(join(folder, "record"), "w+")
  onTestFinished(() => fs.closeSync(record))
  const request = { url: "https://login.example", headers: [], body: "", proxy: null, timeoutMs: 1 }
  const job = {
    request,
    kind: "",
    place: "",
    refreshToken: first,
    ends: undefined,
    sent: 1,
    folder,
  }

  await nodes.refresh(
    record,
    job,
    async (_, leaves) => {
      leaves()
      events.push("sent")
      return { status: 200, headers: [], body: "{}" }
    },
    () => events.push("given"),
  )

  expect(events).toEqual(["on the disk", "sent", "on the disk", "given"])
})

test.runIf(isPosix)(
  "a folder that others can write to, or that is copied to other machines, keeps no answers",
  async () => {
    const { as, folder, records, refresh, start } = await machine()
    fs.chmodSync(folder, 0o777)
    await refresh(await start())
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
  const name = Symbol.for("undici.globalDispatcher.1")
  await fetch(as.issuer)
  const usual = Reflect.get(globalThis, name) as { dispatch: (...given: unknown[]) => unknown }
  const dispatch = vi.fn<typeof usual.dispatch>((...given) => {
    if (given.length === 0) throw new Error("this isn't Node's own")
    return usual.dispatch(...given)
  })
  Reflect.set(globalThis, name, { dispatch })
  onTestFinished(() => void Reflect.set(globalThis, name, usual))

  expect(await refresh(await start({ sender: undefined }))).toMatchObject({ status: 200 })

  expect(dispatch.mock.calls.filter((given) => given.length > 0)).toHaveLength(1)
})

test("a logout that the server refuses leaves the login as it is", async () => {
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

test("a new record is on the disk with its name before the token is sent", async () => {
  const { as, refresh, start } = await machine()
  const drafts = await import("../../../src/io/files/name-draft.ts")
  const postsBefore: number[] = []
  const makeNameDurable = (): void => void postsBefore.push(as.counters().posts)
  vi.doMock("../../../src/io/files/name-draft.ts", () => ({ ...drafts, makeNameDurable }))
  onTestFinished(() => vi.doUnmock("../../../src/io/files/name-draft.ts"))

  await refresh(await start())

  expect(postsBefore).toEqual([0])
})

test("a process that has waited for a lock locks the new file if the old one was removed", async () => {
  const { folder } = await machine()
  const path = join(folder, "record")
  const { signal } = new AbortController()
  const first = await lockFile(path, folder, signal)
  const waiting = lockFile(path, folder, signal)
  fs.rmSync(path)
  fs.closeSync(first)

  const second = await waiting

  onTestFinished(() => fs.closeSync(second))
  expect(fs.fstatSync(second).ino).toBe(fs.statSync(path).ino)
})

test("on a full disk another folder keeps the answer, and if that is full too, nothing is sent", async () => {
  const { as, refresh, start } = await machine()
  const program = await start()
  const { sender } = await import("../src/record.ts")
  const write = vi.spyOn(sender, "write")
  const full = (): never => {
    throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" })
  }
  write.mockImplementationOnce(full).mockImplementationOnce(full)
  await expect(refresh(program)).rejects.toMatchObject({ cause: { code: "ENOSPC" } })
  expect(as.counters()).toMatchObject({ posts: 0 })

  write.mockImplementationOnce(full)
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
  const asking = ["one", "other"].map(async (scope) =>
    refresh(await start({}, own), undefined, { scope }),
  )

  for (const one of asking)
    await expect(one).rejects.toMatchObject({ cause: { code: "ECONNRESET" } })
  expect(own).toHaveBeenCalledTimes(1)
})

test("another path of the same server gets the token that the program sends, and never a newer one", async () => {
  const { first, refresh, start } = await machine()
  const own = ownFetch()
  await refresh(await start({}, own), first, {}, "https://login.example/one/token")
  await refresh(await start({}, own), first, {}, "https://login.example/other/token")

  const bodies = own.mock.calls.map(([, init]) => new URLSearchParams(init?.body as string))
  expect(bodies.map((body) => body.get("refresh_token"))).toEqual([first, first])
})
