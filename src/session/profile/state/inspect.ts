/**
 * Reads a profile from its disk, for example for `quorate doctor`. It can run while another process
 * is the profile's primary, and changes nothing.
 */

import { storeError, tryOrNull } from "../../../core/base/errors.ts"
import type {
  ProviderSettings,
  ClientIdentity,
  ReplayPolicy,
  RequestFormat,
} from "../../../core/oauth/types.ts"
import {
  declaredReplayPolicy,
  findProvider,
  isSameClient,
  replayPolicyFor,
} from "../../../core/oauth/provider.ts"
import type { PersistedState } from "../../../core/raft/types.ts"
import { publicKeyFromMemberId } from "../../../core/refresh/state/member-id.ts"
import type {
  Capability,
  ClusterState,
  LogEntry,
  MemberId,
  TokenPair,
} from "../../../core/refresh/types.ts"
import { isRestored } from "../../../core/status/devices.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import { sqliteView } from "../../../io/storage/sqlite.ts"
import { decodeAdmission } from "../../../io/wire/admission.ts"
import { decodeState } from "../../../io/wire/entries.ts"
import { FrameError } from "../../../io/wire/errors.ts"
import { decodeEntryWithoutSignature } from "../../../io/wire/signed.ts"
import { wasMovedWith } from "../../../member/membership/moved-mark.ts"
import { savedProfile } from "../setup/profile.ts"
import { chosenSettings, notInitialized, readRecord } from "../setup/settings.ts"
import { decryptCachedToken } from "./cached-token.ts"

export interface ProfileFacts {
  /**
   * The settings of the login, or else those of `quorate init`. Null if this device
   * doesn't know any yet.
   */
  readonly provider: ProviderSettings | null
  /** What an application on this device has set for that provider. May contain secrets. */
  readonly format?: RequestFormat | undefined
  /** The replay policy that was declared on this device. Null if none was. */
  readonly declaredPolicy?: ReplayPolicy | null | undefined
  /** The lifetimes of the newest saved token pair, in ms. Null if there was no login. */
  readonly lifetimes: {
    readonly accessMs: number
    /** Null if the server didn't say. */
    readonly refreshMs: number | null
  } | null
}

/**
 * Reads the whole store.
 *
 * @throws QuorateError `NOT_INITIALIZED`, `KEY_UNUSABLE`; kind `store` if it is damaged.
 */
export function inspectProfile(directory: ProfileDirectory, sealed: AtRestCipher): ProfileFacts {
  const record = readRecord(sqliteView(directory.stateDb), sealed)
  if (record === null) throw notInitialized(directory.path)
  const log = savedLog(directory)
  const pair = newestPair(log)
  const lifetimes = pair && { accessMs: pair.lifetimeMs, refreshMs: pair.refreshLifetimeMs }
  const agreed = agreedSettings(log) ?? record.provider?.settings ?? null
  const moved = movedClient(directory, sealed)
  if (agreed === null) return { provider: null, lifetimes }
  const own = findProvider(record.applications ?? [], moved ?? agreed)
  const declared = declaredReplayPolicy(moved ?? agreed, own, chosenSettings(record))
  const facts = { format: own?.format, declaredPolicy: declared ?? null, lifetimes }
  if (moved === undefined) return { ...facts, provider: agreed }
  const replayPolicy = replayPolicyFor(moved, agreed, own)
  return { ...facts, provider: own === undefined ? null : { ...own.settings, replayPolicy } }
}

/** Returns the client that the log names, and that of the login if it has moved. */
export function savedClients(
  directory: ProfileDirectory,
  sealed: AtRestCipher,
): readonly ClientIdentity[] {
  return [agreedSettings(savedLog(directory)), movedClient(directory, sealed)].filter(
    (client) => client !== undefined,
  )
}

/** The log ignores every entry for another client than its first. */
function agreedSettings({ entries, state }: SavedLog): ProviderSettings | undefined {
  const named = [state?.provider, ...entries.filter((entry) => entry?.type === "provider")]
  const all = named.flatMap((one) => one?.settings ?? [])
  return all.findLast((settings) => isSameClient(settings, all[0] ?? settings))
}

/** Returns the client of the saved login, if the log names another one. */
export function movedClient(
  { stateDb }: ProfileDirectory,
  sealed: AtRestCipher,
): ClientIdentity | undefined {
  return tryOrNull(() => decryptCachedToken(sqliteView(stateDb).readBlob("view"), sealed))?.client
}

/** What a member's log says, committed or not. */
interface SavedLog {
  /** Null if the log wasn't compacted yet. */
  readonly state: ClusterState | null
  /** The later entries. Null for those that a newer version wrote: members ignore them too. */
  readonly entries: readonly (LogEntry | null)[]
}

