/**
 * Discovery of a server's metadata: which documents are requested, which of their statements are
 * accepted, and what the errors say.
 */

import { createServer } from "node:http"
import { createServer as createTlsServer } from "node:https"
import type { AddressInfo } from "node:net"
import { getCACertificates, setDefaultCACertificates } from "node:tls"
import { afterEach, expect, test } from "vitest"
import { QuorateError } from "../../../src/core/base/errors.ts"
import { safeEndpoint } from "../../../src/io/oauth/login/login.ts"
import { discover } from "../../../src/io/oauth/metadata.ts"
import { MetadataCache } from "../../../src/io/oauth/metadata-cache.ts"
import { startAuthorizationServer } from "../../../cluster/authorization-server/start.ts"
import { selfSigned } from "../../../packages/gateway/test/certificate.ts"
import { freePort } from "../../../cluster/free-port.ts"

const closers: (() => Promise<void>)[] = []

afterEach(async () => {
  await Promise.all(closers.splice(0).map((close) => close()))
})

interface Documents {
  readonly issuer: string
  readonly asked: string[]
}

/** Serves `document(issuer)` at the paths that `has` accepts. */
async function serving(
  document: (issuer: string) => string,
  has: (path: string) => boolean = () => true,
  otherStatus = 404,
): Promise<Documents> {
  const asked: string[] = []
  const server = createServer((request, response) => {
    asked.push(request.url ?? "")
    const found = has(request.url ?? "")
    response.writeHead(found ? 200 : otherStatus, { "content-type": "application/json" })
    response.end(found ? document(issuer) : "{}")
  })
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  closers.push(
    () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  )
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { issuer, asked }
}

async function failure(promise: Promise<unknown>): Promise<QuorateError> {
  const error = await promise.then(
    () => null,
    (reason: unknown) => reason,
  )
  expect(error).toBeInstanceOf(QuorateError)
  return error as QuorateError
}

const plain = (issuer: string): string =>
  JSON.stringify({
    issuer,
    token_endpoint: `${issuer}/token`,
    revocation_endpoint: `${issuer}/gone`,
  })

test("discovery finds the endpoints of a real authorization server", async () => {
  const server = await startAuthorizationServer()
  closers.push(() => server.close())

  expect(await discover(server.issuer)).toMatchObject({
    tokenEndpoint: server.tokenEndpoint,
    revocationEndpoint: server.revocationEndpoint,
  })
})

test("discovery asks for RFC 8414's document first, and for OpenID's if there is none", async () => {
  const both = await serving(plain)
  const openid = await serving(plain, (path) => path.endsWith("openid-configuration"))

  await discover(both.issuer)
  await discover(openid.issuer)

  expect(both.asked).toEqual(["/.well-known/oauth-authorization-server"])
  expect(openid.asked).toEqual([
    "/.well-known/oauth-authorization-server",
    "/.well-known/openid-configuration",
  ])
})

test("discovery asks an issuer once for concurrent callers, and again after a failure", async () => {
  let up = false
  const { issuer, asked } = await serving(plain, () => up)
  const cache = new MetadataCache()

  await failure(cache.get(issuer))
  up = true
  await Promise.all([cache.get(issuer), cache.get(issuer)])
  await cache.get(issuer)

  expect(asked).toHaveLength(3)
})

test.each([
  ["without a token endpoint", (issuer: string) => JSON.stringify({ issuer }), "NO_TOKEN_ENDPOINT"],
  ["that is no JSON", () => "canary", "OAUTH_PARSE_ERROR"],
  ["that is too large", () => " ".repeat(300_000), "TOO_LARGE"],
])(
  "discovery rejects a document %s, and the error does not quote it",
  async (_, document, code) => {
    const { issuer } = await serving(document)

    const error = await failure(discover(issuer))

    expect(error).toMatchObject({ code: "DISCOVERY_FAILED", kind: "retryable" })
    expect(error.cause).toBe(undefined)
    expect(error.message).toBe(`no metadata found for "${issuer}" (${code})`)
    expect(error.hint).toContain("tokenEndpoint")
  },
)

test("discovery says that a server cannot be reached, not that it has no metadata", async () => {
  const issuer = `http://127.0.0.1:${await freePort()}`

  const error = await failure(discover(issuer))

  expect(error.message).toBe(`"${issuer}" cannot be reached (ECONNREFUSED)`)
})

test.each([429, 500, 502, 503])("discovery doesn't blame a %i on the URL", async (status) => {
  const { issuer } = await serving(plain, () => false, status)

  expect(await failure(discover(issuer))).toMatchObject({
    code: "DISCOVERY_FAILED",
    message: `"${issuer}" is not available at the moment (http_${status})`,
    hint: "Try again later.",
    statusCause: `http_${status}`,
  })
})

test("discovery doesn't take a network's 511 for an outage of the server", async () => {
  const { issuer } = await serving(plain, () => false, 511)

  const { hint, message } = await failure(discover(issuer))

  expect(message).toBe(`no metadata found for "${issuer}" (http_511)`)
  expect(hint).toBe("Check whether this network requires you to sign in.")
})

