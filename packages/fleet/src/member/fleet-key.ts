/**
 * Derives everything that a fleet encrypts with from its operator's key: the key for its records,
 * and the key pair for which a refresh worker encrypts a server's response. If the operator gives
 * several keys, the first one encrypts and all of them decrypt. So a key can be replaced while the
 * fleet runs.
 */

import { hkdfSync } from "node:crypto"

import type { AtRestCipher, Crypto, Identity, Keyring } from "#internal/core/ports/crypto"
import { refreshTokenAlgorithm, hasRefreshParameters } from "#internal/core/ports/crypto"
import { KEY_BYTES, keyUnusable } from "#internal/io/crypto/aead"
import { atRest } from "#internal/io/crypto/at-rest"
import { identityFrom } from "#internal/io/crypto/identity"

export interface FleetKeys {
  /** Encrypts a record. The context is the record's name. */
  readonly records: AtRestCipher
  readonly identity: Identity
}

/**
 * The whole fleet counts as one member, and this is its member key. Its processes don't prove
 * anything to each other, because a process that has the fleet's key belongs to the fleet.
 */
const MEMBER_KEY = "fleet"

/**
 * @param keys have 32 bytes each, the newest one first.
 * @throws QuorateError `KEY_UNUSABLE`.
 */
export function fleetKeys(keys: readonly Uint8Array[]): FleetKeys {
  const records = keys.map((key) => atRest(derivedKey(key, "quorate fleet record 1", KEY_BYTES)))
  const identities = keys.map((key) =>
    identityFrom(derivedKey(key, "quorate fleet identity 1", 2 * KEY_BYTES)),
  )
  const [record] = records
  const [identity] = identities
  if (record === undefined || identity === undefined) throw keyUnusable("a fleet needs a key")
  return {
    records: {
      ...record,
      open: (sealed, context) =>
        firstThatWorks(records, (atRestKey) => atRestKey.open(sealed, context)),
    },
    identity: {
      ...identity,
      memberKey: MEMBER_KEY,
      signingSeed: new Uint8Array(),
      // The record is authenticated as a whole, so its entries need no signatures.
      sign: () => new Uint8Array(),
      open: (sealed, context) => firstThatWorks(identities, (one) => one.open(sealed, context)),
    },
  }
}

function derivedKey(key: Uint8Array, purpose: string, length: number): Uint8Array {
  if (key.length !== KEY_BYTES) throw keyUnusable(`a fleet's key has ${key.length} bytes, not 32`)
  return new Uint8Array(hkdfSync("sha256", key, new Uint8Array(), purpose, length))
}

/**
 * Returns the result for the first key that fits. If no key fits, throws the error for the newest
 * key.
 */
function firstThatWorks<T, R>(list: readonly T[], work: (one: T) => R): R {
  let failure: unknown
  for (const candidate of list) {
    try {
      return work(candidate)
    } catch (error) {
      failure ??= error
    }
  }
  throw failure
}

/**
 * Returns `crypto` with a keyring that encrypts nothing. A fleet's record is encrypted as a whole,
 * so the tokens in it need no keys of their own.
 */
export function withPlaintextKeyring(crypto: Crypto): Crypto {
  return { ...crypto, keyring: () => WITHIN_RECORD }
}

const ALGORITHM = "record"
/**
 * The key number that is written into a fleet's entries. There is no real key with this number,
 * because the record is encrypted as a whole.
 */
export const FLEET_KEY_NUMBER = 1

const WITHIN_RECORD: Keyring = {
  add: () => {},
  has: (number) => number === FLEET_KEY_NUMBER,
  wrap: () => {
    throw keyUnusable("a fleet doesn't share keys with devices")
  },
  seal: (plain, _, withRefreshParameters = false) => ({
    algorithm: refreshTokenAlgorithm(ALGORITHM, withRefreshParameters),
    key: FLEET_KEY_NUMBER,
    bytes: plain.slice(),
  }),
  open: (encrypted) => {
    if (encrypted.algorithm === refreshTokenAlgorithm(ALGORITHM, hasRefreshParameters(encrypted)))
      return encrypted.bytes
    throw keyUnusable("a fleet's record has a format that this version doesn't know")
  },
}
