/**
 * Decides which client secret to use if an application and the cluster have different ones. The
 * cluster's secret is used until the server rejects the client. Then the application's secret
 * replaces it. So after the secret was changed at the provider, it is enough to update one
 * application, and an application with the old secret can't put it back.
 */

import { kindOfCode } from "../../core/oauth/servers/refusals.ts"
import { isSameClient, type KnownProvider } from "../../core/oauth/provider.ts"
import type { ProviderSettings } from "../../core/oauth/types.ts"
import type { Coordinator } from "../../core/ports/coordinator.ts"

/**
 * Offers the application's secret to the cluster once per session. If both secrets are wrong, two
 * applications would otherwise replace each other's secret forever.
 *
 * @param first the settings before the application's update. A joined profile may have none.
 * @returns a function that tells whether the secret may still resolve a rejection with this cause.
 *   If so, callers keep waiting.
 */
export function offerSecret(
  coordinator: Pick<Coordinator, "provider" | "run" | "status" | "subscribe" | "token">,
  { clientSecret, settings }: KnownProvider,
  first: ProviderSettings | null = settings,
): (cause: string) => boolean {
  const { clientAuthentication: method } = settings
  const isNewMethod = method !== first?.clientAuthentication
  // Only an application that once had a secret can know that the client needs none any more.
  if (clientSecret === null && (first === null || !isNewMethod)) return () => false
  // The secret in the log goes to the server that the log names.
  const mayHelp = (cause: string | null): boolean =>
    kindOfCode(cause ?? "") === "client" &&
    coordinator.token()?.client === undefined &&
    isSameClient(coordinator.provider() ?? settings, settings)
  let isOver = false
  let isOffered = false
  let stop = (): void => {}
  const look = (): void => {
    if (isOffered || !mayHelp(coordinator.status().cause)) return
    isOffered = true
    stop()
    const end = (): void => void (isOver = true)
    // This fails without a quorum, or on a device that may not change settings. Then the status
    // keeps showing the problem.
    const agreed = coordinator.provider() ?? settings
    const keepsMethod = !isNewMethod && agreed.clientAuthentication !== "none"
    const offered = keepsMethod ? agreed : { ...agreed, clientAuthentication: method }
    coordinator.run("configure", { settings: offered, clientSecret }).then(end, end)
  }
  stop = coordinator.subscribe((event) => {
    // The member may be applying several entries, of which a later one corrects the settings.
    if (event.type === "status" && mayHelp(event.status.cause)) queueMicrotask(look)
  })
  return (cause) => !isOver && mayHelp(cause)
}
