/**
 * Tests the strict parser (oauth4webapi), which reads each successful answer too. Its complaints
 * cost at most the ID token, and the new tokens are kept.
 */

import { generateKeyPairSync, sign } from "node:crypto"
import { brotliCompressSync, deflateSync, gzipSync } from "node:zlib"
import { describe, expect, test } from "vitest"
import type { Outcome, ProviderSettings } from "../../../src/core/oauth/types.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"

describe("the strict parser of a token response", () => {
  const ISSUER = "https://as.example"
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" })

  function idToken(claims: object): string {
    const now = Math.floor(Date.now() / 1000)
    const all = { iss: ISSUER, aud: "c", sub: "ada", iat: now, exp: now + 60, ...claims }
    const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString("base64url")
    const text = `${encode({ alg: "ES256" })}.${encode(all)}`
    const signature = sign("sha256", Buffer.from(text), {
      key: privateKey,
      dsaEncoding: "ieee-p1363",
    })
    return `${text}.${signature.toString("base64url")}`
  }

  const settings: ProviderSettings = {
    issuer: ISSUER,
    tokenEndpoint: "https://as.example/token",
    clientId: "c",
    clientAuthentication: "none",
    scope: null,
    replayPolicy: { type: "strict" },
  }

  const PAIR = { access_token: "AT1", refresh_token: "RT1", token_type: "Bearer", expires_in: 60 }

  function interpret(
    body: Uint8Array | object,
    headers: readonly (readonly [string, string])[] = [["content-type", "application/json"]],
  ): Promise<Outcome> {
    const bytes = body instanceof Uint8Array ? body : Buffer.from(JSON.stringify(body))
    return tokenEndpoint({ settings, clientSecret: null }).interpret({
      startedAtMs: 0,
      finishedAtMs: 1,
      connected: true,
      bodySent: true,
      response: { status: 200, headers, body: new Uint8Array(bytes), complete: true },
      failure: null,
    })
  }

  test("an ID token for this client and of this issuer names the account", async () => {
    expect(await interpret({ ...PAIR, id_token: idToken({}) })).toMatchObject({
      type: "granted",
      tokens: { subject: "ada" },
    })
  })

  test.each([
    ["another issuer", { iss: "https://evil.example" }],
    ["another client", { aud: "d" }],
    ["the past", { exp: 1 }],
  ])("an ID token of %s costs the account's name, not the pair", async (_, claims) => {
    expect(await interpret({ ...PAIR, id_token: idToken(claims) })).toMatchObject({
      type: "granted",
      tokens: { subject: null, refreshToken: "RT1" },
    })
  })

  test("an ID token is checked by the server's time if this machine's clock is ahead", async () => {
    const iat = Math.floor(Date.now() / 1_000) - 7_200
    const headers = [
      ["content-type", "application/json"],
      ["date", new Date(iat * 1_000).toUTCString()],
    ] as const

    expect(
      await interpret({ ...PAIR, id_token: idToken({ iat, exp: iat + 60 }) }, headers),
    ).toMatchObject({
      tokens: { subject: "ada" },
    })
  })

  test("a wrong content type or a missing token type does not cost the pair", async () => {
    expect(await interpret(PAIR, [["content-type", "text/plain"]])).toMatchObject({
      type: "granted",
    })
    expect(await interpret({ ...PAIR, token_type: undefined })).toMatchObject({
      type: "granted",
    })
    expect(
      await interpret({ ...PAIR, token_type: undefined, id_token: idToken({}) }),
    ).toMatchObject({
      tokens: { subject: null },
    })
  })

  test.each([
    ["gzip", gzipSync],
    ["deflate", deflateSync],
    ["br", brotliCompressSync],
  ] as const)("a token response compressed with %s is read", async (coding, pack) => {
    const body = pack(JSON.stringify(PAIR))
    const headers = [
      ["content-type", "application/json"],
      ["content-encoding", coding],
    ] as const

    expect(await interpret(body, headers)).toMatchObject({ type: "granted" })
  })

  test("a token response with a wrong or unknown content encoding is read as it is", async () => {
    for (const coding of ["gzip", "deflate", "zstd", "compress"]) {
      expect(await interpret(PAIR, [["content-encoding", coding]])).toMatchObject({
        type: "granted",
      })
    }
  })
})
