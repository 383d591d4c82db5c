/**
 * The response to a refresh, as it is stored. It is encrypted with the refresh token and the key of
 * its request, so that the record reveals no access token and no ID token. The new refresh token is
 * named beside it, in the same way as `oidc-provider` names it in that token's own record.
 */

import { createCipheriv, createDecipheriv, hash, hkdfSync, randomBytes } from "node:crypto"

/**
 * What identifies a refresh request. Proofs and assertions don't count, because they are new in
 * each request and are checked each time.
 */
export interface RefreshRequest {
  readonly refreshToken: string
  readonly form: URLSearchParams
  readonly idempotencyKey: string
}

export interface StoredAnswer {
  readonly keyHash: string
  readonly fingerprint: string
  /** The name of the new refresh token's own record. */
  readonly successor: string
  /** Epoch ms. */
  readonly answeredAtMs: number
  readonly sealed: string
}

/** The name of the record with the response for this refresh token. */
export function responseRecordName(refreshToken: string): string {
  return base64Hash(`answer\n${refreshToken}`)
}

export function encryptStoredResponse(
  request: RefreshRequest,
  body: Readonly<Record<string, unknown>>,
  nowMs: number,
): StoredAnswer {
  const iv = randomBytes(12)
  const cipher = createCipheriv("aes-256-gcm", answerSecret(request), iv)
  const text = Buffer.concat([cipher.update(JSON.stringify(body), "utf8"), cipher.final()])
  return {
    keyHash: base64Hash(`key\n${request.idempotencyKey}`),
    fingerprint: fingerprintOf(request),
    successor: String(body["refresh_token"]),
    answeredAtMs: nowMs,
    sealed: Buffer.concat([iv, cipher.getAuthTag(), text]).toString("base64"),
  }
}

/** Returns null if the record holds no response to this request. */
export function decryptStoredResponse(
  { sealed }: StoredAnswer,
  request: RefreshRequest,
): Readonly<Record<string, unknown>> | null {
  const bytes = Buffer.from(sealed, "base64")
  try {
    const cipher = createDecipheriv("aes-256-gcm", answerSecret(request), bytes.subarray(0, 12))
    cipher.setAuthTag(bytes.subarray(12, 28))
    const text = Buffer.concat([cipher.update(bytes.subarray(28)), cipher.final()])
    return JSON.parse(text.toString("utf8")) as Readonly<Record<string, unknown>>
  } catch {
    return null
  }
}

export function hasSameIdempotencyKey(
  { keyHash }: StoredAnswer,
  { idempotencyKey }: RefreshRequest,
): boolean {
  return keyHash === base64Hash(`key\n${idempotencyKey}`)
}

const CHANGES: ReadonlySet<string> = new Set(["client_assertion", "client_assertion_type"])

export function fingerprintOf({ form }: RefreshRequest): string {
  const fields = [...form].filter(([name]) => !CHANGES.has(name)).map((pair) => pair.join("="))
  return base64Hash(JSON.stringify(fields.toSorted()))
}

function answerSecret({ idempotencyKey, refreshToken }: RefreshRequest): Buffer {
  const info = "quorate stored answer"
  return Buffer.from(hkdfSync("sha256", refreshToken, idempotencyKey, info, 32))
}

function base64Hash(text: string): string {
  return hash("sha256", text, "base64url")
}
