/** Lets a member that runs as a service finish its refresh before the machine goes off. */

import { RESPONSE_TIMEOUT_MS } from "../core/refresh/timings.ts"
import { profileDirectory } from "../io/machine/profile.ts"
import { waitUntilRefreshEnds } from "../session/process/primary/refresh-end.ts"

/** A committer isn't enough here, because launchd waits only for an agent's main process. */
export function finishRefreshBeforeShutdown(profile: string): Promise<void> {
  return waitUntilRefreshEnds(profileDirectory(profile), RESPONSE_TIMEOUT_MS)
}
