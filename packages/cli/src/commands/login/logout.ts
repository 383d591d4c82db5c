/**
 * `quorate logout`: ends the login on all devices, and on this one even if the others are offline.
 * It also ends the login at the server, unless the login was imported and another tool may use it.
 * Running `logout` twice is no error.
 */

import { isQuorateError } from "../../../../../src/core/base/errors.ts"
import type { Context } from "../../context.ts"
import { usage } from "../../failure.ts"
import { finishEarlierMoves } from "../gateway/program.ts"
import { unendedText } from "../../terminal/status-text.ts"
import { FIND_DEVICES_MS, waitForClusterState, withSession } from "../../with-session.ts"
import { STANDBY_NOT_REVOKED } from "./standby.ts"

export interface LogoutOptions {
  readonly keepGrant?: boolean
  readonly revoke?: boolean
}

export async function logout(context: Context, options: LogoutOptions): Promise<void> {
  const { output, signal } = context
  const { keepGrant = false, revoke = false } = options
  if (keepGrant && revoke) throw usage("--keep-grant and --revoke cannot be combined")
  // If `quorate adopt` was killed while it moved a login here, finish that first. Otherwise the
  // login would arrive after the logout.
  if (context.store === undefined)
    await finishEarlierMoves(context).catch((error: unknown) => {
      // A login whose file is gone must not keep this one.
      if (!isQuorateError(error)) throw error
      output.note(`${error.message}: ${error.hint ?? "try again later"}`)
    })
  const done = await withSession(context, async (session) => {
    await waitForClusterState(session, signal, FIND_DEVICES_MS)
    const wasLoggedIn = session.status().generation > 0
    const { revoked } = await session.logout({ revoke: revoke || (keepGrant ? false : "own") })
    return { ...session.status(), revoked, wasLoggedIn }
  })
  const { epoch, members, quorum, revoked, wasLoggedIn } = done
  const away = members.filter(({ connected, self }) => !connected && !self).map(({ name }) => name)
  const text = !quorum
    ? "Logged out on this device. The others log out as soon as this device can reach them."
    : away.length === 0
      ? "Logged out on every device."
      : `Logged out. ${away.join(", ")} will log out when it is back.`
  output.answer({ logged_out: true, epoch, ...(revoked === null ? {} : { revoked }) }, text)
  if (revoked === true) output.note("the server has revoked the login")
  if (revoked === true && members.length > 1) output.note(STANDBY_NOT_REVOKED)
  if (wasLoggedIn && !keepGrant && revoked !== true)
    output.note(revoked === null ? NOT_REVOKED_AT_SERVER : (unendedText(done) ?? REVOCATION_FAILED))
}

const NOT_REVOKED_AT_SERVER =
  "the server still accepts the login, because it was imported and another tool may use it. To revoke it: quorate logout --revoke"
export const REVOCATION_FAILED =
  "the server did not confirm that the login is revoked: revoke it in your account settings at the provider"
