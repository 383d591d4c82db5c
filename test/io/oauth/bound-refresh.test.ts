// Refreshes with a token that is bound to a key (DPoP): what is sent, and what it means if the
// server rejects the proof.

import { createPublicKey, verify, type webcrypto } from "node:crypto"

import { expect, test } from "vitest"

import type { Exchange, Outcome } from "../../../src/core/oauth/types.ts"
import { sendExchange } from "../../../src/io/oauth/exchange.ts"
import { checkSigningKey, newSigningKey, ProofSigner } from "../../../src/io/oauth/proofs.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import type { TokenEndpoint } from "../../../src/core/ports/token-endpoint.ts"
import { type ReceivedRequest, mockedServer, TOKENS } from "../../helpers/mocked-server.ts"
import { settingsOf } from "./attempts.ts"

const KEY = newSigningKey()
const REAL = "canary-RT0"

interface Proof {
  readonly header: { readonly jwk: webcrypto.JsonWebKey }
  readonly claims: Readonly<Record<string, unknown>>
}

/** Decodes a DPoP proof and checks its signature, as a server does. */
function read(text: unknown): Proof {
  const [header = "", claims = "", signature = ""] = String(text).split(".")
  const parse = <T>(part: string): T =>
    JSON.parse(Buffer.from(part, "base64url").toString("utf8")) as T
  const proof = { header: parse<Proof["header"]>(header), claims: parse<Proof["claims"]>(claims) }
  const key = createPublicKey({ key: proof.header.jwk, format: "jwk" })
  const signed = Buffer.from(`${header}.${claims}`)
  const isGood = verify(
    "sha256",
    signed,
    { key, dsaEncoding: "ieee-p1363" },
    Buffer.from(signature, "base64url"),
  )
  expect(isGood).toBe(true)
  return proof
}

const nonceOf = ({ headers }: ReceivedRequest): unknown => read(headers["dpop"]).claims["nonce"]

const refused = (error: string, nonce: string) => [400, { error }, { "dpop-nonce": nonce }] as const

async function refresh(endpoint: TokenEndpoint): Promise<{ exchange: Exchange; outcome: Outcome }> {
  const request = await endpoint.prepare(REAL, { parameters: [], dpopKey: KEY })
  const exchange = await sendExchange(request, { claim: () => true, timeoutMs: 5_000 })
  return { exchange, outcome: await endpoint.interpret(exchange) }
}

test("a refresh token is sent only with the nonce that its server demands", async () => {
  const server = await mockedServer((asked) =>
    nonceOf(asked) === "n1" ? [200, TOKENS] : refused("use_dpop_nonce", "n1"),
  )
  const endpoint = tokenEndpoint({ settings: settingsOf(server), clientSecret: null })

  expect((await refresh(endpoint)).outcome.type).toBe("granted")
  expect((await refresh(endpoint)).outcome.type).toBe("granted")

  const sent = server.tokenRequests().map((form) => form.get("refresh_token"))
  expect(sent).toEqual([expect.not.stringContaining(REAL), REAL, REAL])
  const { claims, header } = read(server.asked[1]?.headers["dpop"])
  expect(claims).toMatchObject({ htm: "POST", htu: `${server.issuer}/token` })
  expect(header).toMatchObject({ typ: "dpop+jwt", alg: "ES256" })
  expect(header.jwk).not.toHaveProperty("d")
})

test.each([
  ["before the token leaves it unspent", "use_dpop_nonce", "unspent"],
  ["after the token leaves it in doubt", "invalid_grant", "in-doubt"],
])("a nonce that a server rejects %s", async (_, madeUp, type) => {
  const server = await mockedServer(({ form }) =>
    refused(form.get("refresh_token") === REAL ? "use_dpop_nonce" : madeUp, "n1"),
  )
  const endpoint = tokenEndpoint({ settings: settingsOf(server), clientSecret: null })

  const { exchange, outcome } = await refresh(endpoint)

  expect(outcome).toMatchObject({ type, cause: "use_dpop_nonce" })
  // A member reads the recorded response again at the beginning of each turn, and must always come
  // to the same outcome.
  for (const _ of [1, 2, 3]) expect(await endpoint.interpret(exchange)).toEqual(outcome)
  expect((await refresh(endpoint)).outcome).toEqual(outcome)
  // A process that has not made a request to this server doesn't know whether the server checks the
  // nonce before the token.
  const next = tokenEndpoint({ settings: settingsOf(server), clientSecret: null })
  expect(await next.interpret(exchange)).toMatchObject({ type: "in-doubt", spent: false })
})

test("a refresh token is not sent as long as the nonce is unknown", async () => {
  const server = await mockedServer()
  const settings = settingsOf(server, { tokenEndpoint: "http://127.0.0.1:1/token" })
  const endpoint = tokenEndpoint({ settings, clientSecret: null })

  await expect(refresh(endpoint)).rejects.toMatchObject({ statusCause: "ECONNREFUSED" })
})

test("a proof names the server's time, however wrong the clock here is", () => {
  const signer = new ProofSigner(KEY)
  const url = "https://as.example/token?x=1"
  const serverSeconds = Math.floor(Date.now() / 1_000) + 3_600
  signer.rememberNonce(url, [["date", new Date(serverSeconds * 1_000).toUTCString()]])

  const { claims } = read(signer.proof({ url, method: "GET", accessToken: "AT" }))

  expect(Number(claims["iat"]) - serverSeconds).toBeLessThan(60)
  expect(Number(claims["iat"])).toBeGreaterThanOrEqual(serverSeconds)
  expect(claims).toMatchObject({ htu: "https://as.example/token", ath: expect.any(String) })
})

test.each([null, {}, { ...KEY, d: undefined }, { ...KEY, crv: "P-384" }, { ...KEY, d: "x" }])(
  "a key that cannot sign for ES256 is rejected by name: %#",
  (key) => {
    expect(() => checkSigningKey(key)).toThrow("not a private key for ES256")
  },
)

test("the request for a nonce has the login's format", async () => {
  const server = await mockedServer(() => refused("use_dpop_nonce", "n1"))
  const endpoint = tokenEndpoint({ settings: settingsOf(server), clientSecret: null })

  await endpoint.prepare(REAL, { parameters: [], dpopKey: KEY, format: { encoding: "json" } })

  expect(JSON.parse(server.asked[0]!.body)).toMatchObject({ grant_type: "refresh_token" })
})
