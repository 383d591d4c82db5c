/**
 * Decides which client secret to use if an application and the cluster have different ones. The
 * cluster's secret is used until the server rejects the client. Then the application's secret
 * replaces it. So after the secret was changed at the provider, it is enough to update one
 * application, and an application with the old secret can't put it back.
 */

import { kindOfCode } from "../../core/oauth/servers/refusals.ts"
import type { Coordinator } from "../../core/ports/coordinator.ts"
import type { ProfileRecord } from "../profile/settings.ts"

/**
 * Offers the application's secret to the cluster once per session. If both secrets are wrong, two
 * applications would otherwise replace each other's secret forever.
 *
 * @returns a function that tells whether the secret may still resolve a rejection with this cause.
 *   If so, callers keep waiting.
 */
export function offerSecret(
  coordinator: Pick<Coordinator, "provider" | "run" | "subscribe">,
  { clientSecret, settings }: NonNullable<ProfileRecord["provider"]>,
): (cause: string) => boolean {
  if (clientSecret === null) return () => false
  let isOver = false
  let stop = (): void => {}
  const look = (cause: string | null): void => {
    if (kindOfCode(cause ?? "") !== "client") return
    stop()
    const end = (): void => void (isOver = true)
    // This fails without a quorum, or on a device that may not change settings. Then the status
    // keeps showing the problem.
    const agreed = coordinator.provider() ?? settings
    coordinator.run("configure", { settings: agreed, clientSecret }).then(end, end)
  }
  stop = coordinator.subscribe((event) => {
    if (event.type === "status") look(event.status.cause)
  })
  return (cause) => !isOver && kindOfCode(cause) === "client"
}
