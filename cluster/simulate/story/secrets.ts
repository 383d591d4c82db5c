/** Invariant 10: recognises tokens and keys in text that other people may read. */

import { CANARY } from "../world/server.ts"

/** A multiple of three, so that the base64 of these bytes is a prefix of the whole key's. */
const PREFIX_BYTES = 9

export class Secrets {
  readonly #texts: string[] = []

  /** Remembers the forms in which a program might print the key. */
  addKey(key: Uint8Array): void {
    const prefix = Buffer.from(key.subarray(0, PREFIX_BYTES))
    const encoded = (["hex", "base64", "base64url"] as const).map((form) => prefix.toString(form))
    const asObject = JSON.stringify(new Uint8Array(prefix)).slice(1, -1)
    this.#texts.push(...new Set([...encoded, prefix.join(), asObject]))
  }

  /** @returns what is wrong, or null. */
  shownIn(where: string, text: string): string | null {
    if (text.includes(CANARY)) return `a token shows in ${where}`
    return this.#texts.some((secret) => text.includes(secret)) ? `a key shows in ${where}` : null
  }
}
