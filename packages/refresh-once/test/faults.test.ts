// Lost responses, logouts, locks and reports of the folder back end.

import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { createServer, get, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import { delimiter, join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { expect, onTestFinished, test, vi } from "vitest"

import { freePort } from "../../../cluster/free-port.ts"
import { readRecord, recordName } from "../src/folder/record.ts"
import { lockBySocket } from "../src/folder/socket-lock.ts"
import { forget, refreshOnce, type RefreshReport } from "../src/index.ts"
import { findProgram } from "../src/sender/start-sender.ts"
import { machine, ownFetch } from "./machine.ts"

const isLinux = process.platform === "linux"
const reset = (): Error => new TypeError("fetch failed", { cause: { code: "ECONNRESET" } })
const LIBRARY = new URL("../src/index.ts", import.meta.url).href

test("a retry after a lost response is sent if no access token is known to be valid", async () => {
  const { refresh, start } = await machine()
  const own = ownFetch().mockRejectedValueOnce(reset())
  const program = await start({}, own)
  await expect(refresh(program)).rejects.toThrow("fetch failed")

  expect(await refresh(program)).toMatchObject({ status: 200 })
})

test.each(["a grace period", "a 401", "forget"])(
  "a retry that is held back for a valid access token is sent after %s",
  async (cause) => {
    const { folder, refresh, start } = await machine()
    const own = ownFetch()
    const program = await start({}, own)
    const { access_token, refresh_token } = await refresh(program)
    own.mockRejectedValueOnce(reset())
    await expect(refresh(program, refresh_token)).rejects.toThrow("fetch failed")
    await expect(refresh(program, refresh_token)).rejects.toMatchObject({
      cause: { code: "IN_DOUBT" },
    })

    if (cause === "forget") await forget(String(access_token), { folder })
    if (cause === "a 401") {
      own.mockResolvedValueOnce(new Response(null, { status: 401 }))
      await program("https://api.example", { headers: { authorization: `Bearer ${access_token}` } })
    }
    const retrying =
      cause === "a grace period" ? await start({ gracePeriodMs: 600_000 }, own) : program

    expect(await refresh(retrying, refresh_token)).toMatchObject({ status: 200 })
  },
)

test.each(["fetch", "http"])(
  "a token that was rejected through %s is not returned again",
  async (way) => {
    const { refresh, start } = await machine()
    const api = createServer((_, response) =>
      response.writeHead(401, { connection: "close" }).end(),
    )
    await once(api.listen(0, "127.0.0.1"), "listening")
    onTestFinished(() => void api.close())
    const url = `http://127.0.0.1:${(api.address() as AddressInfo).port}`
    const program = await start()
    const { access_token } = await refresh(program)
    const headers = { Authorization: `Bearer ${access_token}` }

    if (way === "fetch") await fetch(url, { headers })
    else (await new Promise<IncomingMessage>((resolve) => get(url, { headers }, resolve))).resume()

    expect((await refresh(program))["access_token"]).not.toBe(access_token)
  },
)

test.each(["fetch", "http", "its own fetch"])(
  "a process that has used a token through %s, and asks again, gets another one",
  async (way) => {
    const { refresh, start } = await machine()
    // Slack and many GraphQL APIs reject a token with the status 200.
    const api = createServer((_, response) =>
      response.writeHead(200, { connection: "close" }).end('{"error":"invalid_auth"}'),
    )
    await once(api.listen(0, "127.0.0.1"), "listening")
    onTestFinished(() => void api.close())
    const url = `http://127.0.0.1:${(api.address() as AddressInfo).port}`
    const program = await start({}, way === "its own fetch" ? ownFetch() : undefined)
    const use = async (token: unknown): Promise<unknown> => {
      const headers = { Authorization: `Bearer ${String(token)}` }
      if (way !== "http") return (way === "fetch" ? fetch : program)(url, { headers })
      return new Promise((resolve) => get(url, { headers }, (answer) => resolve(answer.resume())))
    }
    const { access_token } = await refresh(program)

    await use(access_token)
    await use("the token of a stale caller")
    expect(await refresh(program)).toMatchObject({ access_token })
    await use(access_token)
    expect((await refresh(program))["access_token"]).not.toBe(access_token)
  },
)

test("a failure from the time when the clock was ahead is not shared", async () => {
  const { refresh, start } = await machine()
  const own = ownFetch().mockResolvedValueOnce(Response.json({}, { status: 503 }))
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 86_400_000 })
  await refresh(await start({}, own))
  vi.useRealTimers()

  expect(await refresh(await start({}, own))).toMatchObject({ status: 200 })
})

