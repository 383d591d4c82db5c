// An API behind the gateway: what the gateway adds, passes on and sends twice, and what happens if
// the API or a client stops reading.

import { once } from "node:events"
import {
  createServer,
  type IncomingMessage,
  request,
  type RequestListener,
  type Server,
  type ServerResponse,
} from "node:http"
import { type AddressInfo, connect } from "node:net"
import { Readable } from "node:stream"

import { expect, onTestFinished, test, vi } from "vitest"

import { parseUpstream } from "../src/proxy.ts"
import {
  REFRESHES_WITH_PAUSE,
  rejectingEndpoint,
  useOldToken,
} from "../../../test/helpers/rejecting-endpoint.ts"
import { say, type Served, served } from "./gateways.ts"

/** Long enough on a busy machine. */
const SILENCE_MS = 10_000

/** Starts a gateway in front of an API that answers with `answer`. */
async function behind(
  answer: RequestListener,
  silenceMs: number = SILENCE_MS,
): Promise<Served & { readonly api: string; readonly server: Server }> {
  const api = createServer(answer)
  api.listen(0, "127.0.0.1")
  await once(api, "listening")
  onTestFinished(() => {
    api.close()
    api.closeAllConnections()
  })
  const url = `http://127.0.0.1:${(api.address() as AddressInfo).port}`
  const upstream = { url: parseUpstream(`${url}/base`), silenceMs }
  return { ...(await served({ upstream })), api: url, server: api }
}

async function textOf(incoming: IncomingMessage): Promise<string> {
  let text = ""
  for await (const chunk of incoming) text += String(chunk)
  return text
}

test("the gateway's proxy forwards a request unchanged, with the token in place of the client's secret", async () => {
  const heard: { readonly url: string; readonly headers: IncomingMessage["headers"] }[] = []
  const one = await behind((incoming, outgoing) => {
    heard.push({ url: incoming.url ?? "", headers: incoming.headers })
    void textOf(incoming).then((body) => {
      outgoing.writeHead(201, { "x-api": "yes", location: "/base/items/1?a=b" })
      outgoing.end(`${incoming.method} ${body}`)
    })
  })
  const { accessToken } = await one.session.getToken()

  const response = await one.ask("/upstream/items?a=%20b", {
    method: "PATCH",
    body: "hello",
    headers: { "x-client": "yes" },
  })

  expect(response.status).toBe(201)
  expect(await response.text()).toBe("PATCH hello")
  expect(response.headers.get("x-api")).toBe("yes")
  expect(response.headers.get("location")).toBe("/upstream/items/1?a=b")
  expect(heard[0]).toMatchObject({
    url: "/base/items?a=%20b",
    headers: {
      authorization: `Bearer ${accessToken}`,
      "x-client": "yes",
      host: new URL(one.api).host,
    },
  })
  expect(JSON.stringify(heard)).not.toContain(one.secret)
  // Paths that the gateway has itself only reach the API below /upstream.
  expect(await (await one.ask("/v1/chat")).text()).toBe("GET ")
  expect(await (await one.ask("/upstream/v1/token")).text()).toBe("GET ")
  expect((await one.ask("/upstream/../v1/status")).headers.has("x-api")).toBe(false)
  expect(heard.slice(1).map(({ url }) => url)).toEqual(["/base/v1/chat", "/base/v1/token"])
  expect((await fetch(`${one.gateway.url}/upstream/items`)).status).toBe(401)
  expect(heard).toHaveLength(3)
})

test("the gateway's proxy forwards no request without a secret, whatever its method and spelling", async () => {
  const heard: string[] = []
  const one = await behind((incoming, outgoing) => {
    heard.push(`${incoming.method} ${incoming.url}`)
    outgoing.end()
  })
  const methods = "GET HEAD OPTIONS POST PUT PATCH DELETE TRACE PROPFIND".split(" ")
  const paths = [
    "/healthz /healthz?q=1 /%68ealthz /healthz/ //healthz /x/../healthz /healthz%2f..%2fx /healthz/../x",
    "/ /dashboard /dashboard/ /dashboard/x /dashboard/../x /%64ashboard/enter /upstream/healthz",
    `/v1/openapi.json /v1/token /metrics /x * ${one.gateway.url}/healthz`,
  ].flatMap((line) => line.split(" "))
  const asked = methods.flatMap((method) => paths.map((path) => `${method} ${path}`))

  const answers = await Promise.all(
    asked.map((line) =>
      say(one, `${line} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`),
    ),
  )

  expect(heard).toEqual([])
  const statusOf = (line: string): string | undefined =>
    answers[asked.indexOf(line)]?.slice("HTTP/1.1 ".length, "HTTP/1.1 200".length)
  expect(["GET /healthz", "HEAD /healthz", "POST /healthz"].map(statusOf)).toEqual([
    "200",
    "200",
    "401",
  ])
  // With the secret, this request goes to the API, because the gateway itself only accepts GET
  // there.
  expect((await one.ask("/healthz", { method: "POST" })).status).toBe(200)
  expect(heard).toEqual(["POST /base/healthz"])
})