test("discovery says that a server isn't trusted, not that it has no metadata", async () => {
  const server = createTlsServer(selfSigned())
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  closers.push(() => new Promise((resolve) => server.close(() => resolve())))
  const issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}`

  const error = await failure(discover(issuer))

  expect(error.message).toBe(`"${issuer}" cannot be reached securely (DEPTH_ZERO_SELF_SIGNED_CERT)`)
})

test("discovery rejects a document of another issuer, and the error names that one", async () => {
  const { issuer } = await serving(() => plain("http://127.0.0.1:1"))

  const error = await failure(discover(issuer))

  expect(error).toMatchObject({ code: "DISCOVERY_FAILED" })
  expect(error.message).toBe(`"${issuer}" reports that its issuer is "http://127.0.0.1:1"`)
})

test("discovery finds Entra ID's document for all tenants, which names none", async () => {
  const { issuer } = await serving((at) => plain(`${at}/{tenantid}/v2.0`))

  const { server } = await discover(`${issuer}/common/v2.0`)

  expect(server.issuer).toBe(`${issuer}/{tenantid}/v2.0`)
})

test("discovery looks in three places for the document of an issuer with a path", async () => {
  const { asked, issuer } = await serving(plain, () => false)

  await failure(discover(`${issuer}/a/b`))

  expect(asked).toEqual([
    "/.well-known/oauth-authorization-server/a/b",
    "/a/b/.well-known/openid-configuration",
    "/.well-known/openid-configuration/a/b",
  ])
})

/** A server that redirects every request to the address `to`. */
async function redirecting(to: string): Promise<string> {
  const server = createServer((_, response) => response.writeHead(302, { location: to }).end())
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  closers.push(async () => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test("discovery follows a redirect to the document, also to the server that it belongs to", async () => {
  const { issuer } = await serving(plain)

  const { tokenEndpoint } = await discover(await redirecting(`${issuer}/moved`))

  expect(tokenEndpoint).toBe(`${issuer}/token`)
})

test.each([
  ["to a server without TLS", "http://as.example/x", "INSECURE_REDIRECT"],
  ["that has no end", "/again", "TOO_MANY_REDIRECTS"],
])("discovery follows no redirect %s", async (_, to, code) => {
  expect((await failure(discover(await redirecting(to)))).message).toContain(`(${code})`)
})

test("discovery ignores an insecure revocation endpoint", async () => {
  const { issuer } = await serving((at) =>
    JSON.stringify({
      issuer: at,
      token_endpoint: `${at}/token`,
      revocation_endpoint: "http://as.example/r",
    }),
  )

  expect((await discover(issuer)).revocationEndpoint).toBe(null)
})

test("discovery rejects endpoints without TLS on this machine from an issuer with TLS", async () => {
  const identity = selfSigned()
  let named = ["token_endpoint"]
  const server = createTlsServer(identity, (_, response) => {
    const clear = "http://127.0.0.1:1/x"
    const secure = { token_endpoint: `${issuer}/token`, revocation_endpoint: `${issuer}/revoke` }
    const other = Object.fromEntries(named.map((name) => [name, clear]))
    response.setHeader("content-type", "application/json")
    response.end(JSON.stringify({ issuer, ...secure, ...other }))
  })
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  closers.push(async () => void server.close())
  const issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  const trusted = getCACertificates("default")
  setDefaultCACertificates([...trusted, identity.cert])
  closers.push(async () => setDefaultCACertificates(trusted))

  expect(await failure(discover(issuer))).toMatchObject({
    statusCause: "NO_TOKEN_ENDPOINT",
    message: expect.stringContaining('insecure token endpoint, "http://127.0.0.1:1/x"'),
  })
  named = ["revocation_endpoint", "authorization_endpoint", "device_authorization_endpoint"]
  const found = await discover(issuer)

  expect(found).toMatchObject({ tokenEndpoint: `${issuer}/token`, revocationEndpoint: null })
  for (const field of ["authorization_endpoint", "device_authorization_endpoint"] as const) {
    expect(() => safeEndpoint(found.server, field)).toThrow(/names an insecure/)
  }
})

test.each(["http://as.example", "nothing", "ftp://127.0.0.1"])(
  "discovery rejects the issuer %s",
  async (issuer) => {
    const error = await failure(discover(issuer))

    expect(error.message).toContain("INSECURE_URL")
    expect(error.hint).toContain("https:")
  },
)

test("discovery names the error code of a server that refuses connections or does not answer", async () => {
  const silent = createServer(() => {})
  await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve))
  const issuer = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`

  const late = await failure(discover(issuer, { timeoutMs: 40 }))
  silent.closeAllConnections()
  await new Promise((resolve) => silent.close(resolve))
  const refused = await failure(discover(issuer))

  expect(late.message).toContain("(TIMEOUT)")
  expect(refused.message).toContain("(ECONNREFUSED)")
})
