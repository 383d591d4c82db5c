/**
 * A device that holds the refresh lock may have the only token that works. So its status must not
 * name a successor, although another device has a quorum with the storage witness.
 *
 * The generated days don't see this, because they only hand over while nothing is wrong.
 */

import type { OutlookCause } from "../../src/core/status/if-closed.ts"
import { MINUTE_MS, Scenario } from "./scenario/scenario.ts"
import type { RouteFaults } from "./world/request.ts"

export interface HeldLock {
  readonly cause: OutlookCause
  /** What keeps the lock held, and how long after the demand the status is read. */
  readonly route: Partial<RouteFaults>
  readonly afterMs: number
}

export const HELD_LOCKS: readonly HeldLock[] = [
  { cause: "refreshing", route: { slowMs: MINUTE_MS }, afterMs: 30_000 },
  { cause: "in_doubt", route: { replyLost: 1 }, afterMs: 3 * MINUTE_MS },
]

/** @throws Error if a rule is broken. */
export async function runHeldLock({ afterMs, cause, route }: HeldLock): Promise<void> {
  const home = await Scenario.withDevices({
    invited: ["full"],
    hasStorageWitness: true,
    lastResort: "ask",
  })
  const holder = home.device(0)
  home.device(1).losePower()
  await home.refresh(holder)
  const hasSuccessor = (): boolean => holder.status().ifClosed?.successors.length === 1
  await home.until("the other device could continue", hasSuccessor, MINUTE_MS)

  home.world.setRoute(route)
  home.use(holder)
  await home.runFor(afterMs)

  if (holder.status().holder !== holder.member.id) throw new Error("the lock isn't held")
  if (hasSuccessor()) throw new Error("the status calls it safe to close the lock holder")
  const told = holder.status().ifClosed?.cause
  if (told !== cause) throw new Error(`the status gives the cause ${told}, and not ${cause}`)
}
