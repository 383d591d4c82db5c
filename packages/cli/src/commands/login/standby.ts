/** What the CLI tells and asks the user around a standby login. */

import { isQuorateError, refusedError } from "../../../../../src/core/base/errors.ts"
import { stageTexts } from "../../../../../src/core/refresh/status/texts.ts"
import type { Context } from "../../context.ts"
import { canAsk, confirmed } from "../../terminal/confirm.ts"

const EXPLANATION = [
  "A standby login is a second login that only this device uses, while it can't reach the others.",
  stageTexts().standbyWarning,
  "For such a provider, add an always-on device instead: quorate invite --witness",
  "Choose the same account as on your other devices.",
].join("\n")

/**
 * Warns before a standby login is created. At a terminal the user has to agree.
 *
 * @throws QuorateError `DECLINED`.
 */
export async function agreeToStandby({ output, signal }: Context): Promise<void> {
  if (!canAsk(output)) return output.note(EXPLANATION)
  if (!(await confirmed(`${EXPLANATION}\nCreate a standby login?`, signal)))
    throw refusedError("DECLINED", "nothing was changed")
}

/** Offers a standby login at a terminal, if a login for all devices failed for lack of a quorum. */
export async function wantsStandbyInstead(
  { output, signal }: Context,
  error: unknown,
): Promise<boolean> {
  if (!isQuorateError(error) || error.code !== "NO_QUORUM" || !canAsk(output)) return false
  // The library names the standby login only if this device could have one.
  if (error.hint?.includes("standby: true") !== true) return false
  const problem = "The cluster has no quorum, so you can't log in for all devices."
  return confirmed(`${problem}\n${EXPLANATION}\nLog in on this device only?`, signal)
}

/** No device knows whether another one has a standby login, so none can revoke it. */
export const STANDBY_NOT_REVOKED =
  "a standby login on another device stays valid at the server: revoke it in your account settings at the provider"
