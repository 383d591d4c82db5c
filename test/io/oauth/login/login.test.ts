/**
 * Interactive logins at servers that deviate from the standard in their responses, or don't answer
 * for a while.
 */

import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { gzipSync } from "node:zlib"
import { expect, onTestFinished, test, vi } from "vitest"
import { SERVER_FAILURES } from "../../../../cluster/simulate/days/server-failures.ts"
import { outageAnswer } from "../../../../cluster/simulate/world/server.ts"
import type { QuorateError } from "../../../../src/core/base/errors.ts"
import { browserLogin } from "../../../../src/io/oauth/login/browser.ts"
import { type DeviceCode, deviceLogin } from "../../../../src/io/oauth/login/device.ts"
import {
  type LoginResponse,
  type LoginServer,
  resolveLoginServer,
} from "../../../../src/io/oauth/login/login.ts"
import { type MockedServer, mockedServer } from "../../../helpers/mocked-server.ts"
import { settingsOf } from "../attempts.ts"

interface Answer {
  readonly status: number
  readonly body: object | string
  readonly headers?: Readonly<Record<string, string>>
}

const TOKENS: Answer = {
  status: 200,
  body: { access_token: "a", refresh_token: "r", token_type: "bearer", expires_in: 60 },
}
const PENDING: Answer = { status: 400, body: { error: "authorization_pending" } }
const GATEWAY: Answer = {
  status: 502,
  body: "<html>Bad gateway",
  headers: { "content-type": "text/html" },
}
const REFUSED = {
  code: "LOGIN_FAILED",
  kind: "refused",
  hint: expect.stringMatching(/clientSecret/),
}

/**
 * A server whose token endpoint gives these responses in turn, the last one for ever.
 *
 * @param failing the paths that give them too.
 */
async function server(
  answers: readonly Answer[],
  device: object = {},
  failing?: RegExp,
): Promise<LoginServer> {
  const left = [...answers]
  const next = (): Answer => (left.length > 1 ? left.shift() : left[0]) ?? GATEWAY
  const http = createServer((request, response) => {
    const issuer = `http://${request.headers.host ?? ""}`
    const documents: Readonly<Record<string, object>> = {
      "/.well-known/oauth-authorization-server": {
        issuer,
        authorization_endpoint: `${issuer}/authorize`,
        device_authorization_endpoint: `${issuer}/device`,
        token_endpoint: `${issuer}/token`,
      },
      "/device": {
        device_code: "d",
        user_code: "u",
        expires_in: 60,
        interval: 0.01,
        verification_uri: `${issuer}/code`,
        ...device,
      },
    }
    const { url = "" } = request
    const found = failing?.test(url) ? undefined : documents[url]
    const answer: Answer = found === undefined ? next() : { status: 200, body: found }
    const { body, headers, status } = answer
    response.writeHead(status, { "content-type": "application/json", ...headers })
    response.end(typeof body === "string" || Buffer.isBuffer(body) ? body : JSON.stringify(body))
  }).listen(0, "127.0.0.1")
  await once(http, "listening")
  onTestFinished(() => {
    http.close()
    http.closeAllConnections()
  })
  const settings = {
    issuer: `http://127.0.0.1:${(http.address() as AddressInfo).port}`,
    tokenEndpoint: null,
    clientId: "app",
    clientAuthentication: "client_secret_basic",
    scope: null,
    replayPolicy: { type: "strict" },
  } as const
  return resolveLoginServer(settings, "s3cret", new AbortController().signal)
}

const onDevice = (at: LoginServer): Promise<LoginResponse> => deviceLogin(at, () => {})

/**
 * A browser login whose user logs in at once. The redirect's response is made up here, so no local
 * server is needed.
 */
const inBrowser = (
  at: LoginServer,
  show: (url: string) => void = () => {},
  result = "code=c",
): Promise<LoginResponse> => {
  const uri = "com.example.app:/callback"
  const redirect = {
    uri,
    answer: (state: string) => Promise.resolve(new URL(`${uri}?${result}&state=${state}`)),
    end: () => Promise.resolve(),
    close: () => {},
  }
  return browserLogin(at, { redirect, show: async (url) => show(url), repeatMs: 0 })
}

