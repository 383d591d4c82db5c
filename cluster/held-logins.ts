/**
 * Reads which tokens this process holds. A session's status can't tell: it merges the shared login
 * with the standby login, and numbers the tokens of both in one sequence.
 */

import { createHash } from "node:crypto"

import type { ClusterStatus, CurrentToken } from "../src/core/ports/coordinator.ts"
import { StatusReport } from "../src/member/status.ts"
import type { HeldLogin, HeldLogins } from "./harness/protocol.ts"

/**
 * Call this before a session is opened.
 *
 * @returns a function that returns the logins, given the session's last status. That status stands
 *   for the shared login while a committer hosts the member.
 */
export function watchHeldLogins(): (status: ClusterStatus) => HeldLogins {
  let logins: HeldLogins = { shared: null, standby: null }
  const original = Reflect.get(StatusReport.prototype, "status") as StatusReport["status"]
  StatusReport.prototype.status = function (this: StatusReport, since, token) {
    const status = original.call(this, since, token)
    // A standby login is a cluster of one member.
    const kind = status.members.length > 1 ? "shared" : "standby"
    logins = { ...logins, [kind]: heldLogin(status, token) }
    return status
  }
  return (status) => ({ ...logins, shared: logins.shared ?? heldLogin(status, null) })
}

function heldLogin(status: ClusterStatus, token: CurrentToken | null): HeldLogin {
  const { cause, epoch, expiresAt, generation, inDoubtSince, stage } = status
  return {
    epoch,
    generation,
    expiresAtMs: expiresAt,
    hash: token && createHash("sha256").update(token.accessToken).digest("hex"),
    isRefreshedHere: token?.refreshedHere === true,
    isInDoubt: inDoubtSince !== null,
    stage,
    cause,
  }
}
