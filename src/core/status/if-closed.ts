/**
 * Finds out which device takes over the refreshes if this one closes, and which devices must not
 * disappear without warning.
 *
 * It simulates the change of voters that a member asks for before it sleeps or exits, with the
 * rules of `planner/voters.ts`. So the user is told exactly what will happen.
 */

import { isQuorum, isWeighted } from "../raft/quorum.ts"
import type { Config } from "../raft/types.ts"
import {
  type MemberPresence,
  othersOnSameMachine,
  nextConfig,
  type VotersView,
} from "../refresh/planner/voters.ts"
import { isStorageWitness } from "../refresh/state/member-id.ts"
import { isFullMember } from "../refresh/state/members.ts"
import { allowsTakeover } from "../oauth/policy.ts"
import type { ClusterState, MemberId } from "../refresh/types.ts"

/** Why no device would carry on with the refreshes. */
export type OutlookCause =
  | "alone" // there is no other device
  | "away" // no other device is connected
  | "refreshing" // this device is refreshing now; when it has finished, the others can carry on
  | "in_doubt" // the newest token may only be on this device, or on one that doesn't respond
  | "command" // the other devices only run commands, or programs that started less than ten seconds ago
  | "behind" // the others don't have the whole log yet; they can carry on in a moment
  | "reader" // none of the others may refresh
  | "no_quorum" // too few of the others are connected to decide anything
  | "no_signal" // this device has the deciding vote, and its system may sleep or disconnect before it has handed that over

export interface Outlook {
  /** The members that can continue if this one closes now. Empty if there are none. */
  readonly successors: readonly MemberId[]
  /** Null if there are successors. */
  readonly cause: OutlookCause | null
}

export interface OutlookView extends VotersView {
  readonly state: ClusterState
  /** True if this device hands its vote over before it closes. */
  readonly handsOver: boolean
  /** The members that have never met this one. They may reject what it writes to the storage. */
  readonly strangers?: readonly MemberId[]
}

/** The most changes that a hand-over can take. Each change adds or removes one voter. */
const STEPS_MAX = 8

/** Returns null if there is no login to refresh. */
export function predictOutlookIfClosed(view: OutlookView): Outlook | null {
  const { members, self, state } = view
  if (state.pair === null || state.dead !== null) return null
  const others = members.filter(({ id }) => id !== self)
  const beside = othersOnSameMachine(self, members)
  const there = others.filter((one) => isThere(one) && !beside.includes(one.id))
  const candidates = there.filter(({ id }) => isFullMember(state, id))
  const none = (cause: OutlookCause): Outlook => ({ successors: [], cause })
  const obstacle = lockObstacle(view, there)
  // With weighted votes, the object proves its writer to every device.
  const strangers = isWeighted(view.config) ? [] : view.strangers
  const partners = storagePartners(view).filter((id) => strangers?.includes(id) !== true)
  if (partners.length > 0)
    return obstacle === null ? { successors: partners, cause: null } : none(obstacle)
  if (others.every(({ id }) => isStorageWitness(id))) return none("alone")
  if (there.every(({ id }) => isStorageWitness(id))) return none("away")
  if (candidates.length === 0) return none("reader")
  if (obstacle !== null) return none(obstacle)
  const staying = candidates.filter(({ stays }) => stays)
  if (staying.length === 0) return none("command")
  if (!areQuorum(view.config, there)) {
    if (!view.handsOver) return none("no_signal")
    if (!areQuorum(configAfter(view), there))
      return none(there.every(({ caughtUp }) => caughtUp) ? "no_quorum" : "behind")
  }
  const successors = staying.filter(({ caughtUp }) => caughtUp).map(({ id }) => id)
  return successors.length === 0 ? none("behind") : { successors, cause: null }
}

/**
 * The devices without which the remaining ones have no majority. If one of them vanishes, refreshes
 * wait until it is back.
 */
export function quorumCriticalMembers(view: VotersView): readonly MemberId[] {
  const { config, members } = view
  if (storagePartners(view).length > 0) return []
  const there = members.filter(isThere)
  if (members.length < 2 || !areQuorum(config, there)) return []
  return config.voters.filter(
    (gone) =>
      there.some(({ id }) => id === gone) &&
      !areQuorum(
        config,
        there.filter(({ id }) => id !== gone),
      ),
  )
}

/**
 * The other voters that have a quorum with a working storage witness. They needn't be connected,
 * because they load it when they start.
 */
function storagePartners({ config, members, self }: VotersView): readonly MemberId[] {
  const { voters } = config
  const storage = members.find((one) => isStorageWitness(one.id) && isThere(one))
  if (storage === undefined || !voters.includes(storage.id) || voters.length < 3) return []
  const partners = members.filter((one) => one.isFull === true && areQuorum(config, [one, storage]))
  return partners.map(({ id }) => id).filter((id) => id !== self)
}

function isThere({ leaving, upMs }: MemberPresence): boolean {
  return upMs !== null && leaving === null
}

/** Returns true if these members are a quorum. */
function areQuorum({ voters }: Config, members: readonly MemberPresence[]): boolean {
  return isQuorum(voters, (id) => members.some((one) => one.id === id))
}

/** The voters after this device has handed over. */
function configAfter(view: OutlookView): Config {
  const beside = othersOnSameMachine(view.self, view.members)
  const members = view.members.map((one): MemberPresence =>
    one.id === view.self || beside.includes(one.id) ? { ...one, leaving: "for-now" } : one,
  )
  let { config } = view
  for (let step = 0; step < STEPS_MAX; step += 1) {
    const next = nextConfig({ ...view, config, members })
    if (next === null) break
    config = next
  }
  return config
}

/** The holder of the refresh lock may have the only token that still works. */
function lockObstacle(
  { self, state }: OutlookView,
  there: readonly MemberPresence[],
): OutlookCause | null {
  const { provider, refused, lock } = state
  if (refused !== null) return "in_doubt"
  if (lock === null) return null
  if (lock.holder === self && lock.doubt === null) return "refreshing"
  if (allowsTakeover(provider)) return null
  return lock.doubt === null && there.some(({ id }) => id === lock.holder) ? null : "in_doubt"
}