test.each(["access_token", "refresh_token"])(
  "forgetting the newest %s erases the whole chain, and no other login",
  async (name) => {
    const { as, folder, records, refresh, start } = await machine()
    const other = (await as.mint()).refresh_token
    await refresh(await start(), other)
    const { refresh_token: second } = await refresh(await start())
    const newest = await refresh(await start(), second)

    await forget(String(newest[name]), { folder })

    const lines = records().map((one) => readFileSync(join(folder, one), "utf8").split("\n")[1])
    expect(lines.filter(Boolean)).toHaveLength(1)
    expect(await refresh(await start())).toMatchObject({ error: "invalid_grant" })
    expect(await refresh(await start(), other)).toMatchObject({ status: 200 })
    // The server has revoked nothing, so only a forgotten refresh token is stopped.
    expect(await refresh(await start(), newest["refresh_token"])).toMatchObject({
      status: name === "refresh_token" ? 400 : 200,
    })
    expect(as.counters().tokensSentTwice).toBe(0)
  },
)

test.each([
  ["form", new URLSearchParams({ grant_type: "authorization_code", code: "c" })],
  ["JSON", JSON.stringify({ grantType: "password" })],
])("a forgotten refresh token is sent after a login by %s has returned it", async (_, body) => {
  const { as, folder, refresh, start } = await machine()
  const own = ownFetch({ refresh_token: "lasting" })
  await forget("lasting", { folder })
  await forget("other", { folder })

  const login = await (await start({}, own))(as.tokenEndpoint, { method: "POST", body })

  expect(await login.json()).toMatchObject({ refresh_token: "lasting" })
  expect(await refresh(await start({}, own), "lasting")).toMatchObject({ status: 200 })
  expect(await refresh(await start({}, own), "other")).toMatchObject({ error: "invalid_grant" })
})

test.each([
  ["/logout?scope=global", "access_token", {}],
  ["/v1/auth/token/revoke", "refresh_token", {}],
  ["/admin/users/42/logout", "access_token", { refresh_token: "refresh-0" }],
])(
  "a request to %s with the %s as its bearer token erases the responses, but not the login",
  async (path, name, more) => {
    const { as, folder, refresh, start } = await machine()
    const own = ownFetch(more)
    const second = await refresh(await start({}, own), "refresh-0")
    const newest = await refresh(await start({}, own), second["refresh_token"])
    const stored = (): string[] =>
      ["refresh-0", "refresh-1"].map(
        (token) =>
          readRecord([{ path: join(folder, recordName(token)) }], token).response?.body ?? "",
      )
    expect(stored().join()).toContain(newest["access_token"])

    const headers = { authorization: `Bearer ${newest[name]}` }
    await (
      await start({}, async () => new Response())
    )(as.issuer + path, { method: "POST", headers })

    expect(stored()).toEqual(["", ""])
    expect(await refresh(await start({}, own), "refresh-0")).toMatchObject({
      access_token: "access-3",
    })
    const sent = new URLSearchParams(own.mock.lastCall?.[1]?.body as string)
    expect(sent.get("refresh_token")).toBe(newest["refresh_token"])
  },
)

test.each(["the login", "an earlier refresh"])(
  "after a logout with the access token of %s, no newer response is handed out",
  async (source) => {
    const { access_token, as, refresh, start } = await machine()
    const second = await refresh(await start())
    await refresh(await start(), second["refresh_token"])
    const token = source === "the login" ? access_token : String(second["access_token"])
    as.revokeFamily(String(second["refresh_token"]))

    const program = await start({}, async () => new Response())
    await program(as.revocationEndpoint, { method: "POST", body: new URLSearchParams({ token }) })

    expect(await refresh(await start(), second["refresh_token"])).toMatchObject({ status: 400 })
    expect(as.counters().tokensSentTwice).toBe(0)
  },
)

test.for([
  ["responds", "2xx"],
  ["can't be reached", "error"],
])("a clock that is 100 days ahead removes no record if the server %s", async ([, result]) => {
  const { as, refresh, start } = await machine()
  await refresh(await start())
  const own = ownFetch()
  const headers = { date: new Date().toUTCString() }
  if (result === "error") own.mockRejectedValueOnce(reset())
  else own.mockResolvedValueOnce(Response.json({}, { headers }))

  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 100 * 86_400_000 })
  const later = await start({}, own)
  await Promise.allSettled([refresh(later, "another login")])
  vi.useRealTimers()

  expect(await refresh(await start())).toMatchObject({ status: 200 })
  expect(as.counters().tokensSentTwice).toBe(0)
})

