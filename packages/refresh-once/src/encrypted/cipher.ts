/**
 * Names and encrypts records with WebCrypto. The SHA-512 hash of a token is split into the record's
 * key in the store and its AES-256-GCM key. So a record can only be found, read or forged by
 * somebody who has the token.
 */

export interface Cipher {
  readonly digest: (text: string) => string | Promise<string>
  readonly randomId: () => string
  forToken(token: string): TokenCipher | Promise<TokenCipher>
}

export interface TokenCipher {
  /** The record's key in the store. */
  readonly key: string
  /** Returns the IV, the ciphertext and the tag in base64. */
  encrypt(text: string): string | Promise<string>
  /** Fails if the value wasn't encrypted for this token. */
  decrypt(value: string): string | Promise<string>
}

/** Separates these hashes from other uses of the token, and names the format of the records. */
export const CONTEXT = "refresh-once 1\n"
export const KEY_BYTES = 24
export const SECRET_OFFSET = 32
export const IV_BYTES = 12

const bytesOf = (text: string) => new TextEncoder().encode(text)
const toBase64 = (bytes: ArrayBuffer | Uint8Array): string =>
  btoa(Array.from(new Uint8Array(bytes), (byte) => String.fromCharCode(byte)).join(""))

const name = "AES-GCM"
type Secret = Awaited<ReturnType<typeof crypto.subtle.importKey>>

/** Returns the key of the token's record in the store, and the secret that encrypts it. */
export async function deriveKeys(token: string): Promise<{ key: string; secret: Secret }> {
  const hash = await crypto.subtle.digest("SHA-512", bytesOf(CONTEXT + token))
  const bytes = hash.slice(SECRET_OFFSET)
  const secret = await crypto.subtle.importKey("raw", bytes, name, false, ["encrypt", "decrypt"])
  return { key: toBase64(hash.slice(0, KEY_BYTES)), secret }
}

export async function encrypt(secret: Secret, text: string): Promise<string> {
  const iv = crypto.getRandomValues(new Uint8Array(IV_BYTES))
  // The IV's length is a multiple of three, so its base64 has no padding.
  return toBase64(iv) + toBase64(await crypto.subtle.encrypt({ name, iv }, secret, bytesOf(text)))
}

async function decrypt(secret: Secret, value: string): Promise<string> {
  const bytes = Uint8Array.from(atob(value), (character) => character.charCodeAt(0))
  const iv = bytes.slice(0, IV_BYTES)
  const plain = await crypto.subtle.decrypt({ name, iv }, secret, bytes.slice(IV_BYTES))
  return new TextDecoder().decode(plain)
}

export const webCipher: Cipher = {
  digest: async (text) => toBase64(await crypto.subtle.digest("SHA-256", bytesOf(text))),
  randomId: () => crypto.randomUUID(),
  async forToken(token) {
    const { key, secret } = await deriveKeys(token)
    return {
      key,
      encrypt: (text) => encrypt(secret, text),
      decrypt: (value) => decrypt(secret, value),
    }
  },
}
