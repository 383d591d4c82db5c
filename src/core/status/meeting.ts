/** Whether the advice is to connect this device to an absent one, which a firewall may prevent. */

import type { AdviceStatus, Precaution, Step } from "./advice-types.ts"
import { advise, afterWaiting } from "./advice.ts"
import { hasVotingStorage, takesTurns } from "./alone.ts"
import { absentDevices, isStranger, otherDevices } from "./devices.ts"
import type { StorageProblem } from "./storage-texts.ts"

const STEPS: ReadonlySet<Step["type"]> = new Set(["open", "open-holder", "meet"])
/** The problems whose fix is to connect the devices. */
const REPAIRS: ReadonlySet<string> = new Set<StorageProblem>([
  "missing",
  "rolled_back",
  "unreadable",
  "outdated",
  "device_behind",
])

/** True if the next token depends on it, or if it is a precaution. */
export function advisesMeeting(status: AdviceStatus): boolean {
  if (absentDevices(status).length === 0 || isLinkedApart(status)) return false
  // A device that has just joined reports `starting` until it has heard from its cluster.
  const cause = status.cause === "starting" ? null : status.cause
  const { precautions, steps } = advise(
    status.quorum === false ? afterWaiting({ ...status, cause }) : status,
  )
  // Through a storage that works, it is enough to open the other device.
  const needsConnection = !takesTurns(status) && steps.some(({ type }) => STEPS.has(type))
  return needsConnection || precautions.some(needsMeeting)
}

/** Two devices that have never met, and whose storage responds, are repaired through it. */
function isLinkedApart(status: AdviceStatus): boolean {
  const { storageWitness = "" } = status
  const [other, ...more] = otherDevices(status)
  const responds = storageWitness === "ok" || REPAIRS.has(storageWitness)
  const isPair = other !== undefined && more.length === 0 && hasVotingStorage(status)
  return responds && isPair && isStranger(other)
}

function needsMeeting(precaution: Precaution): boolean {
  if (precaution.type === "fix-storage") return REPAIRS.has(precaution.problem)
  const { type } = precaution
  return (type === "meet" || type === "finish-setup") && precaution.devices.length > 0
}
