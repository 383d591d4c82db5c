// The packed package in an application whose mocks or proxy agents patch Node's HTTP clients. No
// byte may leave without TLS, and only the proxy variables may choose the route. @module-tag long

import { execFile } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, writeFileSync } from "node:fs"
import { createServer as createHttpServer } from "node:http"
import { createServer as createHttpsServer } from "node:https"
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { promisify } from "node:util"

import { beforeAll, describe, expect, onTestFinished, test } from "vitest"

import { BEHIND_PROXY, selfSigned } from "../../../packages/gateway/test/certificate.ts"
import { startBucket } from "../../helpers/bucket.ts"
import { removeFolder } from "../../helpers/folders.ts"
import { application } from "../packed.ts"

const PROGRAM = join(import.meta.dirname, "libraries-program.mjs")
const LIBRARIES = [
  "nock 14",
  "nock 15",
  "msw 2",
  "msw 3",
  "global-agent 3",
  "global-agent 4",
  "https-proxy-agent",
  "VS Code",
  "VS Code with its patches of TLS",
]
/** The first byte of a TLS handshake (RFC 8446 §5.1). */
const HANDSHAKE = 22

const directory = mkdtempSync(join(tmpdir(), "quorate-libraries-"))
let installed = ""
beforeAll(() => {
  installed = application(directory)
  return () => removeFolder(directory)
})

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

function forward(client: Socket, port: number): void {
  const way = connect(port, "127.0.0.1").on("error", () => client.destroy())
  client.on("close", () => way.destroy())
  client.pipe(way).pipe(client)
}

interface Setup {
  readonly library: string
  readonly hasWorker: boolean
  readonly usesProxy: boolean
  readonly isTrusted: boolean
}

interface Seen {
  readonly results: unknown
  /** The requests that the authorization server got, by grant type or path. */
  readonly requests: readonly string[]
  readonly bucketMethods: readonly unknown[]
  /** What arrived without TLS, or at the application's own proxy. */
  readonly astray: readonly string[]
}

async function run(setup: Setup, ...steps: readonly string[]): Promise<Seen> {
  const { isTrusted, usesProxy } = setup
  const [requests, astray]: [string[], string[]] = [[], []]
  const certificate = selfSigned()
  /** Returns an origin that passes TLS on to the port, and records everything else. */
  const guarded = async (port: number | null): Promise<string> => {
    const guard = createServer((socket) => {
      socket.on("error", () => {})
      socket.once("data", (first: Buffer) => {
        if (first[0] === HANDSHAKE && port !== null) {
          socket.unshift(first)
          return forward(socket, port)
        }
        astray.push(String(first))
        socket.destroy()
      })
    })
    const host = usesProxy && port !== null ? BEHIND_PROXY : "127.0.0.1"
    return `${port === null ? "http" : "https"}://${host}:${await listen(guard)}`
  }

  const server = createHttpsServer(certificate, (request, response) => {
    void text(request).then((body) => {
      const count = requests.push(new URLSearchParams(body).get("grant_type") ?? request.url ?? "")
      const metadata = {
        issuer,
        authorization_endpoint: `${issuer}/authorize`,
        token_endpoint: `${issuer}/token`,
        revocation_endpoint: `${issuer}/revoke`,
      }
      const tokens = {
        access_token: `secret-access-${count}`,
        refresh_token: `secret-refresh-${count}`,
        token_type: "Bearer",
        expires_in: 3_600,
      }
      response.setHeader("content-type", "application/json")
      response.end(JSON.stringify(request.method === "GET" ? metadata : tokens))
    })
  })
  const issuer: string = await guarded(await listen(server))
  const bucket = await startBucket(certificate)
  const proxy = createHttpServer((request) => {
    astray.push(request.rawHeaders.join(" "))
    request.destroy()
  }).on("connect", ({ url = "" }, client: Socket) => {
    client.on("error", () => {}).write("HTTP/1.1 200 OK\r\n\r\n")
    forward(client, Number(url.split(":")[1]))
  })

  const folder = mkdtempSync(join(directory, "run-"))
  writeFileSync(join(folder, "authority.pem"), certificate.cert)
  const settings = {
    ...setup,
    application: installed,
    folder,
    provider: { issuer, clientId: "app", clientSecret: "secret-of-client" },
    bucket: `s3://bucket/key?endpoint=${await guarded(bucket.port)}`,
    ownProxy: await guarded(null),
  }
  const env = {
    PATH: process.env["PATH"],
    HOME: folder,
    AWS_ACCESS_KEY_ID: bucket.keyId,
    AWS_SECRET_ACCESS_KEY: "secret-key",
    AWS_SESSION_TOKEN: "secret-session",
    ...(isTrusted
      ? { NODE_EXTRA_CA_CERTS: join(folder, "authority.pem") }
      : { NODE_TLS_REJECT_UNAUTHORIZED: "0" }),
    ...(usesProxy && {
      NODE_USE_ENV_PROXY: "1",
      HTTPS_PROXY: `http://127.0.0.1:${await listen(proxy)}`,
    }),
  }
  const words = [PROGRAM, JSON.stringify(settings), ...steps]
  const { stdout } = await promisify(execFile)(process.execPath, words, { env, timeout: 100_000 })
  return { results: JSON.parse(stdout), requests, bucketMethods: bucket.methods, astray }
}

describe.each(LIBRARIES)("beside %s", (library) => {
  test.each([
    { hasWorker: true, usesProxy: false },
    { hasWorker: false, usesProxy: false },
    { hasWorker: true, usesProxy: true },
    { hasWorker: false, usesProxy: true },
  ])("every request uses TLS and the same route: %j", async (route) => {
    const steps = ["login", "refresh", "bucket", "revocation", "file"]

    const seen = await run({ ...route, library, isTrusted: true }, ...steps)

    expect(seen.astray).toEqual([])
    expect(seen.results).toEqual({
      login: "done",
      refresh: { generation: 2, isInline: !route.hasWorker },
      bucket: "done",
      revocation: true,
      file: "done",
    })
    expect(seen.requests.filter((one) => !one.startsWith("/.well-known/"))).toEqual([
      "authorization_code",
      "refresh_token",
      "/revoke",
      "refresh_token",
    ])
    expect(seen.bucketMethods).toContain("PUT")
  })

  test("an untrusted server gets no request, whatever NODE_TLS_REJECT_UNAUTHORIZED says", async () => {
    const setup = { library, hasWorker: true, usesProxy: false, isTrusted: false }

    const seen = await run(setup, "login", "bucket", "file")

    const untrusted = expect.stringMatching(/DEPTH_ZERO_SELF_SIGNED_CERT|certificate/)
    expect(seen).toEqual({
      results: { login: untrusted, bucket: untrusted, file: untrusted },
      requests: [],
      bucketMethods: [],
      astray: [],
    })
  })
})