test.runIf(isLinux)("without permissions, as in Deno, a refresh is sent unprotected", async () => {
  const { refresh, start, warnings } = await machine()
  const program = await start()
  using _ = vi.spyOn(process as { getuid(): number }, "getuid").mockImplementation(() => {
    throw new Error("Requires sys access")
  })

  const { refresh_token } = await refresh(program)

  expect(await refresh(program, refresh_token)).toMatchObject({ status: 200 })
  expect(warnings()).toEqual([expect.stringMatching(/^REFRESH_ONCE_UNPROTECTED.*sys access/)])
})

test("revoking a refresh token after its rotation does not block the new one", async () => {
  const { first, folder, refresh, start } = await machine()
  const { refresh_token } = await refresh(await start())

  await forget(first, { folder })

  expect(await refresh(await start(), refresh_token)).toMatchObject({ status: 200 })
})

test("onRefresh reports how each refresh was protected, and a lost protection warns once", async () => {
  const { refresh, start, warnings } = await machine()
  const reports: RefreshReport[] = []
  const onRefresh = (report: RefreshReport): void => void reports.push(report)
  let { refresh_token } = await refresh(await start({ sender: undefined, onRefresh }))
  await refresh(await start({ onRefresh }))
  expect(warnings()).toEqual([])
  const program = await start({ sender: ["no-such-program"], onRefresh })
  for (let count = 0; count < 2; count += 1)
    ({ refresh_token } = await refresh(program, refresh_token))

  const unsafe = {
    shared: false,
    locked: true,
    crashSafe: false,
    reason: expect.stringContaining("no-such-program is not on PATH"),
  }
  expect(reports).toEqual([
    { shared: false, locked: true, crashSafe: true },
    { shared: true, locked: true, crashSafe: true },
    unsafe,
    unsafe,
  ])
  expect(warnings()).toEqual([expect.stringMatching(/^REFRESH_ONCE_NOT_CRASH_SAFE/)])
})

test.runIf(isLinux)(
  "a caller gets its response without waiting for the sender to exit",
  async () => {
    const { folder, refresh, start } = await machine()
    // This sender lives until the folder is removed, after the test.
    const script = '"$0" -; while [ -d "$1" ]; do sleep 0.1; done'
    const program = await start({ sender: ["sh", "-c", script, process.execPath, folder] })

    expect(await refresh(program)).toMatchObject({ status: 200 })
  },
)

test("the application's fetch sends if the sender cannot connect", async () => {
  const { as, refresh, start, warnings } = await machine()
  const own: typeof fetch = (_, init) => fetch(as.tokenEndpoint, init)

  const answer = await refresh(
    await start({ sender: true }, own),
    undefined,
    {},
    `http://127.0.0.1:${await freePort()}/token`,
  )

  expect(answer).toMatchObject({ status: 200 })
  expect(warnings()).toEqual([expect.stringContaining("cannot reach the server")])
})

test("the application's fetch does not send again what the sender may have sent", async () => {
  const { as, refresh, start } = await machine({ dropReplyAfterCommit: 1 })

  await expect(refresh(await start({ sender: true }))).rejects.toThrow("fetch failed")

  expect(as.counters()).toMatchObject({ posts: 1 })
})

test("a caller that gives up leaves the response to its retry", async () => {
  const { first, refresh, start } = await machine()
  const answer = Promise.withResolvers<Response>()
  const own = ownFetch().mockReturnValueOnce(answer.promise)
  const program = await start({}, own)
  const abort = new AbortController()
  const hasty = refresh((url, init) => program(url, { ...init, signal: abort.signal }))
  await vi.waitFor(() => expect(own).toHaveBeenCalled())
  abort.abort()
  await expect(hasty).rejects.toThrow("aborted")

  const retry = refresh(program, first)
  answer.resolve(Response.json({ access_token: "late", refresh_token: "next" }))

  expect(await retry).toMatchObject({ access_token: "late" })
  expect(own).toHaveBeenCalledTimes(1)
})

test.each([true, false])(
  "the token in an endless response is used next (with a folder: %s)",
  async (hasFolder) => {
    const { folder, refresh, start } = await machine()
    writeFileSync(join(folder, "file"), "")
    vi.stubEnv("TMPDIR", join(folder, "file"))
    const body = new ReadableStream({
      start: (to) => to.enqueue(Buffer.from('{"refresh_token":"saved","padding":"')),
      pull: (to) => to.enqueue(Buffer.alloc(65_536, "a")),
    })
    const own = ownFetch().mockResolvedValueOnce(new Response(body))

    const program = await start(hasFolder ? {} : { folder: join(folder, "file/records") }, own)

    expect(await refresh(program)).toMatchObject({ status: 200 })

    expect(own.mock.calls[1]?.[1]?.body).toContain("refresh_token=saved")
  },
)

