/** Lets a caller that has no token to name make its member try the storage witness again. */

import type { ClusterStatus } from "../../../core/ports/coordinator.ts"
import type { Demand } from "../../../core/refresh/types.ts"

/**
 * After a failure, an idle member leaves the storage alone, although it may have a login from
 * another device. No login has epoch 0, so this demand starts no refresh.
 *
 * @returns null if the storage needs no new attempt.
 */
export function loginDemand({ quorum, storageWitness = "ok" }: ClusterStatus): Demand | null {
  if (quorum || storageWitness === "ok" || storageWitness === "pending") return null
  return { epoch: 0, generation: 0, force: false }
}
