/**
 * All cryptography that a member needs. Every call is synchronous. Keys leave this interface only
 * in encrypted form, except for `Identity.signingSeed`.
 */

import type { EncryptedToken, Lineage } from "../refresh/types.ts"

/** What an encrypted token is bound to. With any other context it can't be decrypted. */
export interface EncryptionContext {
  readonly clusterId: string
  readonly epoch: number
  readonly generation: number
  readonly parent: string | null
  /** Which of the two encrypted tokens it is, or the provider's client secret. */
  readonly purpose: "access" | "refresh" | "client-secret"
}

/** The profile's identity: its public keys, and the operations that need the private ones. */
export interface Identity {
  /** Multibase Ed25519 public key, the part of a did:key after the colon (`z6Mk...`). */
  readonly memberKey: string
  /** X25519 public key, 32 bytes. */
  readonly encryptionKey: Uint8Array
  /** A 32-byte Ed25519 seed, for the transport, which has to prove this key. */
  readonly signingSeed: Uint8Array
  sign(message: Uint8Array): Uint8Array
  /**
   * X25519 and ML-KEM-768 public key, 1,216 bytes. Loads a library the first time. After that,
   * `open` and `sealTo` can use hybrid keys.
   *
   * @throws QuorateError `RESTART_NEEDED` (retryable).
   */
  hybridKey(): Promise<Uint8Array>
  /**
   * Opens what `sealTo` encrypted for one of this identity's two public keys.
   *
   * @throws QuorateError `KEY_UNUSABLE` if it was made for another identity.
   */
  open(sealed: Uint8Array, context: string): Uint8Array
}

/** Encrypts the profile's own blobs with the key from the keychain or the key file. */
export interface AtRestCipher {
  seal(plain: Uint8Array, context: string): Uint8Array
  /** @throws QuorateError `KEY_UNUSABLE` if the key doesn't fit or the bytes were changed. */
  open(sealed: Uint8Array, context: string): Uint8Array
  /** Only for the committer. */
  exportKey(): Uint8Array
}

/** What a token key encrypts. */
export type KeyPurpose = "access" | "refresh"
/** What a wrapped key contains. `both` is the access key followed by the refresh key. */
export type WrapPurpose = KeyPurpose | "both"

/** The cluster's numbered token keys that this member could open. */
export interface Keyring {
  /**
   * Adds keys that were opened. The access key and the refresh key of a pair have the same number.
   */
  add(number: number, purpose: WrapPurpose, key: Uint8Array): void
  has(number: number, purpose: KeyPurpose): boolean
  /**
   * A copy for another member, encrypted for its public key.
   *
   * @throws QuorateError `KEY_UNUSABLE` if this member doesn't have the key.
   */
  wrap(number: number, purpose: WrapPurpose, publicKey: Uint8Array, context: string): Uint8Array
  /**
   * Encrypts with the newest key for this purpose.
   *
   * @param hasRefreshParameters true if the text is a refresh token together with its refresh
   *   parameters. The name of the algorithm then says so, so that the whole text is never taken for
   *   the token.
   * @throws QuorateError `KEY_UNUSABLE` if there is no key.
   */
  seal(
    plain: Uint8Array,
    context: EncryptionContext,
    hasRefreshParameters?: boolean,
  ): EncryptedToken
  /**
   * @throws QuorateError `KEY_UNUSABLE` if the key is missing or the token was encrypted with
   *   another context.
   */
  open(encrypted: EncryptedToken, context: EncryptionContext): Uint8Array
}

const WITH_PARAMETERS = "+terms"

/** The name of `algorithm` for a refresh token with or without refresh parameters. */
export function refreshTokenAlgorithm(algorithm: string, hasRefreshParameters: boolean): string {
  return hasRefreshParameters ? algorithm + WITH_PARAMETERS : algorithm
}

/** True if the text is a refresh token together with its refresh parameters. */
export function hasRefreshParameters({ algorithm }: EncryptedToken): boolean {
  return algorithm.endsWith(WITH_PARAMETERS)
}

/**
 * The functions of `io/crypto` as an interface, so that the simulator can work without real keys.
 */
export interface Crypto {
  /** Random bytes that can't be predicted. */
  randomBytes(length: number): Uint8Array
  /** Encrypts for an `encryptionKey` or a `hybridKey` (HPKE, RFC 9180 base mode). */
  sealTo(publicKey: Uint8Array, plain: Uint8Array, context: string): Uint8Array
  /**
   * Does the same as {@link sealTo} for an `encryptionKey`, in two steps. The first step takes most
   * of the time. The result encrypts a single message.
   */
  sealerTo(publicKey: Uint8Array, context: string): (plain: Uint8Array) => Uint8Array
  verify(memberKey: string, message: Uint8Array, signature: Uint8Array): boolean
  /** The first 22 characters of the SHA-256 hash in base64url, which are 132 bits. */
  readonly digest: (data: string | Uint8Array) => string
  /** Keyed hash of a refresh token: HMAC-SHA-256 under the cluster id, hex, 32 characters. */
  lineage(clusterId: string, refreshToken: string): Lineage
  keyring(): Keyring
}