test("a device login asks again after a 502 and after a 429", { tags: "long" }, async () => {
  const limited = { status: 429, body: { error: "too_many_requests" } }
  const both = [
    [PENDING, GATEWAY, TOKENS],
    [limited, TOKENS],
  ]

  const responses = await Promise.all(both.map(async (answers) => onDevice(await server(answers))))

  for (const { text } of responses) expect(JSON.parse(text)).toMatchObject({ refresh_token: "r" })
})

test("a device login asks again if the server reports a pending login with a 200", async () => {
  const at = await server([{ ...PENDING, status: 200 }, TOKENS])

  const { text } = await onDevice(at)

  expect(JSON.parse(text)).toMatchObject({ refresh_token: "r" })
})

test(
  "a device login whose tokens were lost on their way can be repeated",
  { tags: "long" },
  async () => {
    const used = { status: 400, body: { error: "invalid_grant" } }
    const lost = { code: "LOGIN_FAILED", kind: "retryable" }

    await expect(onDevice(await server([PENDING, GATEWAY, used]))).rejects.toMatchObject(lost)
    await expect(onDevice(await server([PENDING, used]))).rejects.toMatchObject({ kind: "refused" })
  },
)

test("a device login accepts the older name verification_url", async () => {
  const url = "https://www.google.com/device"
  const at = await server([TOKENS], { verification_uri: undefined, verification_url: url })
  const shown: DeviceCode[] = []

  await deviceLogin(at, (code) => shown.push(code))

  expect(shown).toMatchObject([{ url, userCode: "u" }])
})

test.for([
  ["with a challenge", 401, { error: "invalid_client" }, { "www-authenticate": 'Basic realm="x"' }],
  ["with a challenge alone", 401, "", { "www-authenticate": 'Basic realm="x"' }],
  ["with a 200", 200, { error: "incorrect_client_credentials" }, {}],
] as const)(
  "a login reports a wrong client secret as such: %s",
  async ([, status, body, headers]) => {
    const answers = [{ status, body, headers }]

    await expect(onDevice(await server(answers))).rejects.toMatchObject(REFUSED)
    await expect(inBrowser(await server(answers))).rejects.toMatchObject(REFUSED)
  },
)

test.for([
  ["nothing", "", {}],
  ["another body", { message: "Unauthorized" }, {}],
  ["a page", "<html>Sign in to the Wi-Fi</html>", { "www-authenticate": 'Basic realm="proxy"' }],
] as const)(
  "a 401 with %s doesn't count as a rejected client, and the login can be repeated",
  async ([, body, headers]) => {
    const unclear = { code: "LOGIN_FAILED", kind: "retryable", statusCause: "http_401" }

    const answers = [{ status: 401, body, headers }]

    await expect(onDevice(await server(answers))).rejects.toMatchObject(unclear)
    await expect(inBrowser(await server(answers))).rejects.toMatchObject(unclear)
  },
)

const TEXT = { "content-type": "text/plain" }

test.for([400, 401, 403, 404, 405])(
  "a %i without an OAuth body keeps its status at each step, with that step's advice",
  async (status) => {
    const answers = [{ status, body: "No", headers: TEXT }]
    const failed = (error: unknown): unknown => error
    const errors = [
      await inBrowser(await server(answers)).catch(failed),
      await onDevice(await server(answers)).catch(failed),
      await onDevice(await server(answers, {}, /device/)).catch(failed),
    ]

    expect(errors).toMatchObject(
      ["exchange of the", "token request of the device", "start of the device"].map((step) => ({
        message: expect.stringMatching(`${step}.*HTTP ${status}`),
        hint: expect.stringMatching(/^(?!.*network).*`clientSecret`/),
        statusCause: `http_${status}`,
      })),
    )
  },
)