test("the gateway's proxy sends the length of a body, whatever the client's Connection header says", async () => {
  const heard: string[] = []
  const one = await behind((incoming, outgoing) => {
    void textOf(incoming).then((body) => {
      const { "content-length": length, "transfer-encoding": coding, te } = incoming.headers
      heard.push([incoming.method, incoming.url, length ?? coding ?? "-", te ?? "", body].join(" "))
      outgoing.end()
    })
  })
  const send = (line: string, named: string, rest: string): Promise<string> =>
    say(
      one,
      `${line} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer ${one.secret}\r\n` +
        `Connection: close, ${named}\r\n${rest}`,
    )
  const inner = "POST /notes HTTP/1.1\r\nHost: x\r\nContent-Length: 110\r\n\r\n"
  const whole = `Content-Length: ${inner.length}\r\n\r\n${inner}`
  const chunked = `Transfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n\r\n`

  for (const method of ["GET", "DELETE", "POST"]) {
    await send(`${method} /a`, "Content-Length, host, authorization", whole)
    await send(`${method} /b`, "transfer-encoding", chunked)
    await send(`${method} /c`, "TE", "TE: trailers\r\n\r\n")
  }
  const coded = await send("POST /d", "x", chunked.replace("chunked", "gzip, chunked"))

  expect(heard).toEqual(
    ["GET", "DELETE", "POST"].flatMap((method) => [
      `${method} /base/a ${inner.length}  ${inner}`,
      `${method} /base/b chunked  hi`,
      `${method} /base/c ${method === "POST" ? "0" : "-"}  `,
    ]),
  )
  expect(coded).toMatch(/^HTTP\/1.1 400 [^]*INVALID_REQUEST/)
})

test("the gateway's proxy passes cookies for programs, and none for web pages", async () => {
  const heard: unknown[] = []
  const one = await behind((incoming, outgoing) => {
    heard.push(incoming.headers.cookie)
    outgoing.writeHead(200, {
      "set-cookie": "a=b",
      "clear-site-data": '"*"',
      "strict-transport-security": "max-age=9",
      "x-api": "yes",
    })
    outgoing.end()
  })
  const kept = ["set-cookie", "clear-site-data", "strict-transport-security", "x-api"]
  const answersTo = async (headers: Readonly<Record<string, string>>): Promise<unknown> => {
    const response = await one.ask("/x", { headers: { cookie: "other=program", ...headers } })
    return kept.filter((name) => response.headers.has(name))
  }

  expect(await answersTo({ origin: one.gateway.url })).toEqual(["x-api"])
  expect(await answersTo({})).toEqual(kept)
  expect(heard).toEqual([undefined, "other=program"])
})

test("the gateway's proxy rewrites a redirect within the API to itself, whatever its path looks like", async () => {
  const one = await behind((_, outgoing) => {
    outgoing.writeHead(302, { location: "/base//evil.example/x" }).end()
  })

  for (const path of ["/items", "/upstream/items"]) {
    const { headers } = await one.ask(path, { redirect: "manual" })
    const target = new URL(headers.get("location") ?? "", one.gateway.url)
    expect(target.href).toBe(`${one.gateway.url}/upstream//evil.example/x`)
  }
})

test.each([
  ["/items/7", "/upstream-outside/items/7"],
  ["/v1/token", "/upstream-outside/v1/token"],
  ["../../v1/token", "/upstream-outside/v1/token"],
  ["../v1/token", "/upstream/v1/token"],
  ["?page=2", "/items/7?page=2"],
  ["https://elsewhere.example/x", "https://elsewhere.example/x"],
])("the gateway's proxy turns a redirect to %s into one to %s", async (location, expected) => {
  const one = await behind((_, outgoing) => void outgoing.writeHead(302, { location }).end())

  const { headers } = await one.ask("/items/7", { redirect: "manual" })

  expect(headers.get("location")).toBe(expected)
})

test.each([
  [201, "location", "/jobs/42"],
  [202, "location", "/queue?job=42#state"],
  [200, "content-location", "/jobs/a%2Fb"],
])(
  "a client can read but not follow a %i's %s %s outside --upstream",
  async (status, name, path) => {
    const one = await behind(
      (_, outgoing) => void outgoing.writeHead(status, { [name]: path }).end(),
    )

    const { headers } = await one.ask("/jobs", { method: "POST" })

    expect(headers.get(name)).toBe(`/upstream-outside${path}`)
    expect(await one.ask(`/upstream-outside${path}`)).toMatchObject({ status: 404 })
  },
)

