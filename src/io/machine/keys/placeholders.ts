/**
 * A placeholder takes the place of the login's refresh token in the file of a program that only
 * knows OAuth. A gateway exchanges it for an access token, and it is good for nothing else.
 *
 * It is derived from the secret of the program's client on one device. Releases since 0.3.0 accept
 * it there. `shared-programs.ts` decides which placeholders of other devices are accepted.
 *
 * 0.4.0 made placeholders with a key that all devices had, so a removed device could go on making
 * them. Programs still have such placeholders. They are accepted like any other.
 */

import { hash, createHmac, timingSafeEqual } from "node:crypto"

/** People, programs and scanners for leaked secrets recognize a placeholder by this beginning. */
const PREFIX = "quorate-refresh-"
const MADE_WITH_KEY = /^quorate-refresh-([0-9a-f]{16})([\w-]{43})$/

/** True for placeholders of all releases. */
export function isPlaceholder(text: string): boolean {
  return text.startsWith(PREFIX)
}

/** Returns the placeholder of the client with this secret. */
export function placeholderFromSecret(secret: string | Uint8Array): string {
  return `${PREFIX}${deriveKeyForPurpose(digestOf(secret), "refresh token")}`
}

/** Returns all placeholders that this client's program may have. @param oldKeys of 0.4.0 */
export function allPlaceholdersForSecret(
  secret: string | Uint8Array,
  oldKeys: readonly string[],
): readonly string[] {
  const id = createHmac("sha256", secret).update("placeholder id").digest("hex").slice(0, 16)
  return [
    placeholderFromSecret(secret),
    ...oldKeys.map((key) => `${PREFIX}${id}${proofWith(key, id)}`),
  ]
}

/** True if the placeholder was made with one of the keys that 0.4.0 shared. */
export function isMadeWithLegacyKey(oldKeys: readonly string[], placeholder: string): boolean {
  const [, id = "", proof = ""] = MADE_WITH_KEY.exec(placeholder) ?? []
  // Try every key, so that the time doesn't reveal which one fits.
  return oldKeys.map((key) => isSameText(proofWith(key, id), proof)).includes(true)
}

function proofWith(key: string, id: string): string {
  return createHmac("sha256", key).update(`placeholder ${id}`).digest("base64url")
}

/** Returns a name that doesn't reveal the placeholder. 0.4.0 uses the same name for its own. */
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
