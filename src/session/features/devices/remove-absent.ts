/**
 * Removes the absent devices that the user doesn't keep at a recovery. Any other one gets the login
 * when it comes back.
 */

import { retryableError } from "../../../core/base/errors.ts"
import type { ClusterStatus, Coordinator } from "../../../core/ports/coordinator.ts"
import { publicKeyFromMemberId } from "../../../core/refresh/state/member-id.ts"
import type { RecoverOptions, RecoverPreview } from "../../contracts/types.ts"
import { waitUntil } from "../status/wait-for-status.ts"

/** How long the member may take to restart under its new ID, in ms. */
const RESTART_MS = 30_000

/** @param before the status before the recovery. */
export async function removeAbsent(
  coordinator: Coordinator,
  { survivors }: RecoverPreview,
  before: ClusterStatus,
  { keep, newLogin = false }: RecoverOptions,
  signal: AbortSignal,
): Promise<void> {
  // A backup still lists the devices that were removed after it was made.
  const isRestored = before.cause === "restored" || before.restoredFrom !== undefined
  if (keep === undefined && !(newLogin && isRestored)) return
  const hasRestarted = ({ leader }: ClusterStatus): boolean =>
    leader !== null && !before.members.some(({ id }) => id === leader)
  if (!(await waitUntil(coordinator, signal, RESTART_MS, hasRestarted))) {
    const message = "the login was recovered, but the absent devices are not removed yet"
    throw retryableError("TIMEOUT", message, "remove them before you log in again")
  }
  const present = [...survivors, ...before.members.filter(({ connected }) => connected)]
  const kept = new Set([...(keep ?? []), ...present.map(({ id }) => id)].map(publicKeyFromMemberId))
  // A recovery from the log of the storage witness may have other members than `before`.
  const unwanted = coordinator
    .status()
    .members.filter(
      ({ capability, id }) => capability !== "witness" && !kept.has(publicKeyFromMemberId(id)),
    )
  for (const { id } of unwanted) await coordinator.run("remove", { member: id, holderIsGone: true })
}