test("`invalid_target` names the option `resource` in both flows", async () => {
  const answers = [{ status: 400, body: { error: "invalid_target" } }]
  const named = { statusCause: "invalid_target", hint: expect.stringMatching(/with `resource`\.$/) }

  await expect(inBrowser(await server(answers))).rejects.toMatchObject(named)
  await expect(onDevice(await server(answers, {}, /device/))).rejects.toMatchObject(named)
})

test("`server_error` on the consent page names an earlier grant as a possible cause", async () => {
  await expect(inBrowser(await server([]), undefined, "error=server_error")).rejects.toMatchObject({
    hint: expect.stringContaining("revoke that grant"),
    problem: "earlier_grant",
  })
})

test("a browser login that ends with a 502 can be retried", async () => {
  const failed = { code: "LOGIN_FAILED", kind: "retryable", message: expect.stringMatching(/502/) }

  await expect(inBrowser(await server([GATEWAY]))).rejects.toMatchObject(failed)
})

test.for([
  ["without a token_type", { access_token: "a", refresh_token: "r", expires_in: "60" }],
  ["with its scopes in a list", { ...(TOKENS.body as object), scope: ["read", "write"] }],
  ["with a vendor's token_type", { ...(TOKENS.body as object), token_type: "BearerToken" }],
  ["in camel case", { accessToken: "a", refreshToken: "r", expiresIn: 60 }],
  ["as a form", "access_token=a&refresh_token=r&expires_in=60&token_type=bearer"],
  ["in a wrapper", { data: { access_token: "a", refresh_token: "r", expires_in: 60 } }],
] as const)("a login reads its tokens from a response %s", async ([, body]) => {
  const headers = { "content-type": "text/plain" }
  const device = { interval: "0.01", expires_in: "60" }
  const read = { access_token: "a", refresh_token: "r", token_type: "bearer", expires_in: 60 }

  const both = [
    await onDevice(await server([PENDING, { status: 200, body, headers }], device)),
    await inBrowser(await server([{ status: 200, body, headers }])),
  ]

  for (const { text } of both) expect(JSON.parse(text)).toMatchObject(read)
})

test("a login accepts a compressed answer", async () => {
  const packed = gzipSync(JSON.stringify(TOKENS.body))
  const headers = { "content-encoding": "gzip" }
  const at = await server([{ status: 200, body: packed, headers }])

  expect((await onDevice(at)).text).toContain('"refresh_token":"r"')
})

test("a login asks for consent where offline access needs it, and not at Entra, where that may need an administrator", async () => {
  const at = await server([TOKENS])
  const promptAt = async (host: string): Promise<string | null> => {
    const shown: string[] = []
    const scope = "openid offline_access"
    const server = { ...at.server, authorization_endpoint: `https://${host}/authorize` }
    await inBrowser({ ...at, scope, server }, (url) => shown.push(url))
    return new URL(shown[0] ?? "").searchParams.get("prompt")
  }

  expect(await promptAt("login.example")).toBe("consent")
  expect(await promptAt("login.microsoftonline.com.example")).toBe("consent")
  expect(await promptAt("login.microsoftonline.com")).toBeNull()
  expect(await promptAt("login.microsoftonline.us")).toBeNull()
  expect(await promptAt("login.partner.microsoftonline.cn")).toBeNull()
})

test("a device login reads numbers that the server writes as text", async () => {
  const at = await server([TOKENS], { expires_in: "900", interval: "0.01" })
  const shown: DeviceCode[] = []

  await deviceLogin(at, (code) => shown.push(code))

  expect(shown).toMatchObject([{ expiresInSeconds: 900 }])
})

test("a login with a code is rejected at once if the server answers only after the code has ended", async () => {
  const at = await server([TOKENS], { expires_in: 600, interval: 3_000_000 })
  const show = vi.fn<(code: DeviceCode) => void>()

  await expect(deviceLogin(at, show)).rejects.toMatchObject({
    code: "LOGIN_FAILED",
    message: expect.stringContaining("allows polling only after 3000000 s"),
  })
  expect(show).not.toHaveBeenCalled()
})

const TENANT = "9188040d-6c67-4c5b-b112-36a304b66dad"

