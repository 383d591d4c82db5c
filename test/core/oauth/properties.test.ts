/** Properties that hold for every response, even for those that no server would give. */

import * as fc from "fast-check"
import { expect, test } from "vitest"
import { findError } from "../../../src/core/oauth/answers/dialects.ts"
import { classify } from "../../../src/core/oauth/answers/outcome.ts"
import { salvageFields } from "../../../src/core/oauth/answers/salvage.ts"
import { decodeBase64Url, decodeUtf8 } from "../../../src/core/oauth/text.ts"
import type { Exchange, ExchangePhase, Outcome } from "../../../src/core/oauth/types.ts"
import { CHARACTER } from "../../helpers/character.ts"
import { answered } from "./exchanges.ts"

const strict = fc.boolean()
const phase = fc.constantFrom<ExchangePhase>(
  "prepare",
  "dns",
  "connect",
  "tls",
  "claim",
  "send",
  "response",
)
const OUR_WORDS =
  /^(?:http_\d{1,3}|aadsts\d{5,7}|no_response|body_cut|empty_body|not_json|no_token|captive_portal)$/

/**
 * Generates response bodies: arbitrary bytes, any JSON, and JSON with the field names that quorate
 * reads, cut off anywhere.
 */
const body = fc.oneof(
  fc.uint8Array({ maxLength: 200 }),
  fc.json().map((text) => new TextEncoder().encode(text)),
  fc
    .dictionary(
      fc.constantFrom(
        "error",
        "access_token",
        "refresh_token",
        "ok",
        "code",
        "type",
        "error_codes",
        "scope",
      ),
      fc.oneof(
        fc.string(),
        fc.constant("invalid_grant"),
        fc.boolean(),
        fc.array(fc.nat()),
        fc.constant(null),
      ),
    )
    .chain((members) => {
      const text = JSON.stringify(members)
      return fc.nat(text.length).map((cut) => new TextEncoder().encode(text.slice(0, cut)))
    }),
)

const exchange: fc.Arbitrary<Exchange> = fc.record({
  startedAtMs: fc.nat(),
  finishedAtMs: fc.nat(),
  connected: fc.boolean(),
  bodySent: fc.boolean(),
  response: fc.option(
    fc.record({
      status: fc.integer({ min: 0, max: 999 }),
      headers: fc.array(
        fc.tuple(
          fc.constantFrom(
            "content-type",
            "retry-after",
            "date",
            "www-authenticate",
            "x-amzn-errortype",
          ),
          fc.string(),
        ),
        { maxLength: 3 },
      ),
      body,
      complete: fc.boolean(),
    }),
  ),
  failure: fc.option(fc.record({ phase, code: fc.oneof(fc.string(), fc.constant("ECONNRESET")) })),
})

function isOurs(cause: string): boolean {
  if (OUR_WORDS.test(cause) || /^[A-Z][A-Z0-9_]{0,63}$/.test(cause)) return true
  // Any other cause must be a known error code. `findError` returns such a code unchanged.
  return findError(JSON.stringify({ error: cause }), [])?.code === cause
}

function isSound(outcome: Outcome): boolean {
  switch (outcome.type) {
    case "granted": {
      const { accessToken, refreshToken } = outcome.tokens
      return accessToken + (refreshToken ?? "") !== ""
    }
    case "retry-later":
      return isOurs(outcome.cause) && outcome.delayMs >= 1_000 && outcome.delayMs <= 3_600_000
    case "unspent":
    case "rejected":
    case "in-doubt":
    case "misconfigured":
      return isOurs(outcome.cause)
    default:
      return outcome satisfies never
  }
}

test("every response is classified, with a cause from a fixed vocabulary", async () => {
  await fc.assert(
    fc.property(exchange, strict, (given, verdict) => {
      const outcome = classify(given, verdict)

      expect({ outcome, sound: isSound(outcome) }).toEqual({ outcome, sound: true })
    }),
    { numRuns: 2_000 },
  )
})

const TOKEN = fc.string({ unit: CHARACTER, minLength: 1, maxLength: 40 })

