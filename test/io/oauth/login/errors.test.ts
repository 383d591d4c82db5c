/** What a failed login repeats of the server's words, and the start of the device flow. */

import { createHash } from "node:crypto"

import { expect, test } from "vitest"

import { registerClient } from "../../../../packages/mcp/src/registration.ts"
import type { QuorateError } from "../../../../src/core/base/errors.ts"
import type { RefreshParameters } from "../../../../src/core/oauth/types.ts"
import { browserLogin } from "../../../../src/io/oauth/login/browser.ts"
import { deviceLogin } from "../../../../src/io/oauth/login/device.ts"
import { loopbackRedirect } from "../../../../src/io/oauth/login/loopback-redirect.ts"
import { resolveLoginServer, withRefreshParameters } from "../../../../src/io/oauth/login/login.ts"
import { mockedServer, TOKENS } from "../../../helpers/mocked-server.ts"
import { settingsOf } from "../attempts.ts"

const CODE = {
  device_code: "d",
  user_code: "u",
  verification_uri: "https://a.example",
  interval: 0.1,
}
const REFUSAL = { error: "unauthorized_client", error_description: "canary" }

async function at(
  answer: Parameters<typeof mockedServer>[0],
  secret: string | null = null,
  terms?: RefreshParameters,
) {
  const mock = await mockedServer(answer)
  const clientAuthentication = secret === null ? "none" : "client_secret_basic"
  const settings = {
    ...settingsOf({ issuer: mock.issuer, clientId: "app" }),
    clientAuthentication,
  } as const
  const found = await resolveLoginServer(settings, secret, new AbortController().signal)
  return { mock, server: withRefreshParameters(found, terms) }
}

type Server = Awaited<ReturnType<typeof at>>["server"]

const failure = (login: Promise<unknown>) =>
  login.catch((error: unknown) => error) as Promise<QuorateError>
const onDevice = (server: Server, parameters = {}) =>
  failure(deviceLogin(server, () => {}, { parameters }))

function inBrowser(server: Server, query: (state: string) => Record<string, string>) {
  const uri = "com.example.app:/callback"
  const answer = async (state: string) =>
    new URL(`${uri}?${String(new URLSearchParams(query(state)))}`)
  const redirect = { uri, answer, end: async () => {}, close() {} }
  return failure(browserLogin(server, { redirect, show: async () => {} }))
}

test("the server's description is shown only for a request without secrets, and isn't logged", async () => {
  const refuses = () => [400, REFUSAL] as const
  const { server: plain } = await at(refuses)
  const headers = { parameters: [], format: { headers: [["x-api-key", "k"]] } } as const
  const { server: late } = await at(({ path }) => (path === "/device" ? [200, CODE] : refuses()))

  const shown = [await onDevice(plain), await inBrowser(plain, (state) => ({ ...REFUSAL, state }))]
  const hidden = [
    await onDevice((await at(refuses, "s3cret")).server),
    await onDevice((await at(refuses, null, headers)).server),
    await onDevice(plain, { id_token_hint: "a.b.c" }),
    await onDevice(late),
    await inBrowser(plain, (state) => ({ code: "c", state })),
    await inBrowser(plain, () => ({ ...REFUSAL, state: "another" })),
  ]

  for (const { hint } of shown) expect(hint).toMatch(/^The server says "canary"\./)
  for (const { hint } of hidden) expect(hint).not.toContain("canary")
  // A log has an error's code and message.
  for (const { code, stack } of [...shown, ...hidden]) {
    expect(code).toBe("LOGIN_FAILED")
    expect(stack).not.toContain("canary")
  }
})

test("the server's description isn't shown if the endpoint has a query, which may be a key", async () => {
  const { mock, server } = await at(({ path }) =>
    path.startsWith("/accepts") ? [201, { request_uri: "urn:r", expires_in: 60 }] : [400, REFUSAL],
  )
  const having = (field: string, path: string): Server => {
    const isPushed = field.startsWith("pushed")
    const more = { [field]: mock.issuer + path, require_pushed_authorization_requests: isPushed }
    return { ...server, server: { ...server.server, ...more } }
  }
  const refused = (one: Server) => inBrowser(one, (state) => ({ ...REFUSAL, state }))
  const hintsWith = async (query: string) =>
    [
      await onDevice(having("device_authorization_endpoint", `/device${query}`)),
      await refused(having("authorization_endpoint", `/authorize${query}`)),
      await refused(having("pushed_authorization_request_endpoint", `/push${query}`)),
      await refused(having("pushed_authorization_request_endpoint", `/accepts${query}`)),
      await failure(
        registerClient(
          having("registration_endpoint", `/register${query}`).server,
          { name: "app", redirectUris: [], ownRedirectUri: "", scope: null, isDevice: false },
          server.request.signal,
        ),
      ),
    ].map(({ hint }) => hint)

  for (const hint of await hintsWith("")) expect(hint).toContain("canary")
  for (const hint of await hintsWith("?key=canary")) expect(hint).not.toContain("canary")
})

