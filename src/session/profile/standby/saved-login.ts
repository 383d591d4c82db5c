/**
 * Reads a login from a member's disk. The running member can't provide it: it may be in another
 * process or of an older release, and without a quorum it doesn't apply the newest log entries.
 */

import { lastEpochOf, loginVerdict } from "../../../core/refresh/logout-record.ts"
import { isFullMember, isRefusedUnderReject } from "../../../core/refresh/state/members.ts"
import type { MemberId } from "../../../core/refresh/types.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { Crypto, Identity } from "../../../core/ports/crypto.ts"
import type { Storage } from "../../../core/ports/storage.ts"
import { loginHistory } from "../../../core/standby/login-history.ts"
import { isSameClient, type KnownProvider, replayPolicyFor } from "../../../core/oauth/provider.ts"
import { foundingMembers, type MembersFile } from "../../../io/wire/members.ts"
import { readMark } from "../../../member/membership/mark.ts"
import { toReleasedSecret } from "../../../member/state/refresh-secret.ts"
import { readLogoutRecord } from "../../../member/state/saved-logout.ts"
import { StateMachine } from "../../../member/state/state-machine.ts"
import { DeviceProviders } from "../../../member/state/device-providers.ts"
import { knownLineages } from "../../../member/state/known-login.ts"
import { ServerClock } from "../../../member/time/server-clock.ts"
import { withProviderParameters } from "../setup/provider.ts"
import { audiencesOf } from "./matching.ts"
import type { SavedLogin } from "./types.ts"

export interface MemberDisk {
  readonly storage: Pick<Storage, "load" | "readBlob">
  readonly self: MemberId
  readonly founders: MembersFile
  readonly identity: Identity
  readonly crypto: Crypto
  readonly clock: Clock
  /** See `ProfileRecord.applications`. */
  readonly applications?: readonly KnownProvider[] | undefined
}

const LOGGED_OUT = { isLoggedOut: true, subject: null, isRejected: false }
const NO_ACCESS = { refreshToken: "", scope: null, audiences: [], history: [] }

/**
 * Returns null if the member can't hold a login, or never had one. Changes nothing on the disk.
 *
 * @throws QuorateError kind `store`.
 */
export async function readSavedLogin(disk: MemberDisk): Promise<SavedLogin | null> {
  const { applications = [], self, storage } = disk
  const { hasHeld, machine } = await replayWithKeys(disk)
  const { loginProvider, secrets, state } = machine
  const { dead, epoch, incarnation = 0, pair } = state
  const [agreed, ofLogin] = [state.provider?.settings, loginProvider.client(state)]
  if (epoch === 0 || agreed === undefined || ofLogin === null || !isFullMember(state, self))
    return null
  if (hasLeft(storage, epoch)) return null
  // The log may not show a logout yet.
  const { record } = readLogoutRecord(storage, { self, incarnation })
  const isServed = pair !== null && loginVerdict(record, state) === "serve"
  const client = isServed ? ofLogin : (applications.at(-1)?.settings ?? ofLogin)
  const given = loginProvider.forRequests(client, agreed)
  if (given === null) return null
  const replayPolicy = replayPolicyFor(client, agreed, loginProvider.given.find(client))
  const provider = { ...given, settings: { ...given.settings, replayPolicy } }
  const common = { member: self, provider, hasHeld }
  const loggedOut = { ...LOGGED_OUT, epoch: Math.max(epoch, lastEpochOf(record.ends, state) + 1) }
  if (pair === null || !isSameClient(client, ofLogin)) {
    const terms = withProviderParameters(undefined, provider, agreed) ?? null
    return { ...NO_ACCESS, ...common, ...loggedOut, terms }
  }
  const { accessToken = "", request, target, targets } = secrets.accessBox(pair) ?? {}
  const login = {
    ...toReleasedSecret(secrets.refreshSecret(pair)),
    ...common,
    epoch,
    subject: pair.subject,
    scope: pair.scope,
    audiences: audiencesOf(accessToken),
    request,
    target,
    targets,
    isRejected: dead !== null,
    mayBeRevoked: isRefusedUnderReject(state),
    history: loginHistory(state),
  }
  return isServed ? login : { ...login, ...loggedOut }
}

interface ReplayedLog extends Pick<SavedLogin, "hasHeld"> {
  readonly machine: StateMachine
}

async function replayWithKeys(disk: MemberDisk): Promise<ReplayedLog> {
  const first = replay(disk)
  if (first.machine.state.pair === null || first.machine.tokens.current !== null) return first
  // The token keys of a hardened cluster are wrapped to a key that is loaded on demand.
  await disk.identity.hybridKey()
  return replay(disk)
}

function replay(disk: MemberDisk): ReplayedLog {
  const { applications: saved = [], clock, crypto, founders, storage } = disk
  const server = new ServerClock(clock, { readBlob: storage.readBlob, writeBlob: () => {} })
  const providers = new DeviceProviders({ saved, save: () => {} })
  const machine = new StateMachine(
    { ...disk, providers, server },
    founders.clusterId,
    foundingMembers(founders),
  )
  const persisted = storage.load()
  machine.restore(persisted?.snapshot.data ?? new Uint8Array())
  const pairs = new Set([machine.previousPair, machine.state.pair])
  for (const entry of persisted?.entries ?? []) {
    if (entry.type === "app") machine.apply(entry)
    pairs.add(machine.state.pair)
  }
  const hasHeld: SavedLogin["hasHeld"] = ({ accessToken, refreshToken }) => {
    const lineage = crypto.lineage(founders.clusterId, refreshToken ?? "")
    return [...pairs].some((pair) => {
      const box = pair && machine.secrets.accessBox(pair)
      return (
        knownLineages(pair, box).includes(lineage) ||
        (accessToken !== "" && accessToken === box?.accessToken)
      )
    })
  }
  return { machine, hasHeld }
}

/** True if the member was removed or lost its log. The log doesn't show these. */
function hasLeft(storage: MemberDisk["storage"], epoch: number): boolean {
  const mark = readMark(storage)
  return mark.type === "restored" ? mark.token.epoch >= epoch : mark.type !== "none"
}
