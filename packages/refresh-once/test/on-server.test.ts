// `refreshOnce()` without options, inside an incoming HTTP request.

import { once } from "node:events"
import { createServer, type IncomingMessage, request, type Server } from "node:http"
import http2 from "node:http2"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"

import { expect, onTestFinished, test, vi } from "vitest"

import { isEnding } from "../src/hold-signals.ts"
import type { RefreshOnceOptions } from "../src/types.ts"
import { machine } from "./machine.ts"

vi.mock("../src/hold-signals.ts", { spy: true })

const REJECTED = /^REFRESH_ONCE_ON_SERVER: nothing was sent.*`store`.*`folder`/

interface Visit {
  readonly path?: string
  readonly headers?: Readonly<Record<string, string>>
  /** What the server does before it refreshes. */
  readonly first?: (incoming: IncomingMessage, server: Server, go: () => void) => unknown
}

async function listening(server: Server | http2.Http2Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** A login whose first token was rotated this long ago. */
async function rotated(agoMs: number, options: RefreshOnceOptions = {}, isInterrupted = false) {
  const one = await machine()
  const start = () => one.start({ folder: undefined, ...options })
  let send = await start()
  vi.mocked(isEnding).mockReturnValue(isInterrupted)
  const { refresh_token: newest } = await one.refresh(send)
  vi.mocked(isEnding).mockReturnValue(false)
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + agoMs })
  const refresh = (token: unknown = one.first): Promise<string> =>
    one.refresh(send, token).then(
      ({ status }) => String(status),
      ({ cause }) => `${cause.code}: ${cause.message}`,
    )
  /** Refreshes inside a request. A body is sent after the server has got the headers. */
  const visit = async ({ first, headers = {}, path = "/" }: Visit = {}, token?: unknown) => {
    const server: Server = createServer((incoming, response) => {
      const go = (): void => void refresh(token).then((result) => response.end(result))
      if (first === undefined) go()
      else first(incoming, server, go)
    })
    const outgoing = request((await listening(server)) + path, { headers, agent: false })
    outgoing.flushHeaders()
    await once(server, "request")
    const [response] = await once(outgoing.end(), "response")
    return text(response)
  }
  const reload = async (): Promise<unknown> => (send = await start())
  return { ...one, newest, refresh, reload, visit }
}

test("an old cookie is neither answered nor sent, and the login lives on", async () => {
  const { as, newest, refresh, visit } = await rotated(61_000)

  expect(await visit()).toMatch(REJECTED)

  expect(as.counters().posts).toBe(1)
  expect(await refresh()).toBe("200")
  expect(await visit({}, newest)).toBe("200")
  expect(as.counters().tokensSentTwice).toBe(0)
})

test("a recent cookie is answered, with one warning that names both options", async () => {
  const { visit, warnings } = await rotated(30_000)
  expect(warnings()).toEqual([])

  expect([await visit(), await visit()]).toEqual(["200", "200"])

  expect(warnings()).toEqual([expect.stringMatching(/^REFRESH_ONCE_ON_SERVER .*`store`.*`folder`/)])
})

test("a response that no caller has got is served late, but only once", async () => {
  const { as, visit } = await rotated(61_000, {}, true)

  expect(await visit()).toBe("200")
  expect(await visit()).toMatch(REJECTED)
  expect(as.counters().tokensSentTwice).toBe(0)
})

test("a late call that fails doesn't use that up", async () => {
  const { as, visit } = await rotated(86_400_000, {}, true)
  const refused = Object.assign(new Error("refused"), { code: "ECONNREFUSED" })
  vi.spyOn(globalThis, "fetch").mockRejectedValueOnce(new TypeError("failed", { cause: refused }))
  onTestFinished(() => vi.mocked(fetch).mockRestore())

  expect(await visit()).toMatch(/^ECONNREFUSED/)
  expect(await visit()).not.toMatch(REJECTED)
  expect(as.counters().posts).toBe(2)
})

test("a tool that names its folder has no such limit", async () => {
  const { visit, warnings } = await rotated(61_000, { folder: `${process.env["HOME"]}/named` })

  expect([await visit(), warnings()]).toEqual(["200", []])
})

test.for<readonly [string, Visit]>([
  [
    "after its body has arrived",
    {
      headers: { "transfer-encoding": "chunked" },
      first: (incoming, _, go) => incoming.on("end", go).resume(),
    },
  ],
  ["if it has a cookie and a code", { path: "/?code=a&state=b", headers: { cookie: "r=old" } }],
  ["if it has a code and a public name", { path: "/?code=a", headers: { host: "app.example" } }],
])("a request counts %s", async ([, how]) => {
  expect(await (await rotated(61_000)).visit(how)).toMatch(REJECTED)
})

test("a request counts although the module is loaded only during it", async () => {
  const { refresh, reload, visit } = await rotated(61_000)

  expect(await visit({ first: (_, __, go) => reload().then(go) })).toMatch(REJECTED)
  expect(await refresh()).toBe("200")
})

test("every refresh on AWS Lambda counts", async () => {
  const { newest, refresh } = await rotated(61_000)
  vi.stubEnv("AWS_LAMBDA_FUNCTION_NAME", "api")
  onTestFinished(() => void vi.unstubAllEnvs())

  expect(await refresh()).toMatch(REJECTED)
  expect(await refresh(newest)).toBe("200")
})

test("a request over HTTP/2 counts", async () => {
  const { refresh } = await rotated(61_000)
  const server = http2.createServer((_, response) => void refresh().then((r) => response.end(r)))
  const client = http2.connect(await listening(server))
  onTestFinished(() => client.destroy())

  expect(await text(client.request())).toMatch(REJECTED)
})

test.for<readonly [string, Visit]>([
  ["", {}],
  [
    ", even with the cookies of other local servers",
    { headers: { cookie: "a=b" }, first: (_, server, go) => (server.close(), go()) },
  ],
])("a login's redirect doesn't count%s", async ([, how]) => {
  const { visit, warnings } = await rotated(61_000)

  expect([await visit({ path: "/callback?code=a&state=b", ...how }), warnings()]).toEqual([
    "200",
    [],
  ])
})
