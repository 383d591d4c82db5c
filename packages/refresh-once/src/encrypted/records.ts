/** The algorithm's storage, as encrypted values in a browser or in a server's store. */

import type { Storage, TokenRecord } from "../shared/types.ts"
import type { Cipher, TokenCipher } from "./cipher.ts"

/** Values by key, with a lock for each key. */
export interface Records {
  read(key: string): Promise<string | null>
  /** Waits for the lock. Resolves with null, without the lock, if the value is no longer `seen`. */
  lock(key: string, seen: string | null): Promise<Unlock | null>
}

/**
 * Writes the value and releases the lock. Never rejects.
 *
 * @param mayReplace decides about a value that was written by somebody who took over the lock
 */
export type Unlock = (
  value: string,
  mayReplace: (found: string) => Promise<boolean>,
) => Promise<void>

interface ReadRecord extends TokenRecord {
  readonly cipher: TokenCipher
  readonly value: string | null
}

/** Starts a value that is a lock, and not a record. Base64 has no such character. */
export const CLAIM_PREFIX = "!"

export function encryptedStorage(records: Records, ciphers: Cipher): Storage<ReadRecord> {
  return {
    digest: ciphers.digest,
    async read(token) {
      const cipher = await ciphers.forToken(token)
      const value = await records.read(cipher.key)
      return { ...(await decrypt(cipher, value)), cipher, value }
    },
    async claim(_, { cipher, value }) {
      const unlock = await records.lock(cipher.key, value)
      return (
        unlock && {
          finish: async (record = {}) =>
            unlock(
              await cipher.encrypt(JSON.stringify(record)),
              // A rotation or a logout is final. It replaces anything but another one.
              async (found) => record.spent === true && !(await decrypt(cipher, found)).spent,
            ),
        }
      )
    },
  }
}

/** A damaged value counts as no record. */
async function decrypt(cipher: TokenCipher, value: string | null): Promise<TokenRecord> {
  if (value === null || value.startsWith(CLAIM_PREFIX)) return {}
  try {
    return JSON.parse(await cipher.decrypt(value)) as TokenRecord
  } catch {
    return {}
  }
}
