/**
 * Encrypts a token pair for the log. The access token and the refresh token are encrypted
 * separately. Version, expiry and scope stay readable.
 */

import type { RefreshParameters } from "../../core/oauth/types.ts"
import type { MemberId, TokenPair } from "../../core/refresh/types.ts"
import { ASSUMED_LIFETIME_SECONDS } from "../../core/oauth/answers/lifetime.ts"
import type { Crypto, Keyring, EncryptionContext } from "../../core/ports/crypto.ts"
import { serializeAccessBox, type BoxContent } from "./access-box.ts"
import { decryptRefreshSecret, encryptRefreshSecret } from "./refresh-secret.ts"

export interface TokenPairContent extends BoxContent {
  readonly epoch: number
  readonly generation: number
  readonly parent: string | null
  readonly refreshToken: string
  readonly refreshParameters: RefreshParameters | null
  readonly issuedAtMs: number
  readonly resent: boolean
  readonly by: MemberId
}

/** Encrypts both tokens under the newest keys of the cluster. */
export function encryptTokenPair(
  clusterId: string,
  keyring: Keyring,
  crypto: Crypto,
  parts: TokenPairContent,
): TokenPair {
  const { tokens } = parts
  return {
    epoch: parts.epoch,
    generation: parts.generation,
    parent: parts.parent,
    lineage: crypto.lineage(clusterId, parts.refreshToken),
    accessBox: keyring.seal(
      Buffer.from(serializeAccessBox(tokens, parts.facts, parts.extras), "utf8"),
      encryptionContext(clusterId, parts, "access"),
    ),
    refreshBox: encryptRefreshSecret(
      keyring,
      parts,
      encryptionContext(clusterId, parts, "refresh"),
    ),
    issuedAtMs: parts.issuedAtMs,
    lifetimeMs: (tokens.expiresInSeconds ?? ASSUMED_LIFETIME_SECONDS) * 1_000,
    refreshLifetimeMs:
      tokens.refreshExpiresInSeconds === null ? null : tokens.refreshExpiresInSeconds * 1_000,
    scope: tokens.scope,
    subject: tokens.subject,
    resent: parts.resent,
    by: parts.by,
  }
}

/**
 * Encrypts the same tokens again for another version or parent, under the newest keys.
 *
 * @throws QuorateError `KEY_UNUSABLE`.
 */
export function reencryptPairAtPosition(
  clusterId: string,
  keyring: Keyring,
  pair: TokenPair,
  position: PairPosition,
): TokenPair {
  return { ...pair, ...position, ...reencrypted(clusterId, pair, keyring, position, keyring) }
}

export type PairPosition = Pick<TokenPair, "epoch" | "generation" | "parent">

/**
 * Decrypts the pair's tokens with `from` and encrypts them for another position, with the newest
 * keys of `to`.
 *
 * @throws QuorateError `KEY_UNUSABLE`.
 */
export function reencrypted(
  clusterId: string,
  pair: TokenPair,
  from: Keyring,
  position: PairPosition,
  to: Keyring,
): Pick<TokenPair, "accessBox" | "refreshBox"> {
  const old = (purpose: "access" | "refresh") => encryptionContext(clusterId, pair, purpose)
  const access = from.open(pair.accessBox, old("access"))
  const refresh = decryptRefreshSecret(from, pair.refreshBox, old("refresh"))
  return {
    accessBox: to.seal(access, encryptionContext(clusterId, position, "access")),
    refreshBox: encryptRefreshSecret(
      to,
      refresh,
      encryptionContext(clusterId, position, "refresh"),
    ),
  }
}

/** Returns what an encrypted token is bound to. It can't be decrypted as part of another pair. */
export function encryptionContext(
  clusterId: string,
  pair: Pick<TokenPair, "epoch" | "generation" | "parent">,
  purpose: "access" | "refresh",
): EncryptionContext {
  const { epoch, generation, parent } = pair
  return { clusterId, epoch, generation, parent, purpose }
}

/** What the encrypted client secret is bound to. */
export function clientSecretEncryptionContext(clusterId: string): EncryptionContext {
  return { clusterId, epoch: 0, generation: 0, parent: null, purpose: "client-secret" }
}
