/**
 * After the server has rejected a client or a request, no member tries again for a while. But an
 * updated application may have what the rejected request lacked: another format, or the new secret
 * of a moved login. Neither is in the log, so it makes one attempt of its own for each token pair.
 */

import { isSameClient, type KnownProvider } from "../../../core/oauth/provider.ts"
import type { Coordinator, CurrentToken } from "../../../core/ports/coordinator.ts"
import { isSameVersion, type TokenVersion } from "../../../core/refresh/types.ts"
import { reasonOf } from "../../../core/status/advice.ts"
import { permanentFailureOf } from "../../../core/status/fail-fast.ts"

/** A gateway rejects a wrong key in these ways, but they have many other causes too. */
const UNCLEAR: readonly string[] = ["unclear_refusal", "refused_here", "no_metadata"]

/**
 * @param isUpdate true if an earlier version had other credentials on this device.
 * @returns a function that tells whether that attempt may still resolve this cause.
 */
export function attemptWithOwnSettings(
  coordinator: Coordinator,
  { clientSecret, format, settings }: KnownProvider,
  isUpdate: boolean,
): (cause: string) => boolean {
  if (clientSecret === null && format === undefined) return () => false
  let tried: TokenVersion = { epoch: 0, generation: 0 }
  let demanded = tried
  const untried = (cause: string | null): CurrentToken | null => {
    const token = coordinator.token()
    if (token === null || cause === null) return null
    const isSuspect = isUpdate && UNCLEAR.includes(reasonOf("connecting", cause))
    if (!isSuspect && permanentFailureOf(cause) !== "refused") return null
    const isOwn = isSameClient(token.client ?? coordinator.provider() ?? settings, settings)
    const mayDiffer = format !== undefined || token.client !== undefined
    return isOwn && mayDiffer && !isSameVersion(tried, token) ? token : null
  }
  const look = (cause: string | null): void => {
    const token = untried(cause)
    if (token === null || isSameVersion(demanded, token)) return
    demanded = { epoch: token.epoch, generation: token.generation }
    // The member may be in the middle of announcing an event.
    queueMicrotask(() => {
      coordinator.hurry()
      coordinator.demand({ ...demanded, force: true, keepsToken: true })
    })
  }
  coordinator.subscribe((event) => {
    if (event.type === "attempt" && event.durationMs !== null) tried = event
    else if (event.type === "status") look(event.status.cause)
  })
  look(coordinator.status().cause)
  return (cause) => untried(cause) !== null
}
