// @module-tag smoke

// What must hold for every login that goes through `refreshOnce`. The server ends a login if one of
// its refresh tokens comes twice.

import { spawn } from "node:child_process"
import { once as event } from "node:events"
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { isPosix } from "../../../test/helpers/portable.ts"
import { recordFolders } from "../src/folder/folders.ts"
import { machine } from "./machine.ts"

const LIBRARY = new URL("../src/index.ts", import.meta.url).href

/** The clean-up skips a record if it doesn't get the lock in 500 ms. `flock` may start later. */
function letCleanUpWait(): void {
  const timeout = vi.spyOn(AbortSignal, "timeout").mockReturnValue(new AbortController().signal)
  onTestFinished(() => timeout.mockRestore())
}

test("of programs that refresh at once, one sends the token, and all get its response", async () => {
  const { as, refresh, start } = await machine({ delayAfterCommitMs: 50 })
  const programs = [await start({ sender: undefined }), await start(), await start()]

  const answers = await Promise.all([...programs, ...programs].map((one) => refresh(one)))

  expect(new Set(answers.map(({ access_token }) => access_token)).size).toBe(1)
  expect(as.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})

test("a program with an old refresh token gets the newest response, and saves the newest token", async () => {
  const { as, refresh, start } = await machine()
  const second = await refresh(await start())
  const third = await refresh(await start(), second["refresh_token"])

  const late = await refresh(await start())

  expect(late["access_token"]).toBe(third["access_token"])
  expect(late["refresh_token"]).toBe(third["refresh_token"])
  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
})

test("a program that is killed while the response is on its way leaves it to the next one", async () => {
  const { as, first, folder, refresh, rotated, start } = await machine({
    delayAfterCommitMs: Infinity,
  })
  const program = `import(${JSON.stringify(LIBRARY)}).then(({ refreshOnce }) => refreshOnce(undefined, {
    folder: ${JSON.stringify(folder)} })("${as.tokenEndpoint}", { method: "POST", body: new URLSearchParams({
    grant_type: "refresh_token", client_id: "${as.clientId}", refresh_token: "${first}" }) }))`
  const child = spawn(process.execPath, ["-e", program], { stdio: "inherit" })
  await rotated(1)
  child.kill("SIGKILL")
  await event(child, "exit")
  as.knobs.delayAfterCommitMs = 0

  expect(await refresh(await start())).toMatchObject({ status: 200 })
  expect(as.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})

test("what is kept has no token in clear text, and is closed to others", async () => {
  const { first, folder, records, refresh, start } = await machine()
  const { access_token, refresh_token } = await refresh(await start())

  const texts = records().map((name) => readFileSync(join(folder, name), "utf8"))
  expect(texts.join()).toMatch(/"spent":true.*\}\n[\w+/=]{100,}\n/)
  for (const token of [first, access_token, refresh_token])
    expect([...texts, ...records()].join()).not.toContain(token)
  const modes = records().map((name) => statSync(join(folder, name)).mode & 0o777)
  expect(isPosix ? modes : []).toEqual(isPosix ? [0o600, 0o600] : [])
})

test("a folder that can't be used is replaced by one on this machine's own disk", async () => {
  const { as, folder, refresh, start } = await machine({ delayAfterCommitMs: 50 })
  writeFileSync(join(folder, "file"), "")
  const broken = { folder: join(folder, "file/records") }
  const programs = [await start(broken), await start(broken)]

  await Promise.all(programs.map((one) => refresh(one)))

  expect(as.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})

test("without any folder the token is sent as without this library, and one warning says so", async () => {
  const { as, folder, refresh, start, warnings } = await machine()
  writeFileSync(join(folder, "file"), "")
  vi.stubEnv("TMPDIR", join(folder, "file"))
  const program = await start({ folder: join(folder, "file/records") })

  const { refresh_token } = await refresh(program)
  expect(await refresh(program, refresh_token)).toMatchObject({ status: 200 })

  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
  expect(warnings()).toEqual([expect.stringMatching(/^REFRESH_ONCE_UNPROTECTED .*ENOTDIR/)])
})

test("another server gets the token that the program sends, and never a newer one", async () => {
  const { first, refresh, start } = await machine()
  const sent: string[] = []
  const other = createServer((request, response) => {
    request.on("data", (data) => sent.push(String(data))).on("end", () => response.end("{}"))
  })
  await event(other.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void other.close())
  const { refresh_token } = await refresh(await start())

  const url = `http://127.0.0.1:${(other.address() as AddressInfo).port}/token`
  await refresh(await start(), first, {}, url)

  expect(sent.join()).toContain(first)
  expect(sent.join()).not.toContain(refresh_token)
})

test("a caller that asks for something else gets a response of its own, with the newest token", async () => {
  const { as, refresh, start } = await machine()
  await refresh(await start(), undefined, { scope: "openid offline_access" })

  const same = { scope: "offline_access openid", "client-request-id": "2" }
  const again = await refresh(await start(), undefined, same)
  expect(as.counters()).toMatchObject({ posts: 1 })
  const other = await refresh(await start(), undefined, { scope: "openid" })

  expect(other["access_token"]).not.toBe(again["access_token"])
  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
})

test("a kept response says how long its token still lives, and isn't used when that is over", async () => {
  const { as, refresh, start } = await machine({ accessTokenTtlSeconds: 60 })
  vi.useFakeTimers({ toFake: ["Date"] })
  await refresh(await start())

  vi.setSystemTime(Date.now() + 40_000)
  expect(await refresh(await start())).toMatchObject({ expires_in: 20 })
  vi.setSystemTime(Date.now() + 10_000)
  expect(await refresh(await start())).toMatchObject({ expires_in: 60 })
  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
})

test("stale callers in one process share a refresh, and one that asks much later gets a new token", async () => {
  const { as, refresh, start } = await machine()
  vi.useFakeTimers({ toFake: ["Date"] })
  const program = await start()
  const { access_token } = await refresh(program)
  expect(await refresh(program)).toMatchObject({ access_token })

  vi.setSystemTime(Date.now() + 11_000)

  expect((await refresh(program))["access_token"]).not.toBe(access_token)
  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
})

test("a failure counts for everybody who waited for it, and the next call tries again", async () => {
  const turnAway = { status: 503, remaining: 1, retryAfter: "1" }
  const { as, refresh, start } = await machine({ turnAway, delayBeforeCommitMs: 50 })
  const programs = [await start(), await start(), await start()]

  const answers = await Promise.all(
    programs.map((one) => refresh(one).catch(() => ({ status: 0 }))),
  )

  expect(answers.map(({ status }) => status)).toEqual([503, 503, 503])
  expect(as.counters()).toMatchObject({ posts: 1 })
  expect(await refresh(await start())).toMatchObject({ status: 200 })
})

test("if the server keeps its refresh token, each later call gets a new access token", async () => {
  const { as, refresh, start } = await machine({ rotate: false })
  const first = await refresh(await start())

  expect((await refresh(await start()))["access_token"]).not.toBe(first["access_token"])
  expect(as.counters()).toMatchObject({ posts: 2 })
})

test("an unused answer goes after 14 days, and then its old token is rejected without a request", async () => {
  const { age, as, folder, records, refresh, start } = await machine()
  const { refresh_token } = await refresh(await start())
  const texts = (): string =>
    records()
      .map((name) => readFileSync(join(folder, name), "utf8"))
      .join()
  age(15)
  await refresh(await start(), refresh_token)
  await vi.waitFor(() => expect(texts().match(/[\w+/=]{100,}\n/g)).toHaveLength(1))

  expect(await refresh(await start())).toMatchObject({ status: 400, error: "invalid_grant" })
  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
  expect(Buffer.byteLength(texts())).toBeLessThan(3_000)

  letCleanUpWait()
  age(91)
  await refresh(await start(), (await as.mint()).refresh_token)
  await vi.waitFor(() => expect(records()).toHaveLength(2))
})

test("programs with different home folders share a refresh if they name the same folder", async () => {
  const { as, folder, refresh, start } = await machine()
  for (const home of ["a", "b"]) {
    vi.stubEnv("HOME", join(folder, home))
    await refresh(await start())
  }

  expect(as.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})

test("a program's own fetch sends the refresh, unless a separate process is asked for", async () => {
  const { as, first, refresh, start } = await machine()
  const own = vi.fn<typeof fetch>((input, init) => fetch(input, init))
  const { refresh_token } = await refresh(await start({ sender: undefined }, own))
  expect(own).toHaveBeenCalledTimes(1)

  await refresh(await start({ sender: true }, own), refresh_token)

  expect(own).toHaveBeenCalledTimes(1)
  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
  expect(as.isAlive(first)).toBe(false)
})

test("a refresh in a test that has replaced the global fetch reaches no server", async () => {
  const { as, refresh, start } = await machine()
  vi.stubGlobal("fetch", async () => Response.json({ access_token: "fake" }))
  onTestFinished(() => void vi.unstubAllGlobals())

  expect(await refresh(await start({ sender: undefined }))).toMatchObject({ access_token: "fake" })
  expect(as.counters()).toMatchObject({ posts: 0 })
})

test("one refreshOnce within another doesn't wait for it", async () => {
  const { as, refresh, start } = await machine()

  expect(await refresh(await start({}, await start()))).toMatchObject({ status: 200 })
  expect(as.counters()).toMatchObject({ posts: 1 })
})

test("after a logout a program with the old token is rejected without a request", async () => {
  const { as, folder, records, refresh, start } = await machine()
  const program = await start()
  const { refresh_token } = await refresh(program)
  const body = new URLSearchParams({ token: String(refresh_token), client_id: as.clientId })
  expect(await program(as.revocationEndpoint, { method: "POST", body })).toMatchObject({ ok: true })

  expect(await refresh(await start())).toMatchObject({ error: "invalid_grant" })
  expect(as.counters()).toMatchObject({ posts: 1 })
  for (const name of records())
    expect(readFileSync(join(folder, name), "utf8")).toMatch(/^\{.*\}\n$/)
})

test("after a lost response the token isn't sent while the last access token lives, and then once", async () => {
  const { as, refresh, start } = await machine({ accessTokenTtlSeconds: 600 })
  vi.useFakeTimers({ toFake: ["Date"] })
  const { refresh_token } = await refresh(await start())
  as.knobs.dropReplyAfterCommit = 1
  const lost = { cause: { code: expect.any(String) } }
  await expect(refresh(await start(), refresh_token)).rejects.toMatchObject(lost)

  const inDoubt = { cause: { code: "IN_DOUBT" } }
  vi.setSystemTime(Date.now() + 1)
  await expect(refresh(await start(), refresh_token)).rejects.toMatchObject(inDoubt)
  expect(as.counters()).toMatchObject({ posts: 2 })
  vi.setSystemTime(Date.now() + 700_000)
  expect(await refresh(await start(), refresh_token)).toMatchObject({ error: "invalid_grant" })
  expect(as.counters()).toMatchObject({ posts: 3 })
})

test("a program that never saves its new token is told so", async () => {
  const { as, folder, records, refresh, start, warnings } = await machine()
  await refresh(await start())
  vi.useFakeTimers({ toFake: ["Date"] })
  vi.setSystemTime(Date.now() + 61_000)

  for (let use = 1; use <= 10; use += 1) {
    expect(warnings()).toEqual([])
    await refresh(await start())
  }

  expect(warnings()).toEqual([expect.stringMatching(/^REFRESH_ONCE_NOT_SAVED/)])
  // The ID token of the first response is too old by now.
  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
  expect(
    records()
      .map((name) => readFileSync(join(folder, name), "utf8"))
      .join(),
  ).toContain("....")
})

test("the clean-up leaves the application's own files alone", async () => {
  const { age, as, folder, records, refresh, start } = await machine()
  const own = {
    "account.json": '{\n  "token": "t"\n}\n',
    ["a".repeat(40)]: '{"token":"t"}\nmore\n',
  }
  for (const [name, text] of Object.entries(own)) writeFileSync(join(folder, name), text)
  await refresh(await start())

  letCleanUpWait()
  age(100)
  await refresh(await start(), (await as.mint()).refresh_token)

  await vi.waitFor(() => expect(records()).toHaveLength(4))
  for (const [name, text] of Object.entries(own))
    expect(readFileSync(join(folder, name), "utf8")).toBe(text)
})

test("the default folder is left out of backups, and the application's folder is not", async () => {
  const { as, folder, refresh, start } = await machine()
  await refresh(await start())
  await refresh(await start({ folder: undefined }), (await as.mint()).refresh_token)

  expect(existsSync(join(folder, "CACHEDIR.TAG"))).toBe(false)
  const tag = readFileSync(join(recordFolders()[0]!.path, "CACHEDIR.TAG"), "utf8")
  expect(tag).toMatch(/^Signature: 8a477f597d28d172/)
})

test("introspecting a refresh token is not a logout", async () => {
  const { as, first, refresh, start } = await machine()
  const program = await start({}, async () => Response.json({ active: true }))
  const body = new URLSearchParams({ token: first, token_type_hint: "refresh_token" })
  await program(`${as.issuer}/introspect`, { method: "POST", body })

  expect(await refresh(await start())).toMatchObject({ status: 200 })
})
