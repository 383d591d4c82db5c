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
 * @param merge returns what replaces a value that was written by somebody who took over the lock,
 *   or null if that value stays
 */
export type Unlock = (
  value: string,
  merge: (found: string) => Promise<string | null>,
) => Promise<void>

export interface ReadRecord extends TokenRecord {
  readonly cipher: TokenCipher
  readonly value: string | null
}

/** Starts a value that is a lock, and not a record. Base64 has no such character. */
export const CLAIM_PREFIX = "!"

export function encryptedStorage(records: Records, ciphers: Cipher): Storage<ReadRecord> {
  return {
    digest: ciphers.digest,
    read: (token) => readEncrypted(token, ciphers, (key) => records.read(key)),
    async claim(_, { cipher, revoked, value }) {
      const unlock = await records.lock(cipher.key, value)
      if (unlock === null) return null
      const encrypt = async (record: TokenRecord): Promise<string> =>
        cipher.encrypt(storedText(record, revoked))
      return {
        async finish(record = {}) {
          await unlock(await encrypt(record), async (found) => {
            const result = merged(record, await decrypt(cipher, found))
            return result && encrypt(result)
          })
        },
      }
    },
  }
}

export async function readEncrypted(
  token: string,
  ciphers: Cipher,
  read: Records["read"],
): Promise<ReadRecord> {
  const cipher = await ciphers.forToken(token)
  const value = await read(cipher.key)
  return { ...(await decrypt(cipher, value)), cipher, value }
}

/**
 * A rotation or a logout replaces anything else. After both, the response is dropped, unless the
 * logout is only suspected.
 */
function merged(late: TokenRecord, found: TokenRecord): TokenRecord | null {
  if (!late.spent && !late.revoked) return null
  if (late.revoked === "suspected" && (found.spent || found.revoked)) return null
  if (found.spent) return !late.response && found.response ? { spent: true } : null
  return late.spent && found.revoked === true ? { spent: true } : late
}

interface StoredRecord extends TokenRecord {
  /** Only read. In 0.14.2's format, a revoked token that wasn't rotated has it beside `spent`. */
  readonly isUnrotated?: boolean
}

/**
 * @param mark of an earlier logout. It stays, because the records of older tokens still lead here.
 */
export function storedText(record: TokenRecord, mark: TokenRecord["revoked"]): string {
  const revoked = record.revoked === true || mark || record.revoked
  return JSON.stringify(revoked ? { ...record, revoked } : record)
}

/** A damaged value counts as no record. */
async function decrypt(cipher: TokenCipher, value: string | null): Promise<TokenRecord> {
  if (value === null || value.startsWith(CLAIM_PREFIX)) return {}
  try {
    const { isUnrotated, ...record } = JSON.parse(await cipher.decrypt(value)) as StoredRecord
    return isUnrotated ? { ...record, spent: false } : record
  } catch {
    return {}
  }
}