test("the gateway's proxy rewrites the API's address in every header that a client may follow", async () => {
  const one = await behind(({ headers }, outgoing) => {
    const api = `http://${headers.host}`
    outgoing.setHeader("link", [
      `<${api}/base/items?page=2,3>; rel="next", </base/v1/token>; rel="last"`,
      `<https://docs.example/base/x>; rel="help", <${api}/other>; rel="up"`,
    ])
    outgoing.setHeader("operation-location", `${api}/base/jobs/1`)
    outgoing.setHeader("refresh", `5; url=${api}/base/jobs/1`)
    outgoing.setHeader("content-location", "/base/items/1").end()
  })
  const { url } = one.gateway

  const { headers } = await one.ask("/items")

  expect(Object.fromEntries(headers)).toMatchObject({
    link: `<${url}/items?page=2,3>; rel="next", </upstream/v1/token>; rel="last", <https://docs.example/base/x>; rel="help", <${url}/upstream-outside/other>; rel="up"`,
    "operation-location": `${url}/jobs/1`,
    refresh: `5; url=${url}/jobs/1`,
    "content-location": "/items/1",
  })
  expect(await (await one.ask("/upstream-outside/")).text()).toContain("--upstream")
})

test("the gateway's proxy refreshes a rejected token once and repeats the request, unless its body was a stream", async () => {
  const refused = new Set<string>()
  const bodies: string[] = []
  const one = await behind((incoming, outgoing) => {
    void textOf(incoming).then((body) => {
      bodies.push(body)
      outgoing.writeHead(refused.has(incoming.headers.authorization ?? "") ? 401 : 200).end(body)
    })
  })
  const refuse = async (): Promise<void> => {
    refused.add(`Bearer ${(await one.session.getToken()).accessToken}`)
  }
  const stream = (): RequestInit => ({
    method: "POST",
    body: Readable.toWeb(Readable.from(["a", "b"])),
    duplex: "half",
  })

  await useOldToken(one.as, one.session)
  await refuse()
  const again = await Promise.all(
    Array.from({ length: 5 }, () => one.ask("/upstream/x", { method: "POST", body: "hello" })),
  )
  expect(again.map(({ status }) => status)).toEqual([200, 200, 200, 200, 200])
  expect(bodies).toEqual(Array.from({ length: 10 }, () => "hello"))
  expect(one.as.counters().posts).toBe(1)

  await refuse()
  expect((await one.ask("/upstream/x", stream())).status).toBe(401)
  expect((await one.ask("/upstream/x", stream())).status).toBe(200)
  expect(bodies.slice(10)).toEqual(["ab", "ab"])
  expect(one.as.counters().posts).toBe(2)
})

test("the gateway's proxy makes a third attempt if the second token came from another member", async () => {
  const sent = new Set<unknown>()
  const one = await behind(({ headers }, outgoing) =>
    outgoing.writeHead(sent.add(headers.authorization).size < 3 ? 401 : 200).end(),
  )
  const getToken = one.session.getToken.bind(one.session)
  vi.spyOn(one.session, "getToken").mockImplementation(async (options) => ({
    ...(await getToken(options)),
    source: "adopted",
  }))

  expect((await one.ask("/upstream/x")).status).toBe(200)
  expect(one.as.counters().posts).toBe(2)
})

test("the gateway's proxy causes no refresh at the next 401 of an endpoint that rejects a new token too", async () => {
  const { answer, play } = rejectingEndpoint()
  const one = await behind(answer)

  expect(
    await play(
      (path) => one.ask(`/upstream/${path}`),
      () => one.as.counters().posts,
    ),
  ).toEqual(REFRESHES_WITH_PAUSE)
})

test("the gateway's proxy streams bodies of any size both ways, until the API ends the request", async () => {
  const one = await behind((incoming, outgoing) => {
    if (incoming.url === "/base/echo") return void incoming.pipe(outgoing)
    outgoing.writeHead(413).end("enough")
  })
  const part = Buffer.alloc(65_536, "x")
  const body = Readable.toWeb(Readable.from(Array.from({ length: 320 }, () => part)))

  const response = await one.ask("/upstream/echo", { method: "POST", body, duplex: "half" })

  let bytes = 0
  for await (const chunk of response.body ?? []) bytes += chunk.length
  expect(bytes).toBe(320 * part.length)
  const heard = await new Promise((resolve, reject) => {
    const headers = { authorization: `Bearer ${one.secret}`, "transfer-encoding": "chunked" }
    const sent = request(`${one.gateway.url}/upstream/x`, { method: "POST", headers })
    const more = (error?: Error | null): void => {
      if (!error) sent.write(part, more)
    }
    sent.once("response", (answer) => {
      void textOf(answer).then((text) => resolve([answer.statusCode, text]), reject)
    })
    sent.on("error", reject)
    more()
  })
  expect(heard).toEqual([413, "enough"])
})

