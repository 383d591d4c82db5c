/** Releases up to 0.10.0 may send one more request with a client secret that the log has replaced. */

import type { MemberStatus } from "../../core/ports/coordinator.ts"
import { packageVersion } from "../../io/package/version.ts"

export function maySendReplacedSecret(members: readonly MemberStatus[]): boolean {
  return members.some(
    ({ release }) => release !== packageVersion() && /^0\.(?:\d|10)\./.test(release ?? ""),
  )
}
