import { once } from "node:events"
import {
  chmodSync,
  linkSync,
  mkdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { dirname, join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { isQuorateError } from "../../../../src/core/base/errors.ts"
import { mockedServer } from "../../../../test/helpers/mocked-server.ts"
import { expectMode, isPosix } from "../../../../test/helpers/portable.ts"
import { refreshFile, type RefreshFileOptions, takeFromFile } from "../../src/token-file/index.ts"
import { journalPath } from "../../src/token-file/journal.ts"
import { tool } from "./tool.ts"

const failure = async (work: Promise<unknown>) => {
  const error = await work.catch((thrown: unknown) => thrown)
  return isQuorateError(error) ? [error.code, error.statusCause] : error
}

test("an ended token is refreshed in the tool's own file, and unknown fields stay", async () => {
  const { as, file, logIn, options, tokens } = await tool()
  const old = await logIn()

  const first = await refreshFile(file, options)
  const second = await refreshFile(file, options)

  expect(first).toEqual(tokens())
  expect(second).toEqual(first)
  expect(first).toMatchObject({ user_id: "ada" })
  expect(first.refresh_token).not.toBe(old)
  expectMode(file, 0o600)
  expect(readFileSync(join(dirname(file), ".credentials.json.refresh"), "utf8")).toBe("")
  expect(as.counters()).toMatchObject({ refreshes: 1 })
})

test.runIf(isPosix)(
  "calls at the same moment share one refresh, also by another path to the file",
  async () => {
    const { as, file, logIn, options } = await tool()
    await logIn()
    const [link, name] = [`${file}.link`, `${file}.name`]
    symlinkSync(file, link)
    linkSync(file, name)

    const all = await Promise.all(
      [file, link, name, file].map((path) => refreshFile(path, options)),
    )

    expect(new Set(all.map(({ access_token }) => access_token)).size).toBe(1)
    expect(statSync(name).ino).toBe(statSync(file).ino)
    expect(as.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
  },
)

test("a token that an API rejected is refreshed once, whoever reports it", async () => {
  const { as, file, logIn, options, tokens } = await tool()
  await logIn({ expires_at: 4_000_000_000 })
  const rejected = String(tokens()["access_token"])

  const all = await Promise.all([1, 2].map(() => refreshFile(file, { ...options, rejected })))

  expect(all.map(({ access_token }) => access_token)).not.toContain(rejected)
  expect(await refreshFile(file, { ...options, rejected })).toEqual(all[0])
  expect(as.counters()).toMatchObject({ refreshes: 1 })
})

test("a server that cannot be reached is named at once, and the next call waits for nothing", async () => {
  const { as, file, logIn, options } = await tool()
  await logIn()
  await as.setOffline(true)
  const code = await failure(refreshFile(file, options))
  await as.setOffline(false)

  expect(code).toEqual(["NO_VALID_TOKEN", "ECONNREFUSED"])
  expect(await refreshFile(file, options)).toMatchObject({ user_id: "ada" })
})

test("after a lost response and a call that waited without success, the next call refreshes again", async () => {
  const { as, file, logIn, options, tokens } = await tool({
    dropReplyAfterCommit: 1,
    rotate: false,
  })
  await logIn({ expires_at: 4_000_000_000 })
  const force = { ...options, force: true }
  const rejected = String(tokens()["access_token"])

  const lost = await failure(refreshFile(file, force))
  const inDoubt = await failure(refreshFile(file, force))
  const { access_token } = await refreshFile(file, { ...options, rejected })

  expect([lost, inDoubt]).toEqual([
    ["NO_VALID_TOKEN", expect.any(String)],
    ["NO_VALID_TOKEN", "in_doubt"],
  ])
  expect(access_token).not.toBe(rejected)
  expect(as.counters()).toMatchObject({ posts: 2 })
})

test("a firewall's 403 page leaves no doubt, so the next call sends the token", async () => {
  const { as, file, logIn, options } = await tool()
  await logIn({ expires_at: 4_000_000_000 })
  const firewall = createServer((_, response) => {
    response.writeHead(403, { "content-type": "text/html" }).end("<html>Forbidden</html>")
  }).listen(0, "127.0.0.1")
  onTestFinished(() => void firewall.close())
  await once(firewall, "listening")
  const tokenEndpoint = `http://127.0.0.1:${(firewall.address() as AddressInfo).port}/token`

  const denied = await failure(refreshFile(file, { ...options, force: true, tokenEndpoint }))
  await refreshFile(file, { ...options, force: true })

  expect(denied).toEqual(["NO_VALID_TOKEN", "http_403"])
  expect(as.counters()).toMatchObject({ refreshes: 1 })
})

test("without a lock nothing is sent", async () => {
  const { as, file, logIn, options } = await tool()
  await logIn()
  mkdirSync(join(dirname(file), ".credentials.json.refresh"))

  expect(await failure(refreshFile(file, options))).toEqual(["STORE_UNUSABLE", undefined])
  expect(as.counters()).toMatchObject({ posts: 0 })
})

/** Root may write everywhere, except without this capability. */
const AS_USER =
  process.getuid?.() === 0
    ? ["setpriv", "--bounding-set", "-dac_override", "--inh-caps", "-dac_override"]
    : []

test.each(isPosix ? ["file", "folder"] : ["file"])(
  "nothing is sent if the %s is read-only",
  async (what) => {
    const { as, file, logIn, run } = await tool()
    await logIn()
    const [path, mode] = what === "file" ? [file, 0o400] : [dirname(file), 0o500]
    chmodSync(path, mode)
    onTestFinished(() => chmodSync(path, 0o700))

    expect(await run({}, AS_USER).output).toMatch(/^STORE_UNUSABLE/)
    expect(as.counters()).toMatchObject({ posts: 0 })
  },
)

test("a login that the server has ended needs a new one, and so does a file without a refresh token", async () => {
  const { as, file, logIn, options } = await tool()
  as.revokeFamily(await logIn())

  expect(await failure(refreshFile(file, options))).toEqual(["LOGIN_REQUIRED", "invalid_grant"])
  writeFileSync(file, "{}", { mode: 0o600 })
  expect(await failure(refreshFile(file, options))).toEqual(["LOGIN_REQUIRED", "no_credentials"])
  unlinkSync(file)
  expect(await failure(refreshFile(file, options))).toEqual(["LOGIN_REQUIRED", "no_credentials"])
})

test("tokens that an older version of the tool saves during a rejection are taken", async () => {
  const { as, file, logIn, options } = await tool()
  as.revokeFamily(await logIn())
  const call = refreshFile(file, options)
  await vi.waitFor(() => expect(as.counters().posts).toBe(1))
  await logIn({ expires_at: 4_000_000_000 })

  expect(await call).toMatchObject({ expires_at: 4_000_000_000 })
})

test("a refresh by an older version of the tool, while this one connects, is taken without a request", async () => {
  const { as, file, logIn, options } = await tool()
  await logIn()
  let looked = 0
  const metadata = createServer((request, answer) => {
    looked += 1
    const issuer = `http://${request.headers.host}`
    void logIn({ expires_at: 4_000_000_000 }).then(() =>
      answer.end(JSON.stringify({ issuer, token_endpoint: `${as.issuer}/token` })),
    )
  })
  await once(metadata.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void metadata.close())
  const issuer = `http://127.0.0.1:${(metadata.address() as AddressInfo).port}`

  const tokens = await refreshFile(file, { ...options, issuer })

  expect(tokens).toMatchObject({ expires_at: 4_000_000_000 })
  expect(looked).toBe(1)
  expect(as.counters()).toMatchObject({ posts: 0 })
})

test("a call that runs out of time fails with TIMEOUT, or gets the file's token while that is valid", async () => {
  const { as, file, logIn, options, tokens } = await tool({ delayBeforeCommitMs: 60_000 })
  await logIn()
  expect(await failure(refreshFile(file, { ...options, timeoutMs: 50 }))).toEqual([
    "TIMEOUT",
    undefined,
  ])
  await logIn({ expires_at: Math.floor(Date.now() / 1_000) + 1_000 })

  const wish = { ...options, minTtlMs: 2_000_000, timeoutMs: 50 }

  expect(await refreshFile(file, wish)).toEqual(tokens())
  as.knobs.delayBeforeCommitMs = 0
})

test("a login moves out of the file under the lock, and everything else stays", async () => {
  const { as, file, logIn, options, tokens } = await tool()
  const refreshToken = await logIn()
  chmodSync(file, 0o640)

  const taken = await Promise.all(
    [1, 2].map(() => takeFromFile(file, options, async (given) => given.refresh_token)),
  )

  expect(taken).toHaveLength(2)
  expect(taken).toEqual(expect.arrayContaining([refreshToken, null]))
  expect(tokens()).toMatchObject({ user_id: "ada" })
  expect(tokens()).not.toHaveProperty("refresh_token")
  expectMode(file, 0o640)
  expect(as.counters()).toMatchObject({ posts: 0 })
})

test.each([
  ["clientId", { clientId: undefined }],
  ["issuer", { issuer: undefined }],
  ["tokenEndpoint", { tokenEndpoint: "example.com/token" }],
  ["timeoutMs", { timeoutMs: Number.NaN }],
  ["fields.at", { fields: { at: "tokens" } }],
])("a wrong %s is rejected by its name before the file is read", async (name, wrong) => {
  const options = {
    issuer: "https://login.example",
    clientId: "app",
    ...wrong,
  } as RefreshFileOptions

  const call = refreshFile("/nowhere", options)

  await expect(call).rejects.toThrow(name)
  await expect(call).rejects.toMatchObject({ code: "INVALID_OPTIONS" })
})

test("a refresh takes the tool's own headers, and its response can come from a fetch of the tool", async () => {
  const { as, file, logIn, options } = await tool()
  await logIn()
  const seen: Headers[] = []
  const own = vi.fn<(url: string, init: RequestInit) => Promise<Response>>(async (url, init) => {
    seen.push(new Headers(init.headers))
    return fetch(url, init)
  })
  const headers = { "User-Agent": "my-tool/2.0" }

  expect(await refreshFile(file, { ...options, headers, fetch: own })).toMatchObject({
    user_id: "ada",
  })
  // The server's metadata, and the refresh.
  expect(own).toHaveBeenCalledTimes(2)
  expect(seen.map((one) => one.get("user-agent"))).toEqual(["my-tool/2.0", "my-tool/2.0"])
  expect(as.counters()).toMatchObject({ refreshes: 1 })
})

test("a refresh is sent as JSON if the provider says so", async () => {
  const { file, logIn } = await tool()
  const refreshToken = await logIn()
  const { asked, clientId, issuer } = await mockedServer()

  await refreshFile(file, { issuer, clientId, encoding: "json" })

  expect(asked).toMatchObject([{ headers: { "content-type": "application/json" } }])
  expect(JSON.parse(asked[0]!.body)).toMatchObject({ refresh_token: refreshToken })
})

test("a test of a tool needs no server: its fetch gives the response", async () => {
  const { file, logIn } = await tool()
  await logIn()
  const answer = { access_token: "new", refresh_token: "newer", expires_in: 3_600 }

  const tokens = await refreshFile(file, {
    tokenEndpoint: "https://login.example/token",
    clientId: "my-tool",
    fetch: async () => Response.json(answer),
  })

  expect(tokens).toMatchObject({ access_token: "new", refresh_token: "newer", user_id: "ada" })
})

/** A proxy that refuses every tunnel, and the options that name it. */
async function refusingProxy(): Promise<{ asked: string[]; options: RefreshFileOptions }> {
  const asked: string[] = []
  const proxy = createServer().on("connect", (request, socket) => {
    asked.push(`${request.url} ${request.headers["proxy-authorization"]}`)
    socket.on("error", () => {}).end("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")
  })
  await once(proxy.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void proxy.close())
  const { port } = proxy.address() as AddressInfo
  const server = { issuer: "https://login.example", clientId: "my-tool" }
  return { asked, options: { ...server, proxy: `http://ada:secret@127.0.0.1:${port}` } }
}

const NEW_TOKENS = { access_token: "new", refresh_token: "newer", expires_in: 3_600 }
const TOKEN_ENDPOINT = { tokenEndpoint: "https://login.example/token" }

/** What an application may have done to the global `fetch`. */
const CUSTOMIZATIONS: Readonly<Record<string, () => void>> = {
  "Node's own fetch": () => {},
  "a wrapped fetch": () => void vi.stubGlobal("fetch", async () => Response.json(NEW_TOKENS)),
  "a global dispatcher": () => {
    const dispatch = (): never => {
      throw new Error("the dispatcher was used")
    }
    // Node defines its dispatcher when it first loads `fetch`, and allows only an assignment.
    expect(new Headers()).toBeDefined()
    const names = [1, 2].map((version) => Symbol.for(`undici.globalDispatcher.${version}`))
    for (const name of names.filter((one) => one in globalThis)) {
      const before: unknown = Reflect.get(globalThis, name)
      Reflect.set(globalThis, name, { dispatch })
      onTestFinished(() => void Reflect.set(globalThis, name, before))
    }
  },
}

test.for(Object.entries(CUSTOMIZATIONS))(
  "the metadata and the refresh go through the proxy that the tool names, beside %s",
  async ([, customize]) => {
    const { file, logIn } = await tool()
    await logIn()
    const { asked, options } = await refusingProxy()
    onTestFinished(() => void vi.unstubAllGlobals())
    customize()

    for (const endpoint of [{}, TOKEN_ENDPOINT]) {
      const refused = refreshFile(file, { ...options, ...endpoint })

      expect(await failure(refused)).toEqual(["NO_VALID_TOKEN", "PROXY_AUTH"])
      expect(asked.splice(0)).toEqual([`login.example:443 Basic ${btoa("ada:secret")}`])
    }
  },
)

test("the option `fetch` wins over `proxy`, and a wrapped global fetch sends if there is no proxy", async () => {
  const { file, logIn } = await tool()
  const { asked, options } = await refusingProxy()
  const own = vi.fn<() => Promise<Response>>(async () => Response.json(NEW_TOKENS))
  await logIn()
  await refreshFile(file, { ...options, ...TOKEN_ENDPOINT, fetch: own })

  await logIn()
  vi.stubGlobal("fetch", own)
  onTestFinished(() => void vi.unstubAllGlobals())
  await refreshFile(file, { ...options, ...TOKEN_ENDPOINT, proxy: undefined })

  expect(own).toHaveBeenCalledTimes(2)
  expect(asked).toEqual([])
})

test("a login that the session doesn't take stays in the file, and one that comes meanwhile is handed over", async () => {
  const { file, logIn, options, tokens } = await tool()
  const first = await logIn()

  expect(await takeFromFile(file, options, async () => false)).toBeNull()
  expect(tokens()).toMatchObject({ refresh_token: first })

  const given: string[] = []
  const taken = await takeFromFile(file, options, async ({ refresh_token }) => {
    // An older version of the tool refreshes during the first call.
    if (given.push(refresh_token) === 1) await logIn()
    return refresh_token
  })
  expect(given).toEqual([first, taken])
  expect(tokens()).not.toHaveProperty("refresh_token")
})

test("an unknown `encoding` is ignored, as in every release", async () => {
  const { as, file, logIn, options } = await tool()
  await logIn()

  await refreshFile(file, { ...options, encoding: "utf8" as never })

  expect(as.counters()).toMatchObject({ refreshes: 1 })
})

test("a 502 instead of the metadata isn't blamed on the issuer", async () => {
  const { file, logIn, options } = await tool()
  await logIn()
  const gateway = createServer((_, answer) => answer.writeHead(502).end("Bad Gateway"))
  await once(gateway.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void gateway.close())
  const issuer = `http://127.0.0.1:${(gateway.address() as AddressInfo).port}`

  await expect(refreshFile(file, { ...options, issuer })).rejects.toMatchObject({
    code: "DISCOVERY_FAILED",
    message: `"${issuer}" is not available at the moment (http_502)`,
    hint: "try again later, or give `tokenEndpoint`; the login is kept",
    statusCause: "no_metadata",
  })
})

test("the hint names `tokenEndpoint` if the metadata's server can't be reached", async () => {
  const { as, file, logIn, options } = await tool()
  await logIn()
  await as.setOffline(true)

  await expect(refreshFile(file, options)).rejects.toMatchObject({
    hint: expect.stringContaining("`tokenEndpoint`"),
  })
})

test.each([
  [500, '{"error":"server_error"}', "the server reported an error (server_error)"],
  [503, '{"error":"server_error"}', "the server reported an error (server_error)"],
  [502, "Bad Gateway", "the server reported an error (http_502)"],
  [200, "{}", "the server's response has no usable tokens (no_token)"],
])(
  "a %i with %s isn't reported as a lost response, and leaves no token beside the file",
  async (status, body, message) => {
    const { file, logIn } = await tool()
    const refreshToken = await logIn({ expires_at: 4_000_000_000 })
    const fetch = async (): Promise<Response> => new Response(body, { status })
    const options = { ...TOKEN_ENDPOINT, clientId: "my-tool", fetch, force: true }

    await expect(refreshFile(file, options)).rejects.toThrow(message)
    expect(readFileSync(journalPath(file), "utf8")).not.toContain(refreshToken)
    await expect(refreshFile(file, options)).rejects.toThrow("it is unknown whether")
  },
)
