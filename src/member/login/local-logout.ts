/**
 * Keeps this device's logout record, and gets its logouts into the log. What the record means is
 * decided by core/refresh/logout-record.ts, and logout.ts tells the peers.
 */

import {
  lastEpochOf,
  loginsUpTo,
  type LoginVerdict,
  loginVerdict,
  type LogoutRecord,
  withCurrentRanges,
  withLogout,
} from "../../core/refresh/logout-record.ts"
import { findMemberById } from "../../core/refresh/state/members.ts"
import type { ClusterState, Epoch, MemberId } from "../../core/refresh/types.ts"
import { type LogoutView, submitLogout } from "./login.ts"
import type { Proposals } from "../raft/proposals.ts"
import { readLogoutRecord, type SavedLogout, writeLogoutRecord } from "../state/saved-logout.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { MemberStore } from "../store.ts"

export interface LocalLogoutOptions {
  readonly carryOver: { readonly isPending: boolean }
  /** That of the log, even if this member has none of its entries yet. */
  readonly incarnation: number
  readonly proposals: Proposals
  readonly self: MemberId
  readonly stateMachine: StateMachine
  readonly storage: MemberStore
}

export class LocalLogout implements LogoutView {
  readonly #options: LocalLogoutOptions
  #saved: SavedLogout
  #isProposing = false
  /** True if there has been another logout since the last proposal. */
  #isProposalOutdated = false

  /** @throws QuorateError kind `store`. */
  constructor(options: LocalLogoutOptions) {
    this.#options = options
    this.#saved = readLogoutRecord(options.storage, options)
  }

  get #record(): LogoutRecord {
    return this.#saved.record
  }

  get #state(): ClusterState {
    return this.#options.stateMachine.state
  }

  verdict(state: ClusterState = this.#state): LoginVerdict {
    return loginVerdict(this.#record, state)
  }

  /** False until the log has shown which logins came before the logout of this device's user. */
  get isOrdered(): boolean {
    return this.#record.withholds.upTo !== Infinity
  }

  get isPending(): boolean {
    return this.verdict() === "end" || !this.isOrdered
  }

  /** The newest epoch that was logged out, as far as the record says. 0 if there is none. */
  get endedEpoch(): Epoch {
    return lastEpochOf(this.#record.ends, this.#state)
  }

  /** That epoch if its logout also revokes the login, and otherwise null. */
  get revokedEpoch(): Epoch | null {
    const { ends, revokes } = this.#record
    // A recovered log may have an earlier login, which the user hasn't revoked.
    return revokes && this.endedEpoch === ends.upTo ? ends.upTo : null
  }

  /**
   * Withholds every login that was committed before now, including those that this member hasn't
   * heard of. {@link LocalLogout.progress} finds out which these are.
   */
  withholdEarlierLogins(): void {
    this.#isProposalOutdated = true
    this.#save({ ...this.#record, withholds: loginsUpTo(Infinity, this.#state) })
  }

  /**
   * Stops using the logins up to this epoch, also after a restart. Call this before callers hear of
   * the logout, even if it is committed: a restart begins with the last snapshot.
   */
  end(logout: { readonly epoch: Epoch; readonly revokes: boolean }): void {
    if (logout.epoch > this.endedEpoch) {
      this.#isProposalOutdated = true
      this.#options.storage.writeBlobEventually("view", new Uint8Array())
    }
    this.#save(withLogout(this.#record, this.#state, logout))
  }

  /**
   * Called after each batch of inputs. As soon as there is a quorum, proposes a logout that the
   * others don't know yet. If the login that it names is over, the entry changes nothing, but its
   * place in the log still orders the logout.
   */
  progress({ hasQuorum }: { readonly hasQuorum: boolean }): void {
    // This writes only after an import, or in a recovered log.
    this.#save(withCurrentRanges(this.#record, this.#state))
    if (!hasQuorum || this.#isProposing || !this.isPending) return
    // After a logout, a recovered log would refuse the newer login that this member brings along.
    if (this.#options.carryOver.isPending) return
    const member = findMemberById(this.#state, this.#options.self)
    // The log ignores the logout of a member that may not refresh, so its entry only serves to
    // order the logout. That member may not have known its rights when its user logged out.
    if (member === undefined || (member.capability !== "full" && this.isOrdered)) return
    this.#isProposing = true
    void this.#propose()
  }

  async #propose(): Promise<void> {
    const { proposals, self } = this.#options
    try {
      // Only an entry that was proposed after the user's last logout can order it.
      do {
        this.#isProposalOutdated = false
        const epoch = Math.min(this.#state.epoch, this.endedEpoch)
        await submitLogout(proposals, { epoch, revokes: this.#record.revokes })
      } while (this.#isProposalOutdated)
      const state = this.#state
      const hasTokens = state.pair !== null && findMemberById(state, self)?.capability !== "witness"
      if (!this.isOrdered)
        this.#save({ ...this.#record, withholds: loginsUpTo(hasTokens ? state.epoch : 0, state) })
      proposals.progress()
    } catch {
      // The next `progress` with a quorum proposes it again.
    } finally {
      this.#isProposing = false
    }
  }

  #save(record: LogoutRecord): void {
    this.#saved = writeLogoutRecord(this.#options.storage, this.#saved, record)
  }
}
