/**
 * A login gets an `idempotencySecret` only if every member can read it. A member that can't would
 * be unable to refresh the login.
 *
 * Last release that needs this: 0.2.0.
 */

import type { MemberStatus } from "../../core/ports/coordinator.ts"

/** The first release that reads `idempotencySecret`. */
const SECRETS_SINCE = "0.3.0"

/**
 * Returns false if a program on that device couldn't refresh a login with an `idempotencySecret`,
 * or if the device hasn't told its release yet.
 */
export function supportsIdempotencySecret({
  olderProgram,
  release = "",
  self,
}: MemberStatus): boolean {
  const isLater = release.localeCompare(SECRETS_SINCE, "en", { numeric: true }) >= 0
  return olderProgram !== true && (self || (/^\d/.test(release) && isLater))
}