test("a refresh token is recovered from a JSON text that is cut anywhere after it", async () => {
  await fc.assert(
    fc.property(
      TOKEN,
      fc.dictionary(fc.string({ maxLength: 8 }), fc.jsonValue({ maxDepth: 2 }), { maxKeys: 3 }),
      fc.dictionary(fc.string({ maxLength: 8 }), fc.jsonValue({ maxDepth: 2 }), { maxKeys: 3 }),
      fc.nat(),
      (token, before, after, cut) => {
        const [head, tail] = [{ ...before }, { ...after }]
        for (const name of ["refresh_token", "error", "ok"]) {
          delete head[name]
          delete tail[name]
        }
        for (const name of Object.keys(tail)) delete head[name]
        const start = `${JSON.stringify({ ...head, refresh_token: token }).slice(0, -1)}`
        const end = JSON.stringify(tail).replace(/^\{/, Object.keys(tail).length > 0 ? "," : "")
        const text = start + end.slice(0, cut % (end.length + 1))

        expect(salvageFields(text)["refresh_token"]).toBe(token)

        const outcome = classify(answered(200, { body: text, complete: false }), false)
        expect(outcome).toMatchObject({ type: "granted", tokens: { refreshToken: token } })
      },
    ),
    { numRuns: 1_000 },
  )
})

test("a refresh token that was cut off is never taken for a whole one", async () => {
  await fc.assert(
    fc.property(TOKEN, fc.nat(), (token, cut) => {
      const text = JSON.stringify({ access_token: "AT1", refresh_token: token })
      const open = text.slice(0, text.length - 2 - (cut % token.length))

      expect(salvageFields(open)).not.toHaveProperty("refresh_token")
    }),
  )
})

test("a refresh token inside another JSON string is not taken for one", () => {
  const text = JSON.stringify({ note: '{"refresh_token":"forged"}', x: 1 }).slice(0, -1)

  expect(salvageFields(text)).not.toHaveProperty("refresh_token")
})

test("the refresh token of a nested object is not taken for the response's", () => {
  const text = 'Notice\n{"linked":{"refresh_token":"other"},"access_token":"a"}'

  expect(salvageFields(text)).toEqual({ access_token: "a" })
})

test("a long broken JSON text is searched in linear time", () => {
  // If the search began again at each quotation mark, it would begin half a million times, read up
  // to a million characters each time, and the test would time out.
  expect(salvageFields('\\"'.repeat(500_000))).toEqual({})
})

test("a token is found in front of a string that is too long to be one", () => {
  const text = `{"refresh_token":"next","other":"${String.raw`\n`.repeat(5_000_000)}"`
  expect(salvageFields(text)).toEqual({ refresh_token: "next" })
})

test("UTF-8 is decoded as TextDecoder does", async () => {
  await fc.assert(
    fc.property(fc.string({ unit: CHARACTER }), (text) => {
      const bytes = new TextEncoder().encode(text)
      expect(decodeUtf8(bytes)).toBe(new TextDecoder().decode(bytes))
    }),
  )
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      expect(typeof decodeUtf8(bytes)).toBe("string")
    }),
  )
  expect(decodeUtf8(new Uint8Array(20_000).fill(97))).toBe("a".repeat(20_000))
})

test("invalid UTF-8 becomes replacement characters", () => {
  const cases = [
    [0xff],
    [0xc3],
    [0xe2, 0x82],
    [0xed, 0xa0, 0x80],
    [0xc0, 0x80],
    [0xf5, 0x80, 0x80, 0x80],
  ]
  for (const bytes of cases) {
    expect(decodeUtf8(Uint8Array.from([...bytes, 0x61]))).toMatch(/^\ufffd+a$/)
  }
})

test("base64url is decoded, and any other text is rejected", async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      const text = Buffer.from(bytes).toString("base64url")
      expect(decodeBase64Url(text)).toEqual(bytes)
    }),
  )
  expect(decodeBase64Url("YQ==")).toEqual(Uint8Array.of(0x61))
  expect([decodeBase64Url("a"), decodeBase64Url("a+b/")]).toEqual([null, null])
})
