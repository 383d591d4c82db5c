/**
 * What a refresh needs, as it is encrypted in the log: the refresh token alone, or with the
 * parameters of its login. The form stays the same until the next login. A member that couldn't
 * read a new form might restore the previous pair, and so a used refresh token.
 */

import { asObjectOrEmpty, parseJson } from "../../core/oauth/json.ts"
import { isClientKey, isSigningKey } from "../../core/oauth/signing-key.ts"
import type { RefreshParameters } from "../../core/oauth/types.ts"
import { isClientIdentity } from "../../core/oauth/provider.ts"
import { isPairs, isRequestFormat } from "../../core/oauth/request-format.ts"
import type { EncryptedToken } from "../../core/refresh/types.ts"
import { keyUnusable } from "../../io/crypto/aead.ts"
import {
  type EncryptionContext,
  hasRefreshParameters,
  type Keyring,
} from "../../core/ports/crypto.ts"

export interface RefreshSecret {
  readonly refreshToken: string
  /** Null if the refresh token is enough. */
  readonly refreshParameters: RefreshParameters | null
}

/** A {@link RefreshSecret} as it is stored. */
export interface ReleasedSecret {
  readonly refreshToken: string
  readonly terms: RefreshParameters | null
}

export function toReleasedSecret({
  refreshParameters,
  refreshToken,
}: RefreshSecret): ReleasedSecret {
  return { refreshToken, terms: refreshParameters }
}

export function fromReleasedSecret({ refreshToken, terms }: ReleasedSecret): RefreshSecret {
  return { refreshToken, refreshParameters: terms }
}

/** The text that is encrypted. */
export function serializeRefreshSecret(secret: RefreshSecret): string {
  if (secret.refreshParameters === null) return secret.refreshToken
  return JSON.stringify(toReleasedSecret(secret))
}

export function encryptRefreshSecret(
  keyring: Keyring,
  secret: RefreshSecret,
  context: EncryptionContext,
): EncryptedToken {
  return keyring.seal(
    Buffer.from(serializeRefreshSecret(secret), "utf8"),
    context,
    secret.refreshParameters !== null,
  )
}

/**
 * @throws QuorateError `KEY_UNUSABLE` if this member may not open it, or if a later release wrote
 *   parameters that this one can't keep.
 */
export function decryptRefreshSecret(
  keyring: Keyring,
  encrypted: EncryptedToken,
  context: EncryptionContext,
): RefreshSecret {
  const text = Buffer.from(keyring.open(encrypted, context)).toString("utf8")
  if (!hasRefreshParameters(encrypted)) return { refreshToken: text, refreshParameters: null }
  const { refreshToken, terms: refreshParameters, ...rest } = asObjectOrEmpty(parseJson(text))
  const { client, clientKey, dpopKey, format, idempotencySecret, parameters, ...others } =
    asObjectOrEmpty(refreshParameters)
  const isWhole =
    typeof refreshToken === "string" &&
    isPairs(parameters) &&
    (client === undefined || isClientIdentity(client)) &&
    (format === undefined || isRequestFormat(format)) &&
    (dpopKey === undefined || isSigningKey(dpopKey)) &&
    (clientKey === undefined || isClientKey(clientKey)) &&
    ["string", "undefined"].includes(typeof idempotencySecret) &&
    Object.keys({ ...rest, ...others }).length === 0
  if (isWhole) return { refreshToken, refreshParameters: refreshParameters as RefreshParameters }
  throw keyUnusable("the login has parameters that this version does not support", "update quorate")
}
