/**
 * For libraries that take a token as text and send it by themselves. They can't use a token that is
 * bound to a key, because every API would reject it without a proof.
 */

import { isDpopBound, type TokenToSend } from "#http/authorization"
import { usageError } from "#base/errors"

/**
 * Returns the token unchanged.
 *
 * @throws QuorateError `USAGE` if the token is sender-constrained (DPoP).
 */
export function plainToken<T extends TokenToSend>(token: T): T {
  if (!isDpopBound(token)) return token
  const message =
    "this login's tokens are bound to a key (DPoP), and this library cannot create DPoP proofs"
  throw usageError("USAGE", message, "use `session.fetch`, or log in without `dpop`")
}
