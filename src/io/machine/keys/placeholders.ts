/**
 * A placeholder takes the place of the login's refresh token in the file of a program that only
 * knows OAuth. A gateway exchanges it for an access token, and it is good for nothing else.
 *
 * It is derived from the secret of the program's client on one device. That device accepts it, and
 * `shared-programs.ts` decides which placeholders of other devices are accepted.
 */

import { hash, createHmac, timingSafeEqual } from "node:crypto"

/** People, programs and scanners for leaked secrets recognize a placeholder by this beginning. */
export const PREFIX = "quorate-refresh-"
/** See `./shared-key-placeholders.ts`. */
export const MADE_WITH_KEY: RegExp = /^quorate-refresh-([0-9a-f]{16})([\w-]{43})$/

/** True for placeholders of all releases. */
export function isPlaceholder(text: string): boolean {
  return text.startsWith(PREFIX)
}

/** Returns the placeholder of the client with this secret. */
export function placeholderFromSecret(secret: string | Uint8Array): string {
  return `${PREFIX}${deriveKeyForPurpose(digestOf(secret), "refresh token")}`
}

/** Returns a name that doesn't reveal the placeholder. A shared-key placeholder contains it. */
export function placeholderId(placeholder: string): string {
  return MADE_WITH_KEY.exec(placeholder)?.[1] ?? placeholderDigest(placeholder)
}

/** Returns what other devices know about a placeholder. The placeholder can't be made from it. */
export function placeholderDigest(placeholder: string): string {
  return digestOf(placeholder).toString("base64url").slice(0, DIGEST_CHARACTERS)
}

/** 132 bits. A token pair contains these digests, so they are short. */
export const DIGEST_CHARACTERS = 22

/** Derives a key for one purpose, which doesn't reveal the client's secret. */
export function deriveKeyForPurpose(digest: Uint8Array, purpose: string): string {
  return createHmac("sha256", digest).update(purpose).digest("base64url")
}

export function digestOf(secret: string | Uint8Array): Buffer {
  return hash("sha256", secret, "buffer")
}

/** Takes the same time wherever the two texts differ. */
export function isSameText(a: string, b: string): boolean {
  return timingSafeEqual(digestOf(a), digestOf(b))
}
