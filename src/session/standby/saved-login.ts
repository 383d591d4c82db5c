/**
 * Reads a login from a member's disk. The running member can't provide it: it may be in another
 * process or of an older release, and without a quorum it doesn't apply the newest log entries.
 */

import { lastEpochOf, loginVerdict } from "../../core/refresh/logout-record.ts"
import { isFullMember } from "../../core/refresh/state/members.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { Crypto, Identity } from "../../core/ports/crypto.ts"
import type { Storage } from "../../core/ports/storage.ts"
import { loginHistory } from "../../core/standby/login-history.ts"
import { foundingMembers, type MembersFile } from "../../io/wire/members.ts"
import { readMark } from "../../member/membership/mark.ts"
import { toReleasedSecret } from "../../member/state/refresh-secret.ts"
import { readLogoutRecord } from "../../member/state/saved-logout.ts"
import { StateMachine } from "../../member/state/state-machine.ts"
import { ServerClock } from "../../member/time/server-clock.ts"
import { audiencesOf } from "./matching.ts"
import type { SavedLogin } from "./types.ts"

export interface MemberDisk {
  readonly storage: Pick<Storage, "load" | "readBlob">
  readonly self: MemberId
  readonly founders: MembersFile
  readonly identity: Identity
  readonly crypto: Crypto
  readonly clock: Clock
}

const LOGGED_OUT = { isLoggedOut: true, subject: null, isRejected: false }
const NO_ACCESS = { refreshToken: "", terms: null, scope: null, audiences: [], history: [] }

/**
 * Returns null if the member can't hold a login, or never had one. Changes nothing on the disk.
 *
 * @throws QuorateError kind `store`.
 */
export async function readSavedLogin(disk: MemberDisk): Promise<SavedLogin | null> {
  const { clock, founders, identity, self, storage } = disk
  const server = new ServerClock(clock, { readBlob: storage.readBlob, writeBlob: () => {} })
  const replay = (): StateMachine => {
    const machine = new StateMachine(
      { ...disk, server },
      founders.clusterId,
      foundingMembers(founders),
    )
    const persisted = storage.load()
    machine.restore(persisted?.snapshot.data ?? new Uint8Array())
    for (const entry of persisted?.entries ?? []) if (entry.type === "app") machine.apply(entry)
    return machine
  }
  let machine = replay()
  if (machine.state.pair !== null && machine.tokens.current === null) {
    // The token keys of a hardened cluster are wrapped to a key that is loaded on demand.
    await identity.hybridKey()
    machine = replay()
  }
  const { dead, epoch, incarnation = 0, pair, provider } = machine.state
  if (epoch === 0 || provider === null || !isFullMember(machine.state, self)) return null
  if (hasLeft(storage, epoch)) return null
  const common = {
    member: self,
    provider: { settings: provider.settings, clientSecret: machine.secrets.clientSecret() },
  }
  // The log may not show a logout yet.
  const { record } = readLogoutRecord(storage, { self, incarnation })
  const loggedOutEpoch = lastEpochOf(record.ends, machine.state)
  const loggedOut = { ...LOGGED_OUT, epoch: Math.max(epoch, loggedOutEpoch + 1) }
  if (pair === null) return { ...NO_ACCESS, ...common, ...loggedOut }
  const { accessToken = "", request, target, targets } = machine.secrets.accessBox(pair) ?? {}
  const login = {
    ...toReleasedSecret(machine.secrets.refreshSecret(pair)),
    ...common,
    epoch,
    subject: pair.subject,
    scope: pair.scope,
    audiences: audiencesOf(accessToken),
    request,
    target,
    targets,
    isRejected: dead !== null,
    history: loginHistory(machine.state),
  }
  return loginVerdict(record, machine.state) === "serve" ? login : { ...login, ...loggedOut }
}

/** True if the member was removed or lost its log. The log doesn't show these. */
function hasLeft(storage: MemberDisk["storage"], epoch: number): boolean {
  const mark = readMark(storage)
  return mark.type === "restored" ? mark.token.epoch >= epoch : mark.type !== "none"
}
