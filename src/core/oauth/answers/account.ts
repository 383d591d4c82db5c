/**
 * Finds a name of the account that the user recognises. It is only used for messages. To compare
 * accounts, use their subject.
 */

import { unverifiedJwtClaims } from "./lifetime.ts"

const LENGTH_MAX = 100
/**
 * A subject that the user may recognise. Not a number, a hash, a UUID, or a text such as
 * `auth0|5f7...`.
 */
const READABLE = /^(?!\d+$|[\da-f-]{12,}$)[\w.@+-]{1,32}$/i

/**
 * Returns a name from the claims of an ID token (OIDC Core §5.1), or null if there is none that the
 * user would recognise.
 */
export function accountNameFromIdToken(idToken: string | undefined): string | null {
  const { email, name, preferred_username: username, sub } = unverifiedJwtClaims(idToken)
  const subject = typeof sub === "string" && READABLE.test(sub) ? sub : null
  const names = [email, username, name, subject]
  const isShown = (name: unknown): name is string =>
    typeof name === "string" && name.trim() !== "" && name.length <= LENGTH_MAX
  return names.find(isShown) ?? null
}
