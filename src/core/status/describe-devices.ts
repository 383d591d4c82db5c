/** Turns the members of a status into the list of devices that users see. */

import { isStorageWitness } from "../refresh/state/member-id.ts"
import type { MemberId } from "../refresh/types.ts"
import type { StageAction } from "./actions.ts"
import type { AdviceMember, AdviceStatus, StageStatus } from "./advice-types.ts"
import { describeRemoval } from "./describe-actions.ts"
import { mayRefresh } from "./devices.ts"
import { fill } from "./fill.ts"
import { type AllStageTexts, type OwnTexts, stageTexts } from "./texts.ts"

/** One row of a list of devices. It can be sent to another process as JSON. */
export interface DeviceDescription {
  /** The member's ID. */
  readonly id: MemberId
  /** The name that users see. The device has chosen it, so show it as text, never as markup. */
  readonly name: string
  /** True for this computer. */
  readonly self: boolean
  /**
   * `away`: there is no connection, although the device may be working through the storage witness.
   * `refused`: its connection was rejected, for example because its quorate is too old.
   * `catching-up`: it lacks the newest token. Later releases may add states.
   */
  readonly state: "connected" | "refreshing" | "catching-up" | "away" | "refused"
  /**
   * When it was last heard from, directly or through the storage witness, in ms since 1970. Null if
   * that is unknown.
   */
  readonly lastActive: number | null
  /** The line below the name, such as "This device" or "Last active 2026-05-04 13:01". */
  readonly text: string
  /** Its buttons: `remove`, if this device can remove it now. */
  readonly actions: readonly StageAction[]
}

/**
 * Lists the user's devices, in the order in which they joined. The storage witness isn't a device.
 * The list is empty on a device that has signed out or was removed. `own` is as for
 * `describeStage`.
 */
export function describeDevices(
  status: StageStatus,
  own: OwnTexts = {},
): readonly DeviceDescription[] {
  const texts = stageTexts("en", own)
  const devices = status.members.filter(({ id }) => !isStorageWitness(id))
  return status.cause === "removed" ? [] : devices.map((one) => describeDevice(one, status, texts))
}

function describeDevice(
  member: AdviceMember,
  status: AdviceStatus,
  texts: AllStageTexts,
): DeviceDescription {
  const { id, lastSeen: lastActive = null, name, self } = member
  const state = stateOf(member, status)
  const usual = texts.devices[self && state === "connected" ? "self" : state]
  const isDated = state === "away" && lastActive !== null
  const text = isDated ? fill(texts.devices.lastActive, { time: dateText(lastActive) }) : usual
  const mayRemove = !self && mayRefresh(status) && status.quorum !== false
  const actions = mayRemove
    ? [{ ...describeRemoval([id], status, texts), unprompted: true } as const]
    : []
  return { id, name, self, state, lastActive, text, actions }
}

function stateOf(member: AdviceMember, status: AdviceStatus): DeviceDescription["state"] {
  const { capability, connected, generation = null, id, self, turnedAway } = member
  const { holder, inDoubtSince = null, members, quorum } = status
  if (turnedAway !== undefined) return "refused"
  if (!connected && !self) return "away"
  // Without a quorum, the refresh may have ended long ago.
  if (id === holder && quorum === true && inDoubtSince === null) return "refreshing"
  const isBehind = generation !== null && members.some((one) => (one.generation ?? 0) > generation)
  return isBehind && !self && capability !== "witness" ? "catching-up" : "connected"
}

/** The Swedish format is that of ISO 8601. Unlike "5 min ago", it stays true until a redraw. */
function dateText(atMs: number): string {
  return new Intl.DateTimeFormat("sv", { dateStyle: "short", timeStyle: "short" }).format(atMs)
}