// The paths of the issuer in the settings, in the metadata, and in the ID token.
test.for([
  ["/common/v2.0", "/{tenantid}/v2.0", `/${TENANT}/v2.0`, "succeeds"],
  ["/contoso.example/v2.0", `/${TENANT}/v2.0`, `/${TENANT}/v2.0`, "succeeds"],
  [`/realms/${TENANT}`, `/realms/${TENANT}/`, `/realms/${TENANT}`, "succeeds"],
  ["", `/${TENANT}`, `/${TENANT}`, "succeeds"],
  ["/realms/prod", `/realms/${TENANT}`, `/realms/${TENANT}`, "DISCOVERY_FAILED"],
  ["/realms/prod", "/realms/{tenantid}", `/realms/${TENANT}`, "DISCOVERY_FAILED"],
  ["/realms/prod", "/realms/prod", `/realms/${TENANT}`, "LOGIN_FAILED"],
])("a login at %j, which calls itself %j and %j: %s", async ([asked, named, signed, expected]) => {
  const mock: MockedServer = await mockedServer(
    ({ path }) => {
      const code = { device_code: "d", user_code: "u", expires_in: 60, interval: 0.01 }
      if (path === "/device") return [200, { ...code, verification_uri: mock.issuer }]
      const iat = Math.floor(Date.now() / 1_000)
      const claims = { iss: mock.issuer + signed, aud: "app", sub: "ada", iat, exp: iat + 600 }
      const idToken = [{ alg: "RS256" }, claims, "x"]
        .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
        .join(".")
      return [200, { ...(TOKENS.body as object), id_token: idToken }]
    },
    (origin) => ({ issuer: origin + named }),
  )
  const settings = settingsOf({ issuer: mock.issuer + asked, clientId: "app" })

  for (const logIn of [onDevice, inBrowser]) {
    const result = await resolveLoginServer(settings, null, new AbortController().signal)
      .then(logIn)
      .then(
        () => "succeeds",
        ({ code }: QuorateError) => code,
      )

    expect(result).toBe(expected)
  }
})

test.each([
  ["Latin-1", "latin1", "base64url"],
  ["standard Base64", "utf8", "base64"],
] as const)("a login accepts an ID token in %s", async (_, characters, alphabet) => {
  const body: Record<string, unknown> = { ...(TOKENS.body as object) }
  const at = await server([{ status: 200, body }])

  const { text } = await inBrowser({ ...at, scope: "openid" }, (url) => {
    const nonce = new URL(url).searchParams.get("nonce")
    const iat = Math.floor(Date.now() / 1_000)
    // In standard Base64, three question marks in a row always give a slash.
    const who = { iss: `${at.server.issuer}/`, sub: "zoë???", aud: "app" }
    body["id_token"] = [{ alg: "RS256" }, { ...who, nonce, iat, exp: iat + 60 }, "x"]
      .map((part) => Buffer.from(JSON.stringify(part), characters).toString(alphabet))
      .join(".")
  })

  expect(JSON.parse(text)).toMatchObject({ refresh_token: "r", id_token: body["id_token"] })
})

test("a browser login that asks for an ID token sends a nonce, and rejects the token of another login", async () => {
  const encoded = (part: object): string => Buffer.from(JSON.stringify(part)).toString("base64url")
  /**
   * Logs in at a server. Its ID token contains the nonce that `repeated` returns for the nonce in
   * the request.
   */
  async function loggedIn(repeated: (sent: string) => string | undefined): Promise<LoginResponse> {
    const body: Record<string, unknown> = { ...(TOKENS.body as object) }
    const at = await server([{ status: 200, body }])
    return inBrowser({ ...at, scope: "openid" }, (url) => {
      const sent = new URL(url).searchParams.get("nonce") ?? ""
      expect(sent).toMatch(/^[\w-]{43}$/)
      const iat = Math.floor(Date.now() / 1_000)
      const who = { iss: at.server.issuer, sub: "ada", aud: "app", iat, exp: iat + 60 }
      const claims = { ...who, nonce: repeated(sent) }
      body["id_token"] = `${encoded({ alg: "RS256" })}.${encoded(claims)}.c2lnbmVk`
    })
  }

  const whole = { text: expect.stringContaining('"refresh_token":"r"') }
  await expect(loggedIn((sent) => sent)).resolves.toMatchObject(whole)
  await expect(loggedIn(() => undefined)).resolves.toMatchObject(whole)
  await expect(loggedIn(() => "another")).rejects.toMatchObject({ code: "LOGIN_FAILED" })
})

