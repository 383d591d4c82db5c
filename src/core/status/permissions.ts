/**
 * Restricts login, logout, invite, remove and harden to the devices that may refresh.
 */

import { loginError, type QuorateError, refusedError } from "../base/errors.ts"
import { type Device, devicesThatCanLogIn } from "./advice.ts"

const REFUSALS = {
  "log in": "this device only uses the other devices' login, so it can't log in by itself",
  "log out": "this device only uses the other devices' login, so it can't log out",
  invite: "this device doesn't hold the login, so it can't invite other devices",
  harden: "this device doesn't hold the login, so it can't vouch for the others",
  "set up the storage": "this device doesn't hold the login, so it can't run a storage witness",
  "remove it": "this device doesn't hold the login, so it can't remove devices",
}

/**
 * @throws QuorateError `DECLINED` (refused) if the user can't do this here. The hint names the
 *   devices on which it is possible.
 */
export function throwIfForbiddenHere(act: keyof typeof REFUSALS, members: readonly Device[]): void {
  const others = devicesThatCanLogIn(members)
  if (others.length === 0) return
  throw refusedError("DECLINED", REFUSALS[act], `${act} on ${others.join(" or ")}`)
}

/** The error for a login in a fleet's store before its server and client are set. */
export function clientNotConfiguredError(): QuorateError {
  return loginError(
    "NOT_INITIALIZED",
    "the account has no client yet",
    "call `setProvider()` first",
  )
}
