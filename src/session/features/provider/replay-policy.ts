/** Tells any process of a profile which replay policy its member follows. */

import { tryOrNull } from "../../../core/base/errors.ts"
import { findProvider, type KnownProvider, replayPolicyFor } from "../../../core/oauth/provider.ts"
import type { ReplayPolicy } from "../../../core/oauth/types.ts"
import type { Coordinator } from "../../../core/ports/coordinator.ts"

/**
 * After a move, the policy in the log describes the old server.
 *
 * @param applications reads `ProfileRecord.applications`. The profile may have been deleted.
 */
export function effectiveReplayPolicy(
  coordinator: Pick<Coordinator, "provider" | "token">,
  applications: () => readonly KnownProvider[] = () => [],
): ReplayPolicy | undefined {
  const agreed = coordinator.provider()
  if (agreed === null) return undefined
  const client = coordinator.token()?.client ?? agreed
  return replayPolicyFor(client, agreed, findProvider(tryOrNull(applications) ?? [], client))
}
