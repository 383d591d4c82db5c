/**
 * Detects that this member lost its log, because its disk was restored or copied, or that it missed
 * a recovery of the quorum. It then asks another member to admit it again under a new id.
 *
 * A restored disk has forgotten votes and entries that the others rely on, so this member must not
 * vote with it. When two members connect, each says how much of the log the other one ever
 * acknowledged. A member that has less has lost its log. Until it is admitted again it takes part
 * in nothing else. The other side of this is `readmit` in admit.ts.
 */

import { isQuorateError } from "../../core/base/errors.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { Storage } from "../../core/ports/storage.ts"
import type { PersistedState, RaftMessage, RaftStatus } from "../../core/raft/types.ts"
import { publicKeyFromMemberId } from "../../core/refresh/state/member-id.ts"
import { isFullMember } from "../../core/refresh/state/members.ts"
import type { MemberId, Epoch } from "../../core/refresh/types.ts"
import type { Position, WireMessage, Transport } from "../../core/ports/transport.ts"
import { decodeAdmission } from "../../io/wire/admission.ts"
import { founderRaftState, genesisText, type MembersFile } from "../../io/wire/members.ts"
import type { AddressBook } from "../raft/address-book.ts"
import type { Peers } from "../raft/peers.ts"
import type { RaftRunner } from "../raft/runner.ts"
import type { Voting } from "../raft/voters.ts"
import type { StateMachine } from "../state/state-machine.ts"
import { saveFixedProviderSettings } from "../state/snapshot-check.ts"
import { type Admissions, newestIncarnation } from "./admit.ts"
import type { CarryOver } from "./carry-over.ts"
import { writeMark } from "./mark.ts"
import type { StaleDiskGuard } from "./old-disk.ts"
import { Survey } from "./survey.ts"
import type { Trust } from "./trust.ts"

export interface RejoinOptions {
  readonly addressBook: AddressBook
  readonly clock: Clock
  readonly founders: MembersFile
  readonly incarnation: number
  readonly isMoved: boolean | undefined
  readonly isRestored: boolean | undefined
  readonly ownLoginEpoch: (() => Epoch | undefined) | undefined
  readonly peers: Peers
  readonly reopen: () => void
  readonly runner: RaftRunner
  readonly self: MemberId
  readonly stateMachine: StateMachine
  readonly storage: Storage
  readonly transport: Transport
  readonly voting: Voting
  readonly admissions: Admissions
  readonly carryOver: CarryOver
  readonly oldDisk: StaleDiskGuard
  readonly trust: Trust
  /** Called when this member stops voting until another member has admitted it again. */
  readonly logLost: () => void
  /** The store failed. The member has to stop. */
  readonly failed: (error: unknown) => void
}

type Standing = Extract<WireMessage, { type: "standing" }>
type PeerProgress = Extract<WireMessage, { type: "newest" | "position" }>

/**
 * Ask another member after this time (ms), because the first one may have no quorum. This is longer
 * than a member waits for a quorum: a second admission would invalidate the id that the first one
 * gave.
 */
export const ASK_AGAIN_MS = 35_000
/**
 * How long a member whose disk may be old looks for other members that can tell (ms). Members that
 * know each other's addresses find each other much sooner.
 */
const LOOK_MS = 30_000
/** A peer is reminded at most this often that this member lost its log (ms). */
const REMIND_MS = 200
/** How long this member ignores that it was removed (ms). See `mayBeReadmitted`. */
const ADMISSION_MS = 2 * ASK_AGAIN_MS

const REJOIN_MESSAGES = [
  "standing",
  "lost",
  "return",
  "returned",
  "survey",
  "position",
  "copied",
] as const
type RejoinMessage = Extract<WireMessage, { type: (typeof REJOIN_MESSAGES)[number] }>

/** Returns true if only this part handles the message. */
export function isRejoinMessage(message: WireMessage): message is RejoinMessage {
  return REJOIN_MESSAGES.some((own) => own === message.type)
}

export class Rejoin {
  readonly oldDisk: StaleDiskGuard
  readonly survey: Survey
  readonly #options: RejoinOptions
  /**
   * The end of the log as it was on the disk at the start. Null once another leader has added to
   * the log.
   */
  #atStart: RaftStatus | null
  /**
   * When this member found that it lost its log, or last asked to be admitted. Null if it has its
   * log.
   */
  #rejoiningSinceMs: number | null = null
  #hasStopped = false
  /** True until another member has said whether this member's disk is old, or the time is up. */
  #isLooking = false
  /** The member that was asked for the admission. Null if none was connected. */
  #askedMember: MemberId | null = null
  /** The newest recovery of the cluster for which this member has asked to be admitted. */
  #askedIncarnation = 0
  #remindAtMs = -Infinity
  #cancelAsking: () => void = () => {}