/** @throws the same errors as {@link stateOf}. */
export function savedLog({ stateDb }: Pick<ProfileDirectory, "stateDb">): SavedLog {
  const persisted = sqliteView(stateDb).load()
  const entries = persisted?.entries.filter((entry) => entry.type === "app") ?? []
  return {
    state: stateOf(persisted, stateDb),
    entries: entries.map(({ data }) => entryIfReadable(data)),
  }
}

/** @throws QuorateError `STORE_UNUSABLE` if another version wrote the state. */
export function stateOf(persisted: PersistedState | null, path: string): ClusterState | null {
  const data = persisted?.snapshot.data
  try {
    return data === undefined || data.length === 0 ? null : decodeState(data)
  } catch (error) {
    if (!(error instanceof FrameError)) throw error
    throw storeError(
      "STORE_UNUSABLE",
      `${path} contains state from another version of quorate`,
      "update this program",
    )
  }
}

export function newestPair({ state, entries }: SavedLog): TokenPair | null {
  let pair = state?.pair ?? null
  for (const entry of entries) {
    if (entry?.type === "login" || entry?.type === "result") pair = newerOf(pair, entry.pair)
    if (entry?.type === "logout" && entry.epoch === pair?.epoch) pair = null
  }
  return pair
}

/**
 * What the disk says about the cluster. A member that has just started reports this only after a
 * quorum has confirmed it.
 */
export interface SavedCluster {
  readonly members: readonly MemberId[]
  /** The epoch of the newest login. 0 if there was none, or if it has ended. */
  readonly epoch: number
}

/** @throws the same errors as {@link stateOf}. */
export function onDisk(directory: Pick<ProfileDirectory, "stateDb">): SavedCluster {
  const log = savedLog(directory)
  // An admission replaces the member that has the same key.
  const members = new Map(log.state?.members.map(({ id }) => [publicKeyFromMemberId(id), id]))
  for (const entry of log.entries) {
    if (entry?.type === "admit")
      members.set(publicKeyFromMemberId(entry.member.id), entry.member.id)
    if (entry?.type !== "remove") continue
    const key = publicKeyFromMemberId(entry.member)
    if (members.get(key) === entry.member) members.delete(key)
  }
  return { members: [...members.values()], epoch: newestPair(log)?.epoch ?? 0 }
}

/** Returns what this member may decrypt. Null if its log doesn't list it yet. */
export function savedCapability(
  directory: ProfileDirectory,
  sealed: AtRestCipher,
): Capability | null {
  const key = savedProfile(directory, sealed)?.identity.memberKey
  const isOwn = (id: MemberId): boolean => publicKeyFromMemberId(id) === key
  const { entries, state } = savedLog(directory)
  let capability = state?.members.find(({ id }) => isOwn(id))?.capability ?? null
  for (const entry of entries) {
    if (entry?.type === "admit" && isOwn(entry.member.id)) capability = entry.member.capability
    if (entry?.type === "renounce" && isOwn(entry.member)) capability = "witness"
  }
  return capability
}

/**
 * True if an original of this profile may still use its login, although it isn't among the members.
 * The status doesn't show that where the replay policy lets a copy refresh.
 */
export function mayBeCopy(
  directory: Pick<ProfileDirectory, "stateDb">,
  status: Parameters<typeof isRestored>[0],
): boolean {
  if (isRestored(status)) return true
  const { epoch } = onDisk(directory)
  return epoch > 0 && wasMovedWith(sqliteView(directory.stateDb), epoch)
}

/** True if another device has admitted this one to its cluster. */
export function wasAdmitted(directory: ProfileDirectory): boolean {
  return contactsOf(directory) !== null
}

/**
 * True if the device with this public key belongs to the profile's cluster. A profile that has just
 * joined has no log yet, but it knows the devices that it can call.
 */
export function isInClusterOf(key: string, directory: ProfileDirectory): boolean {
  const members = [...onDisk(directory).members, ...(contactsOf(directory) ?? [])]
  return members.some((id) => publicKeyFromMemberId(id) === key)
}

/** Returns the devices that the profile was told about when it joined. Null if it hasn't joined. */
function contactsOf({ stateDb }: ProfileDirectory): readonly MemberId[] | null {
  const view = sqliteView(stateDb)
  const admission = view.readBlob("profile") === null ? null : view.readBlob("admission")
  return admission && decodeAdmission(admission).contacts.map(({ id }) => id)
}

/** A late result for an older token pair changes nothing. */
function newerOf(known: TokenPair | null, next: TokenPair): TokenPair {
  if (known === null || next.epoch > known.epoch) return next
  return next.epoch === known.epoch && next.generation > known.generation ? next : known
}

function entryIfReadable(data: Uint8Array): LogEntry | null {
  try {
    return decodeEntryWithoutSignature(data)
  } catch (error) {
    if (error instanceof FrameError) return null
    throw error
  }
}
