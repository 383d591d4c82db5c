/**
 * Decides whether a device that has come through the storage is admitted. Only a voter gets its log
 * from there, so it is admitted only if it can get a vote.
 */

import { withTimeoutOrNull } from "../../../core/base/wait.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import { publicKeyFromMemberId } from "../../../core/refresh/state/member-id.ts"
import { STORAGE_DEVICES_MAX, VOTE_GRANT_MS } from "../../../core/refresh/votes.ts"
import { hasVotingStorage, isThirdDevice } from "../../../core/status/alone.ts"
import { isFull, isVoter, otherDevices } from "../../../core/status/devices.ts"
import type { JoinRefusal } from "../../../io/wire/pairing.ts"
import type { ClusterStatus } from "../../contracts/types.ts"
import { VOTES_MS } from "./mailbox.ts"
import type { TicketDesk } from "./ticket-desk.ts"

export interface InvitingMember {
  status(): ClusterStatus
  readNews(): Promise<unknown>
  confirmState(): Promise<unknown>
}

export interface AdmissionTerms {
  readonly clock: Clock
  readonly member: InvitingMember
  /** False if the user gives no vote to a third or further computer. */
  readonly mayAddVote: boolean
}

const LOOK_MS = 50
/** The pause between two attempts to get the member going after a failure of the storage, in ms. */
const RETRY_MS = 5_000
/** How much longer the first check and setup of a slow storage may take, in ms. */
const SETUP_MS = 60_000

/** Returns the keys of the other full devices. */
export function otherComputers(status: ClusterStatus): readonly string[] {
  return otherDevices(status)
    .filter(isFull)
    .map(({ id }) => publicKeyFromMemberId(id))
}

export class StorageAdmission {
  readonly #key: string
  readonly #desk: TicketDesk
  readonly #terms: AdmissionTerms

  /** @param key the new device's. */
  constructor(key: string, desk: TicketDesk, terms: AdmissionTerms) {
    this.#key = key
    this.#desk = desk
    this.#terms = terms
  }

  /** True for a third or further computer. Any leader gives the second one its vote unasked. */
  get needsGrant(): boolean {
    return otherComputers(this.#status).some((other) => other !== this.#key)
  }

  get isMember(): boolean {
    return otherComputers(this.#status).includes(this.#key)
  }

  /** True if {@link refusal} has nothing to wait for, and refuses nothing. */
  get isClear(): boolean {
    return this.#mayVote && hasWorkingStorage(this.#status)
  }

  /** Call this just before the admission. A device that is refused its vote dials next. */
  async refusal(): Promise<JoinRefusal | null> {
    // An idle member doesn't know that another computer has signed out.
    if (!this.#mayVote) await this.#terms.member.confirmState()
    if (!this.#mayVote) return "third-device"
    const works =
      (await this.#until(() => true, VOTES_MS)) ||
      (this.#status.storageWitness === "pending" && (await this.#until(() => true, SETUP_MS)))
    if (works && this.#mayVote) return null
    return this.#status.quorum ? "third-device" : "no-quorum"
  }

  /** Only this process knows of a grant, so the welcome has to wait for it. */
  async isGranted(): Promise<boolean> {
    const isDone = (): boolean => hasVotingStorage(this.#status) && this.#votes
    return !this.needsGrant || this.#until(isDone, VOTE_GRANT_MS)
  }

  /**
   * With the votes in the witness's object, the new device no longer needs this one. A further
   * computer that has dialled first was admitted without a vote.
   *
   * @returns false if they aren't there in time.
   */
  awaitVotes(): Promise<boolean> {
    return this.#until(() => hasVotingStorage(this.#status) && this.isMember, VOTES_MS)
  }

  get #status(): ClusterStatus {
    return this.#terms.member.status()
  }

  get #votes(): boolean {
    const { members } = this.#status
    return members.some((one) => isVoter(one) && publicKeyFromMemberId(one.id) === this.#key)
  }

  get #mayVote(): boolean {
    if (!this.needsGrant) return true
    const status = this.#status
    // Only a voter can become the leader, which changes the voters.
    if (isThirdDevice(status)) return false
    // The entry of an interrupted link passes its vote on.
    if (this.#votes && hasVotingStorage(status)) return true
    const voters = status.members.filter((one) => isFull(one) && isVoter(one))
    return this.#terms.mayAddVote && voters.length < STORAGE_DEVICES_MAX
  }

  /** Waits until the storage works and `holds` is true. @returns false if that takes too long. */
  async #until(holds: () => boolean, withinMs: number): Promise<boolean> {
    const { clock, member } = this.#terms
    const untilMs = clock.nowMs() + withinMs
    for (let retryAtMs = 0; ;) {
      const works = hasWorkingStorage(this.#status)
      if (works && holds()) return true
      if (this.#desk.isOver || clock.nowMs() >= untilMs) return false
      // After a failure, a member reads the storage again only if a caller waits for it.
      if (!works && clock.nowMs() >= retryAtMs) {
        retryAtMs = clock.nowMs() + RETRY_MS
        member.confirmState().catch(() => {})
        // Devices that are connected confirm their state without the storage.
        void member.readNews()
      }
      await withTimeoutOrNull(clock, LOOK_MS, this.#desk.closed)
    }
  }
}

/** After a lost write, the votes may be only in this member's log until it has a quorum again. */
function hasWorkingStorage({ quorum, storageWitness }: ClusterStatus): boolean {
  return storageWitness === "ok" && quorum
}