test("the server's description is one short line of plain text, whose addresses hide their keys", async () => {
  const description = `\u001B[2Jrun \`login()\`\r\nat https://me:pw@a.example/x?key=k or /x?key=k ${"long ".repeat(999)}`
  const { server } = await at(() => [400, { ...REFUSAL, error_description: description }])

  const [, said = ""] = /^The server says "(.*?)"\./.exec((await onDevice(server)).hint ?? "") ?? []

  expect(said).toMatch(
    /^\[2Jrun login\(\) at https:\/\/\.\.\.@a\.example\/x\?\.\.\. or \/x\?\.\.\. long/,
  )
  expect(said).toHaveLength(203)
})

test("a redirect with another issuer is refused, and its hint quotes that issuer as plain text", async () => {
  const { mock, server } = await at(() => [200, TOKENS])
  const naming = (iss: string, other?: string) =>
    inBrowser(server, (state) => ({ code: "c", iss, state: other ?? state }))

  const plain = await naming("https://a.example/oauth")
  const odd = await naming(
    `https://me:pw@\u0430.example/\u001B[2J. \`login()\`/${"x".repeat(9_999)}`,
  )
  const foreign = await naming("https://a.example/oauth", "another")

  expect(plain.hint).toMatch(
    /^The redirect names "https:\/\/a\.example\/oauth"\. Only if you recognise .*`issuer`/,
  )
  expect(odd.hint).toMatch(
    / "https:\/\/\.\.\.@\?\.example\/\?\[2J\.\?\?login\(\)\?\/x{200,256}\.\.\."/,
  )
  expect(foreign.hint).not.toContain("a.example")
  for (const error of [plain, odd, foreign]) {
    expect(error).toMatchObject({ code: "LOGIN_FAILED", kind: "refused" })
    expect(error.stack).not.toContain(".example")
  }
  expect(mock.tokenRequests()).toEqual([])
})

test("the device flow starts without a charset, which oauthlib rejects", async () => {
  const { mock, server } = await at(({ path }) => [200, path === "/device" ? CODE : TOKENS])

  await deviceLogin(server, () => {})

  expect(mock.asked.map(({ headers }) => headers["content-type"])).toEqual([
    "application/x-www-form-urlencoded",
    "application/x-www-form-urlencoded;charset=UTF-8",
  ])
  expect(mock.asked.map(({ body }) => body).join()).not.toMatch(/code_challenge|code_verifier/)
})

test("the device flow starts again with PKCE after invalid_request, as Keycloak can demand", async () => {
  const { mock, server } = await at(({ form, path }) => {
    if (path !== "/device") return [200, TOKENS]
    return form.has("code_challenge") ? [200, CODE] : [400, { error: "invalid_request" }]
  })

  await deviceLogin(server, () => {})

  const [, start, poll] = mock.asked.map(({ form }) => form)
  const challenge = createHash("sha256")
    .update(poll?.get("code_verifier") ?? "")
    .digest("base64url")
  expect(Object.fromEntries(start ?? [])).toMatchObject({
    code_challenge: challenge,
    code_challenge_method: "S256",
  })
})

test.for([
  ["invalid_request", 2, "device_flow_refused"],
  ["unauthorized_client", 1, "device_flow_refused"],
  ["invalid_scope", 1, undefined],
  ["access_denied", 1, undefined],
  ["expired_token", 1, undefined],
] as const)(
  "a start that gets %s is sent %i times, and its problem is %s",
  async ([error, count, problem]) => {
    const { mock, server } = await at(() => [400, { error }])

    expect((await onDevice(server)).problem).toBe(problem)
    expect(mock.asked).toHaveLength(count)
  },
)

test.for(["access_denied", "authorization_declined"])(
  "a poll that gets %s means that the user has declined",
  async (error) => {
    const { server } = await at(({ path }) => (path === "/device" ? [200, CODE] : [400, { error }]))

    expect(await onDevice(server)).toMatchObject({ code: "DECLINED" })
  },
)

const jwt = (...parts: readonly object[]): string =>
  parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".")

test.for([
  ["a critical extension", jwt({ alg: "RS256", crit: ["x"] }, {}, {}), /doesn't support/],
  ["four parts", jwt({}, {}, {}, {}), /doesn't match/],
  ["an empty issuer", jwt({ alg: "RS256" }, { iss: "" }, {}), /doesn't match/],
] as const)(
  "a response whose ID token has %s is neither repeated nor blamed on the network",
  async ([, idToken, message]) => {
    const tokens = { ...TOKENS, id_token: idToken }
    const { mock, server } = await at(({ path }) => [200, path === "/device" ? CODE : tokens])
    // Without an issuer in the settings, the ID token may name any.
    const unnamed = { ...server, server: { ...server.server, issuer: `${mock.issuer}/token` } }

    const errors = [
      await inBrowser(unnamed, (state) => ({ code: "c", state })),
      await onDevice(unnamed),
    ]

    for (const error of errors) {
      expect(error).toMatchObject({ code: "LOGIN_FAILED", kind: "refused" })
      expect(error.message).toMatch(message)
    }
    expect(mock.tokenRequests()).toHaveLength(2)
  },
)

test("a hint advises no flow that the server lacks", async () => {
  const { server } = await at(() => [400, REFUSAL])
  const { authorization_endpoint: _, ...metadata } = server.server

  const error = await onDevice({ ...server, server: metadata })

  expect([error.problem, error.hint]).toEqual([undefined, expect.not.stringContaining("browser")])
})

test("the tab of an earlier login says so, and the newer login goes on", async () => {
  const redirect = await loopbackRedirect({ uri: "http://127.0.0.1/callback" })
  const answered = redirect.answer("new")

  const old = await (await fetch(`${redirect.uri}?code=c&state=old`)).text()
  const page = fetch(`${redirect.uri}?code=c&state=new`)

  expect(old).toContain("belongs to an earlier login")
  expect((await answered).searchParams.get("state")).toBe("new")
  await redirect.end("done")
  await (await page).text()
  redirect.close()
})