  constructor(options: RejoinOptions) {
    this.#options = options
    this.#atStart = options.runner.status
    const { addressBook, clock, ownLoginEpoch, peers, runner, self, stateMachine, transport } =
      options
    this.survey = new Survey({
      addressBook,
      clock,
      ownLoginEpoch,
      peers,
      runner,
      self,
      stateMachine,
      transport,
    })
    const oldDisk = (this.oldDisk = options.oldDisk)
    // Set this from the start. A member that decides alone would otherwise lead, and refresh, as
    // soon as a caller asks for a token.
    if (oldDisk.hasLostLog) this.#rejoiningSinceMs = options.clock.nowMs()
    else if (options.isRestored === true) oldDisk.mark()
    else if (options.isMoved !== true) oldDisk.readMark()
    else if (!oldDisk.hasLoginToLose) oldDisk.markMoved()
    else if (oldDisk.knowsOthers) {
      this.#isLooking = true
      oldDisk.noteWaiting()
      this.#rejoiningSinceMs = options.clock.nowMs()
    } else oldDisk.mark()
    // It would lead at once, and change the log that the others are to compare with theirs.
    if (this.waitsToRejoin) options.runner.close()
  }

  /** True if this member lost its log and waits until another member has admitted it again. */
  get waitsToRejoin(): boolean {
    return this.#rejoiningSinceMs !== null
  }

  /**
   * True while another member may already have admitted this one, and therefore rejects its old id.
   * That is not a removal: the response with the new id may still be on its way.
   */
  get mayBeReadmitted(): boolean {
    const { clock } = this.#options
    return this.#rejoiningSinceMs !== null && clock.nowMs() - this.#rejoiningSinceMs < ADMISSION_MS
  }

  /**
   * True if this member waits for the others, because it lost its log or may have forgotten them.
   * While it waits, it doesn't refresh by itself.
   */
  get waitsForOthers(): boolean {
    return this.waitsToRejoin || this.oldDisk.restoredFromMs !== null
  }

  /**
   * Called at the start. A disk in a new place may be a backup, although nothing else shows it. So
   * this member does nothing before it knows more.
   *
   * @returns false if there is no such doubt.
   */
  looksForOthers(): boolean {
    const { clock } = this.#options
    if (this.#isLooking)
      this.#cancelAsking = clock.timer(clock.nowMs() + LOOK_MS, () => this.#endSearch(true))
    return this.#isLooking
  }

  /** Persists what the search has shown, and begins again with that. */
  #endSearch(mayBeOld: boolean): void {
    const { clock, reopen, storage } = this.#options
    this.#cancelAsking()
    try {
      if (mayBeOld) this.oldDisk.mark()
      else writeMark(storage, { type: "none" })
      this.#isLooking = false
      clock.timer(clock.nowMs(), reopen)
    } catch (error) {
      this.#options.failed(error)
    }
  }