test.each([
  [["openid", "email", "offline_access"], "openid offline_access"],
  [["read", "offline_access"], "offline_access"],
  [["openid"], "openid"],
  [["openid", "email"], null],
  [undefined, null],
])("a login at a server that knows the scopes %j asks for %j by itself", async (known, asked) => {
  const { issuer } = await mockedServer(undefined, () => ({ scopes_supported: known }))
  const settings = settingsOf({ issuer, clientId: "app" })

  const { scope } = await resolveLoginServer(settings, null, new AbortController().signal)

  expect(scope).toBe(asked)
})

/** The response of a server whose clock is two hours behind this machine's. */
function earlierTokens(issuer: string, date: (serverMs: number) => number): Answer {
  const serverMs = Date.now() - 7_200_000
  const iat = Math.floor(serverMs / 1_000)
  const parts = [{ alg: "RS256" }, { iss: issuer, aud: "app", sub: "1", iat, exp: iat + 300 }, {}]
  const encoded = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
  return {
    status: 200,
    body: { ...(TOKENS.body as object), id_token: encoded.join(".") },
    headers: { date: new Date(date(serverMs)).toUTCString() },
  }
}

test.each([
  ["browser", inBrowser],
  ["device", onDevice],
])("a %s login checks the ID token by the server's time", async (_, logIn) => {
  const answer = { ...TOKENS }
  const at = await server([answer])

  Object.assign(
    answer,
    earlierTokens(at.server.issuer, (serverMs) => serverMs),
  )
  expect((await logIn(at)).clockOffsetMs).toBeLessThan(-7_000_000)

  Object.assign(
    answer,
    earlierTokens(at.server.issuer, () => Date.now()),
  )
  await expect(logIn(at)).rejects.toMatchObject({ hint: expect.stringContaining("clock") })
})

/** The responses that refreshes and revocations meet in the generated days. */
const FAILURES = SERVER_FAILURES.flatMap(({ faults, name }): (readonly [string, Answer])[] => {
  if (faults?.outage == null) return []
  const { body, headers, status } = outageAnswer(faults.outage)
  return [[name, { body, status, headers: Object.fromEntries(headers) }]]
})

const isPassing = ({ status }: Answer): boolean => status === 429 || status >= 500

test.for(FAILURES)("each endpoint of a login reports %s, with a fix", async ([, answer]) => {
  const logins = [
    ["DISCOVERY_FAILED", () => server([answer], {}, /well-known/)],
    ["LOGIN_FAILED", () => server([answer], {}, /device/).then(onDevice)],
    ["LOGIN_FAILED", () => server([answer]).then(inBrowser)],
  ] as const

  for (const [code, logIn] of logins) {
    const error = (await logIn().catch((thrown: unknown) => thrown)) as QuorateError
    expect(error).toMatchObject({
      code,
      hint: expect.stringMatching(/\w/),
      message: expect.not.stringMatching(/undefined|<html|s3cret/),
      ...(isPassing(answer) && { kind: "retryable" }),
    })
  }
})

test("a device login outlasts each passing failure of a poll", { tags: "long" }, async () => {
  const passing = FAILURES.filter(([name, answer]) => isPassing(answer) || name === "slow_down")
  const logins = passing.map(([, answer]) => server([PENDING, answer, TOKENS]).then(onDevice))

  for (const { text } of await Promise.all(logins)) expect(text).toContain("refresh_token")
})

test(
  "a code that expires while the server fails isn't blamed on the user",
  { tags: "long" },
  async () => {
    const at = await server([GATEWAY, GATEWAY], { expires_in: 1, interval: 0.999 })

    await expect(onDevice(at)).rejects.toThrow("HTTP 502")
  },
)