test("the gateway's proxy answers for an API that hangs, dies or is absent, and the member is unaffected", async () => {
  const one = await behind((incoming, outgoing) => {
    if (incoming.url === "/base/half")
      outgoing.writeHead(200, { "content-length": 9 }).write("half")
    if (incoming.url === "/base/dies") incoming.socket.destroy()
    if (incoming.url === "/base/switches")
      incoming.socket.write("HTTP/1.1 101 Other\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n")
  }, 300)
  const errorOf = async (path: string): Promise<unknown> => {
    const response = await one.ask(path)
    return [response.status, await response.json()]
  }

  expect(await errorOf("/upstream/hangs")).toMatchObject([
    504,
    { error: { code: "UPSTREAM_TIMEOUT" } },
  ])
  expect(await errorOf("/upstream/dies")).toMatchObject([
    502,
    { error: { code: "UPSTREAM_UNREACHABLE" } },
  ])
  expect(await errorOf("/upstream/switches")).toMatchObject([
    502,
    { error: { code: "UPSTREAM_UNREACHABLE" } },
  ])
  await expect(one.ask("/upstream/half").then((response) => response.text())).rejects.toThrow(
    "terminated",
  )
  expect((await one.ask("/v1/token")).status).toBe(200)
})

test("the gateway's proxy slows the API for a client that does not read, and disconnects it in the end", async () => {
  let sent = 0
  let isEnded = false
  const one = await behind((_, outgoing) => {
    const part = Buffer.alloc(1_048_576)
    const more = (error?: Error | null): void => {
      if (error) return
      sent += 1
      if (!isEnded && sent < 500) outgoing.write(part, more)
    }
    outgoing.once("close", () => (isEnded = true))
    more()
  }, 300)
  const { hostname, port } = new URL(one.gateway.url)

  const client = connect(Number(port), hostname).pause()
  client.write(
    `GET /upstream/x HTTP/1.1\r\nHost: ${hostname}\r\nAuthorization: Bearer ${one.secret}\r\n\r\n`,
  )

  await vi.waitFor(() => expect(isEnded).toBe(true))
  expect(sent).toBeLessThan(100)
  client.destroy()
})

test("the gateway's proxy repeats a GET whose idle connection the API has just closed, but no POST", async () => {
  const used = new WeakSet<object>()
  const methods: unknown[] = []
  const one = await behind(({ method, socket }, response) => {
    if (used.has(socket)) return void socket.resetAndDestroy()
    used.add(socket)
    methods.push(method)
    return response.end("ok")
  })
  const statusOf = async (method: string): Promise<number> => {
    const response = await one.ask("/items", { method })
    await response.text()
    return response.status
  }

  const statuses = []
  for (const method of ["GET", "GET", "DELETE", "POST"]) statuses.push(await statusOf(method))

  expect(statuses).toEqual([200, 200, 200, 502])
  expect(methods).toEqual(["GET", "GET", "DELETE"])
})

test("the gateway's proxy sends a large body only when the API wants it, so that a rejected token costs no upload", async () => {
  const length = 3_000_000
  const one = await behind((incoming, response) => {
    void textOf(incoming).then((body) => response.end(String(body.length)))
  })
  await useOldToken(one.as, one.session)
  const { accessToken } = await one.session.getToken()
  const seen: unknown[] = []
  one.server.on("checkContinue", (incoming: IncomingMessage, response: ServerResponse) => {
    const isRefused = incoming.headers.authorization === `Bearer ${accessToken}`
    seen.push(isRefused)
    if (isRefused) return void response.writeHead(401).end()
    response.writeContinue()
    return one.server.emit("request", incoming, response)
  })
  const headers = {
    authorization: `Bearer ${one.secret}`,
    expect: "100-continue",
    "content-length": length,
  }
  const asked = request(`${one.gateway.url}/items`, { method: "POST", headers })

  await once(asked, "continue")
  asked.end("x".repeat(length))

  const [answer] = (await once(asked, "response")) as [IncomingMessage]
  expect([answer.statusCode, await textOf(answer)]).toEqual([200, String(length)])
  expect(seen).toEqual([true, false])
})
