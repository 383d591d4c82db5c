/**
 * Decides about callers whose keys this member does not know. A device may have been off while all
 * members that it knew were replaced. It would reject the new members forever. So a caller shows
 * the signed lines of the audit log that say who admitted it. This member accepts the caller if it
 * trusts the author of those lines.
 */

import type { Clock } from "../../core/ports/clock.ts"
import type { Crypto } from "../../core/ports/crypto.ts"
import { levelOf } from "../../core/refresh/state/levels.ts"
import { publicKeyFromMemberId } from "../../core/refresh/state/member-id.ts"
import { wasRemoved } from "../../core/refresh/state/members.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import type { AdmissionLine, UnknownCaller, Introductions } from "../../core/ports/transport.ts"
import { ADMISSIONS_MAX, readAuditLine } from "../../io/wire/signed.ts"
import type { AddressBook } from "../raft/address-book.ts"
import type { RaftRunner } from "../raft/runner.ts"
import { keysOfMembers, withAdmittedKeys } from "../state/roster-check.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { StaleDiskGuard } from "./old-disk.ts"

export interface UnknownPeersOptions {
  readonly addressBook: AddressBook
  readonly clock: Clock
  readonly crypto: Crypto
  readonly runner: RaftRunner
  readonly self: MemberId
  readonly stateMachine: StateMachine
  readonly oldDisk: StaleDiskGuard
}

/** How long a caller is remembered (ms). A caller that was rejected calls again within a minute. */
const REMEMBER_CALL_MS = 180_000
const CALLERS_MAX = 8

export class UnknownPeers implements Introductions {
  readonly #options: UnknownPeersOptions
  /** When each caller called last, oldest first. */
  readonly #calledAtMs = new Map<MemberId, number>()
  /** Keys of callers that a known member admitted. Only a hardened log proves their rights. */
  readonly #proven = new Set<string>()

  constructor(options: UnknownPeersOptions) {
    this.#options = options
  }

  /**
   * Unknown devices that recently called in the name of this cluster. The login may be there,
   * whether or not they could prove who admitted them.
   */
  get callers(): readonly MemberId[] {
    if (!this.hearsCallers()) return []
    const fromMs = this.#options.clock.nowMs() - REMEMBER_CALL_MS
    return [...this.#calledAtMs].filter(([, atMs]) => atMs >= fromMs).map(([id]) => id)
  }

  /**
   * Returns true if calls of unknown devices matter. With a quorum they don't, because the log
   * names all members, unless this member's disk was restored to a time before some of them joined.
   */
  hearsCallers(): boolean {
    const { oldDisk, runner } = this.#options
    if (oldDisk.isWaiting) return true
    return !runner.isClosed && (!runner.status.quorum || oldDisk.mayHaveForgottenOthers)
  }

  /**
   * Returns true if the member joined after the backup from which this one was restored, and has
   * proved its admission.
   */
  isForgottenMember(id: MemberId): boolean {
    const { isWaiting, mayHaveForgottenOthers } = this.#options.oldDisk
    return this.#proven.has(publicKeyFromMemberId(id)) && (isWaiting || mayHaveForgottenOthers)
  }

  /** The audit lines that say who admitted this member, who admitted that member, and so on. */
  admissions(): readonly AdmissionLine[] {
    const { self, stateMachine } = this.#options
    const { lines, older } = stateMachine.state.auditLog
    const admissions = [...older, ...lines].flatMap(({ signature, text }) => {
      const read = text.startsWith('["admit"') ? readAuditLine(text) : null
      return read?.member == null ? [] : [{ by: read.by, of: read.member, signature, text }]
    })
    const keys = new Set([publicKeyFromMemberId(self)])
    // This loop also visits keys that are added while it runs.
    for (const key of keys)
      for (const { by, of } of admissions)
        if (publicKeyFromMemberId(of) === key) keys.add(publicKeyFromMemberId(by))
    return admissions
      .filter(({ of }) => keys.has(publicKeyFromMemberId(of)))
      .slice(-ADMISSIONS_MAX)
      .map(({ signature, text }) => ({ signature, text }))
  }

  called({ addresses, admissions, id }: UnknownCaller): void {
    const { addressBook, clock, crypto, oldDisk, runner, stateMachine } = this.#options
    const { state } = stateMachine
    if (wasRemoved(state, id)) return
    // It can't readmit this member, and must not hold up a recovery.
    if (oldDisk.isWaiting && admissions.some((line) => limitsRights(line, id))) return
    this.#calledAtMs.delete(id)
    this.#calledAtMs.set(id, clock.nowMs())
    const [oldest] = this.#calledAtMs.keys()
    if (this.#calledAtMs.size > CALLERS_MAX && oldest !== undefined) this.#calledAtMs.delete(oldest)
    const isHardened = levelOf(state) >= 2
    const keys = withAdmittedKeys(keysOfMembers(state), admissions, { crypto, isHardened, state })
    if (!keys.has(publicKeyFromMemberId(id))) return
    this.#proven.add(publicKeyFromMemberId(id))
    addressBook.memberNamed({ id, addresses })
    addressBook.updateTransport(state, runner.status.applied)
  }
}

/** True if the line admits the member as read-only or as a witness. Only a hardened log says so. */
function limitsRights({ text }: AdmissionLine, id: MemberId): boolean {
  const read = readAuditLine(text)
  return read?.member === id && (read.capability ?? "full") !== "full"
}
