/**
 * Placeholders that were made with a key that all devices had, so that a removed device could go on
 * making them. None are made any more, but programs still have them, and they are accepted like any
 * other.
 */

import { createHmac } from "node:crypto"
import { isSameText, MADE_WITH_KEY, placeholderFromSecret, PREFIX } from "./placeholders.ts"

/** Returns all placeholders that this client's program may have. */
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

/** True if the placeholder was made with one of the shared keys. */
export function isMadeWithSharedKey(oldKeys: readonly string[], placeholder: string): boolean {
  const [, id = "", proof = ""] = MADE_WITH_KEY.exec(placeholder) ?? []
  // Try every key, so that the time doesn't reveal which one fits.
  return oldKeys.map((key) => isSameText(proofWith(key, id), proof)).includes(true)
}

function proofWith(key: string, id: string): string {
  return createHmac("sha256", key).update(`placeholder ${id}`).digest("base64url")
}