  get incarnation(): number {
    return newestIncarnation(this.#options)
  }

  /**
   * The first message on a connection. It tells the peer how much of the log the peer ever
   * acknowledged to this member, so that the peer can check whether its log is complete.
   */
  sendAcknowledged(id: MemberId): void {
    const { peers, transport } = this.#options
    const { incarnation } = this
    const decided = this.#newestDecidedAloneBy(id)
    transport.send(id, { type: "standing", incarnation, decided, ...peers.acknowledged(id) })
    if (this.#isLooking) transport.send(id, { type: "survey" })
    if (!this.#hasStopped) return
    transport.send(id, { type: "lost" })
    if (this.#askedMember === null) this.#askForAdmission()
  }

  /**
   * Returns the newest entry that the peer decided as the only voter. Such a voter acknowledges
   * nothing to others, but whatever it committed was on its own disk.
   */
  #newestDecidedAloneBy(id: MemberId): Standing["decided"] {
    const { commit, config, lastIndex, lastTerm } = this.#options.runner.status
    const isLone = config.voters.length === 1 && config.voters[0] === id
    return isLone && commit > 0 && commit === lastIndex ? { term: lastTerm, index: commit } : null
  }

  /**
   * Called with every message. A Raft message shows that its sender does not know yet that this
   * member lost its log.
   */
  received(from: MemberId, message: WireMessage): void {
    const { type } = message
    const { addressBook, admissions, trust, voting } = this.#options
    if (type === "raft") {
      this.#recordAcknowledged(from, message.message)
      this.#repeatLost(from)
    }
    if (type === "survey" && !this.waitsToRejoin) this.survey.answer(from, message.surveyId)
    if (type === "position") {
      this.survey.receivePosition(from, message)
      this.#checkDisk(from, message)
    }
    if (type === "position" || type === "newest") this.#checkSoleVoter(from, message)
    if (type === "standing" && this.#isBelieved(from, message))
      this.#checkAcknowledged(from, message)
    if (type === "lost") {
      addressBook.allowRejoin(from)
      voting.lostLog(from)
    }
    if (type === "return" && !this.waitsToRejoin) void admissions.readmissionRequested(from)
    if (type === "returned" && this.waitsToRejoin && trust.believes(from))
      this.#readmitted(message.admission)
    if (type === "copied" && trust.believes(from)) this.oldDisk.noteCopy()
  }

  /**
   * A voter of the same recovery relied on this member's acknowledgements, and may be the only one
   * that remembers them. If there are signs that the disk is old, every member is believed that
   * confirms them. Otherwise only full members are.
   */
  #isBelieved(from: MemberId, { incarnation }: Standing): boolean {
    const { isMoved = false, runner, trust } = this.#options
    const votes = runner.status.config.voters.includes(from)
    const { isMarked, mayHaveForgottenOthers } = this.oldDisk
    const isPlausible = votes || isMoved || isMarked || mayHaveForgottenOthers
    return trust.believes(from) || (isPlausible && incarnation === this.incarnation)
  }

  /**
   * The later of two recoveries counts, and only a member that took part in it can admit this one.
   */
  #checkAcknowledged(from: MemberId, message: Standing): void {
    if (!this.#hasLostEntries(message)) return
    // Ask once for each recovery. If two members of one recovery admitted this member, the second
    // admission would invalidate the id of the first.
    const isNews = message.incarnation > Math.max(this.incarnation, this.#askedIncarnation)
    if (isNews) this.#askedIncarnation = message.incarnation
    if (!this.#hasStopped) return this.startRejoin(from)
    if (isNews) this.#askForAdmission(from)
  }

  /**
   * Compares this disk with the log of another member. All newer entries came from this member,
   * because it is the only voter. A member that knows less was away itself, and can't tell.
   */
  #checkDisk(from: MemberId, { index, term }: Position): void {
    const { runner, trust } = this.#options
    const { lastIndex, lastTerm } = runner.status
    if (!this.#isLooking) return
    if (term > lastTerm || (term === lastTerm && index > lastIndex)) this.startRejoin(from)
    // Only a trusted member may say that the refresh token is unused.
    else if (term === lastTerm && index === lastIndex && trust.believes(from))
      this.#endSearch(false)
  }

  /** The peer may have followed another leader since, and so remember no acknowledgement. */
  #checkSoleVoter(from: MemberId, peer: PeerProgress): void {
    const { runner, stateMachine, transport } = this.#options
    // A recovery changes all IDs, so a member with a known ID has the same history.
    if (this.#hasStopped || !runner.decidesAlone || !isFullMember(stateMachine.state, from)) return
    // Nobody can have been elected, and nothing committed, without the only voter.
    const hasLaterTerm = peer.type === "position" && peer.term > runner.status.term
    if (!hasLaterTerm && !this.oldDisk.lacks(peer)) return
    // The peer may be the restored one. It has found that out by now, and then doesn't respond.
    if (peer.type === "newest") transport.send(from, { type: "survey" })
    else this.startRejoin(from)
  }

  /**
   * Called when this member has lost its log. Stops voting, tells the peers, and asks to be
   * admitted.
   *
   * @param by the member whose message showed that the log is lost. It is asked first.
   */
  startRejoin(by: MemberId | null = null): void {
    if (this.#hasStopped) return
    this.stopVoting()
    if (!this.#markLogLost()) return
    for (const id of this.#options.peers.connected())
      this.#options.transport.send(id, { type: "lost" })
    this.#askForAdmission(by)
  }

  /** Until it is admitted again, this member neither votes nor proposes. */
  stopVoting(): void {
    if (this.#hasStopped) return
    this.#hasStopped = true
    this.#isLooking = false
    this.#rejoiningSinceMs ??= this.#options.clock.nowMs()
    this.oldDisk.noteWaiting()
    this.#options.logLost()
  }

  /**
   * Writes the mark before asking any member. Without it, this member could be admitted under a new
   * id and then start again under the old one. The others would take it for a copy and reject it
   * permanently. If the mark cannot be written, the next run checks its log again.
   */
  #markLogLost(): boolean {
    // A member that doesn't know the others needs the mark of a disk that was restored.
    const { isMarked, mayHaveForgottenOthers } = this.oldDisk
    if ((isMarked || mayHaveForgottenOthers) && !this.oldDisk.knowsOthers) return true
    try {
      writeMark(this.#options.storage, { type: "log-lost" })
      return true
    } catch (error) {
      this.#options.failed(error)
      return false
    }
  }

  stop(): void {
    this.#cancelAsking()
  }

  /**
   * Returns true if this log lacks entries that this member acknowledged. Only a later leader may
   * remove such entries, and it puts newer ones in their place. This compares the log and not the
   * term, because a restored disk learns the newest term from the first peer and would look up to
   * date.
   */
  #hasLostEntries({ decided, incarnation, index, term }: Standing): boolean {
    const { runner } = this.#options
    const { lastIndex, lastTerm, term: own } = runner.status
    if (incarnation !== this.incarnation) return incarnation > this.incarnation
    if (decided !== null && !runner.holds(decided.index, decided.term)) return true
    if (own < term || (lastIndex < index && lastTerm <= term)) return true
    // A member that decides alone begins a new term at once, and its own entry looks like that of a
    // later leader. In this run it has acknowledged only entries that its log has. If it
    // acknowledged entries of an earlier term, or after the end of its log, that was in an earlier
    // run, and the log has lost them.
    const begun = this.#atStart
    if (begun === null || begun.lastIndex >= index || begun.lastTerm > term) return false
    return term <= begun.term || lastIndex < index
  }

  /**
   * The sender still relies on this member. It may have missed that the log was lost, or have
   * restarted since.
   */
  #repeatLost(from: MemberId): void {
    const { clock, transport } = this.#options
    if (!this.#hasStopped || clock.nowMs() < this.#remindAtMs) return
    this.#remindAtMs = clock.nowMs() + REMIND_MS
    transport.send(from, { type: "lost" })
  }

  #recordAcknowledged(from: MemberId, message: RaftMessage): void {
    const { peers, runner } = this.#options
    const isOfLeader = message.type === "append" || message.type === "snapshot"
    if (isOfLeader && message.term >= runner.status.term) this.#atStart = null
    if (message.type === "append-response" && message.ok) {
      peers.acknowledge(from, { term: message.term, index: message.index })
    } else if (message.type === "vote-response" && message.granted && !message.pre) {
      peers.acknowledge(from, { term: message.term, index: 0 })
    } else if (message.type === "append") {
      // A leader acknowledges nothing, but the entries that it calls committed are on its own disk.
      peers.acknowledge(from, { term: message.term, index: message.commit })
    }
  }

  #askForAdmission(first: MemberId | null = null): void {
    const { clock, peers, transport, trust } = this.#options
    const connected = peers.connected().filter((id) => trust.believes(id))
    const next = (connected.indexOf(this.#askedMember ?? "") + 1) % Math.max(connected.length, 1)
    this.#askedMember = first ?? connected[next] ?? null
    this.#cancelAsking()
    // `sendAcknowledged` asks the next member that connects.
    if (this.#askedMember === null) return
    transport.send(this.#askedMember, { type: "return" })
    this.#rejoiningSinceMs = clock.nowMs()
    this.#cancelAsking = clock.timer(clock.nowMs() + ASK_AGAIN_MS, () => this.#askForAdmission())
  }

  #readmitted(bytes: Uint8Array): void {
    const { carryOver, founders: ownFounders, stateMachine, self, storage } = this.#options
    try {
      const { founders, incarnation, member } = decodeAdmission(bytes)
      if (publicKeyFromMemberId(member) !== publicKeyFromMemberId(self) || member === self) return
      // The founders are part of the profile. With other founders the profile would never open
      // again.
      if (genesisText(founders) !== genesisText(ownFounders)) return
      saveFixedProviderSettings(storage, stateMachine.state)
      if (incarnation > this.incarnation) carryOver.keepForNewCluster()
      this.replaceLog(founderRaftState(founders), bytes)
    } catch (error) {
      // If the admission cannot be read, this member asks again. A store that has failed may have
      // stored it all the same, and another admission would then invalidate the id that it gave.
      if (isQuorateError(error) && error.kind === "store") this.#options.failed(error)
    }
  }

  /**
   * Writes the new log, then has the profile reopened. Nothing is sent in between.
   *
   * @throws QuorateError kind `store`.
   */
  replaceLog(persisted: PersistedState, admission: Uint8Array): void {
    const { clock, reopen, storage } = this.#options
    storage.replace(persisted, admission)
    writeMark(storage, { type: "none" })
    this.#cancelAsking()
    // Reopen in the next iteration of the event loop, so that the caller gets its response first.
    clock.timer(clock.nowMs(), reopen)
  }
}
