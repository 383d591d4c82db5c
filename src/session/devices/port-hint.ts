/** Adds the members' ports to the error of a caller that has waited for another device in vain. */

import { type QuorateError, withErrorMessage } from "../../core/base/errors.ts"
import type { AtRestCipher } from "../../core/ports/crypto.ts"
import type { AdviceStatus } from "../../core/status/advice-types.ts"
import { advisedMeeting } from "../../core/status/meeting.ts"
import type { ProfileDirectory } from "../../io/machine/profile.ts"

export async function withPortHint(
  error: QuorateError,
  status: AdviceStatus,
  directory: ProfileDirectory,
  key: AtRestCipher,
): Promise<QuorateError> {
  const { hint, kind, message, statusCause } = error
  if (kind !== "retryable" || statusCause === undefined || hint === undefined) return error
  if (advisedMeeting(status) !== "now") return error
  // A session that opens needs none of that code. After an update it may be gone.
  const ports = await import("./ports.ts").catch(() => null)
  const firewall = ports?.firewallHint(status, ports.readPorts(directory, key)) ?? null
  if (firewall === null) return error
  return withErrorMessage(error, message, `${hint.replace(/\.?$/, ".")} ${firewall}`)
}
