/** Lets a caller that has no token to name make its member try the storage witness again. */

import type { Coordinator } from "../../core/ports/coordinator.ts"

/**
 * After a failure, an idle member leaves the storage alone, although it may have a login from
 * another device. No login has epoch 0, so this demand starts no refresh.
 */
export function demandLogin(coordinator: Pick<Coordinator, "demand" | "status">): void {
  const { quorum, storageWitness = "ok" } = coordinator.status()
  if (quorum || storageWitness === "ok" || storageWitness === "pending") return
  coordinator.demand({ epoch: 0, generation: 0, force: false })
}