type Tracer = (inner: typeof fetch, see: () => void) => typeof fetch
const plainTracer: Tracer = (inner, see) => (input) => {
  see()
  return inner(new Request(input))
}
const TRACERS: Record<string, Tracer> = {
  "a function": plainTracer,
  "a function that waits first": (inner, see) => async (input) => {
    await pause(1).then(see)
    return inner(input)
  },
  "a function within another": (inner, see) => plainTracer(plainTracer(inner, see), () => {}),
  "a Proxy": (inner, see) =>
    new Proxy(inner, { apply: (target, _, [input]) => plainTracer(target, see)(input) }),
}

/** Replaces the global `fetch` as the README says, and returns how often a tracer sees two GETs. */
async function traced(tracer: Tracer, isAddedLater: boolean): Promise<number> {
  const usual = globalThis.fetch
  onTestFinished(() => void (globalThis.fetch = usual))
  const see = vi.fn<() => void>()
  globalThis.fetch = async () => new Response("served")
  globalThis.fetch = refreshOnce()
  if (isAddedLater) await Promise.resolve()
  globalThis.fetch = tracer(globalThis.fetch, see)
  for (const path of ["a", "b"])
    expect(await (await fetch(`https://api.example/${path}`)).text()).toBe("served")
  return see.mock.calls.length
}

test.each(Object.entries(TRACERS))("a tracer that is %s sees each request once", async (_, one) => {
  expect(await traced(one, false)).toBe(2)
})

test("a bound tracer repeats only its first request, and none if it is added later", async () => {
  const bound: Tracer = (inner, see) => plainTracer(inner, see).bind(null)

  expect(await traced(bound, false)).toBe(3)
  expect(await traced(bound, true)).toBe(2)
})

const mocked: typeof fetch = async () => new Response("mocked")

test.each<[string, (usual: typeof fetch) => typeof fetch]>([
  ["a function", () => mocked],
  ["a bound function", () => mocked.bind(null)],
  ["a Proxy, as in node:test,", (usual) => new Proxy(usual, { apply: () => mocked("") })],
])("a mock that is %s and replaces the global fetch later gets the requests", async (_, mock) => {
  const usual = globalThis.fetch
  onTestFinished(() => void (globalThis.fetch = usual))
  const own = refreshOnce()
  // `mock.method` of `node:test` needs a data property.
  expect(Object.getOwnPropertyDescriptor(globalThis, "fetch")).toHaveProperty("value", usual)
  globalThis.fetch = mock(usual)

  expect(await (await own("http://127.0.0.1:1")).text()).toBe("mocked")
})

test("the sender's program is looked for only in absolute folders of PATH", async () => {
  const { folder } = await machine()
  writeFileSync(join(folder, "tool.exe"), "")
  vi.stubEnv("PATH", [".", "", folder].join(delimiter))

  expect(findProgram("package.json")).toBeUndefined()
  expect(findProgram("tool.exe")).toBe(join(folder, "tool.exe"))
})

test.runIf(isLinux)("the socket lock excludes, also in a folder with a long path", async () => {
  const folder = join((await machine()).folder, "long".repeat(30))
  mkdirSync(folder)
  const holders: number[] = []
  let held = 0

  await Promise.all(
    Array.from({ length: 8 }, async () => {
      const lock = await lockBySocket(join(folder, "record"), new AbortController().signal)
      holders.push((held += 1))
      await new Promise((resolve) => setTimeout(resolve, 5))
      held -= 1
      lock.release()
    }),
  )

  expect(holders).toEqual(Array(8).fill(1))
  expect(readdirSync(folder)).toEqual([])
})

test.runIf(isLinux)(
  "without `flock`, the sender of a killed program still holds the lock",
  async () => {
    const { as, first, folder, refresh, rotated, start, warnings } = await machine({
      delayAfterCommitMs: Infinity,
    })
    vi.stubEnv("PATH", folder)
    const form = { grant_type: "refresh_token", client_id: as.clientId, refresh_token: first }
    const program = `import(${JSON.stringify(LIBRARY)}).then(({ refreshOnce }) =>
    refreshOnce(${JSON.stringify({ folder })})("${as.tokenEndpoint}", { method: "POST", body: new URLSearchParams(${JSON.stringify(form)}) }))`
    const waiter = await start()
    const child = spawn(process.execPath, ["-e", program], { stdio: "inherit" })
    await rotated(1)
    child.kill("SIGKILL")
    await once(child, "exit")

    const waiting = refresh(waiter)
    // Nothing shows that a program is waiting, so give it time to send by mistake.
    await Promise.race([waiting, pause(200)])
    as.knobs.delayAfterCommitMs = 0

    expect(await waiting).toMatchObject({ status: 200 })
    expect(as.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
    expect(warnings()).toEqual([])
  },
)
