/**
 * What a member knows about a disk that may be old, because it was restored, copied or moved. If
 * the disk says that this member is the only voter, it could lead at once and send a refresh token
 * that was used long ago. So the token then counts as sent, until the user or another member says
 * more. `rejoin.ts` asks the other members.
 */

import { meaningOfStatus } from "../../core/oauth/answers/http-status.ts"
import { allowsTakeover } from "../../core/oauth/policy.ts"
import type { AttemptClaims, RefreshWorker } from "../../core/ports/refresh-worker.ts"
import {
  type Epoch,
  isOlder,
  NO_LOCK,
  type TokenVersion,
  type MemberId,
} from "../../core/refresh/types.ts"
import type { Peers } from "../raft/peers.ts"
import type { RaftRunner } from "../raft/runner.ts"
import type { LogViews } from "../raft/views.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { MemberStore } from "../store.ts"
import type { ServerClock } from "../time/server-clock.ts"
import { versionOf } from "./carry-over.ts"
import { readMark, writeMark } from "./mark.ts"
import { checkMovedMark, hasMovedMark, writeMovedMark } from "./moved-mark.ts"

export interface StaleDiskGuardOptions {
  readonly isRestored: boolean | undefined
  readonly journal: AttemptClaims | undefined
  readonly peers: Peers
  readonly runner: RaftRunner
  readonly self: MemberId
  readonly server: ServerClock
  readonly stateMachine: StateMachine
  readonly storage: MemberStore
  readonly worker: RefreshWorker
  readonly views: LogViews
}

/** How long the user is told that another machine uses this disk (ms). */
const COPY_SHOWN_MS = 86_400_000

export class StaleDiskGuard {
  readonly #options: StaleDiskGuardOptions
  /**
   * The token that this member had when its disk was restored to a time when it was alone. Null if
   * that did not happen.
   */
  #token: TokenVersion | null = null
  /** When another member last saw two machines with this disk, by the server's time. */
  #copiedAtMs: number
  #isWaiting = false
  /** The epoch in the mark of `moved-mark.ts`. Null without one. */
  #movedEpoch: Epoch | null = null

  constructor(options: StaleDiskGuardOptions) {
    this.#options = options
    this.#copiedAtMs = Number(Buffer.from(options.storage.readBlob("copied") ?? []).toString())
  }

  /**
   * True if another machine uses this disk, too. A device that has joined since is probably that
   * machine, which now has a profile of its own.
   */
  get isCopied(): boolean {
    const { peers, server, stateMachine } = this.#options
    const { state } = stateMachine
    const joinedAtMs = state.members.map(({ id }) => peers.joinedAtMs(id, state))
    return this.#copiedAtMs > Math.max(server.nowMs() - COPY_SHOWN_MS, ...joinedAtMs)
  }

  noteCopy(): void {
    const { server, storage } = this.#options
    this.#copiedAtMs = server.nowMs()
    storage.writeBlobEventually("copied", Buffer.from(String(this.#copiedAtMs)))
  }

  get isMarked(): boolean {
    return this.#token !== null
  }

  /**
   * True if the profile was opened from a restored or copied disk, or if an earlier run found that
   * the log was lost and was not admitted again yet. False if the disk names no other member,
   * because then there is no other log that this one could contradict, and it carries on.
   */
  get hasLostLog(): boolean {
    const { isRestored = false, storage } = this.#options
    return (isRestored || readMark(storage).type === "log-lost") && this.knowsOthers
  }

  /**
   * True if the disk names another member. A witness or read-only member can't admit this one, but
   * it has the log too, so the user has to recover the cluster.
   */
  get knowsOthers(): boolean {
    const { self, views } = this.#options
    const { members } = views.written().state
    return members.some(({ id }) => id !== self)
  }

  /**
   * True if this member waits to be admitted again. The only full member that can do that may have
   * joined after the backup, and has to call.
   */
  get isWaiting(): boolean {
    return this.#isWaiting
  }

  /** Called when this member begins to wait for the others. */
  noteWaiting(): void {
    this.#isWaiting = true
  }

  /**
   * True if sending the disk's refresh token could get the login revoked, should the disk be old.
   */
  get hasLoginToLose(): boolean {
    const { pair, provider } = this.#options.views.written().planned()
    return pair !== null && !allowsTakeover(provider)
  }

  /**
   * True if this member's disk was restored or copied and names no other device, although there may
   * be some. Those devices have to call, because this member no longer knows them. A new login here
   * ends this: the user has decided to carry on without them.
   */
  get mayHaveForgottenOthers(): boolean {
    const { runner, stateMachine } = this.#options
    // Any member but the only voter may just have missed an admission.
    const epoch = this.#token?.epoch ?? (runner.decidesAlone ? this.#movedEpoch : null)
    // After a start the state is older than the log until there is a leader.
    return epoch !== null && stateMachine.state.epoch <= epoch
  }

  /**
   * When the newest token of a disk was issued that may be old, in ms since 1970. Only the user can
   * say whether the login was used after that. Null if this member has no such disk.
   */
  get restoredFromMs(): number | null {
    const { pair } = this.#options.stateMachine.state
    return pair !== null && this.holds(pair) ? pair.issuedAtMs : null
  }

  /**
   * True if the pair was already on the disk when it was restored, so it may have been used since.
   */
  holds({ epoch, generation }: TokenVersion): boolean {
    return epoch === this.#token?.epoch && generation <= this.#token.generation
  }

  /** True if the log on the disk ends before this pair, even with its uncommitted entries. */
  lacks(version: TokenVersion): boolean {
    const { stateMachine, views } = this.#options
    if (!isOlder(versionOf(stateMachine.state), version)) return false
    return isOlder(versionOf(views.written().state), version)
  }

  /**
   * According to the restored or copied disk, no other device has the login. The disk may have
   * forgotten how this member used the refresh token, so the token counts as sent more than once,
   * and only the user may have it sent again. The disk may also have forgotten devices that joined
   * later. The mark for that stays over restarts, until one of them has admitted this member again.
   */
  mark(): void {
    const { journal, storage, views } = this.#options
    const { epoch, pair } = views.written().state
    const { generation = 0, lineage: parent } = pair ?? {}
    // The mark comes last. If the process is killed before that, the next one finds the same signs.
    if (parent !== undefined)
      for (const attempt of [1, 2])
        journal?.claim({ epoch, generation, parent, lock: NO_LOCK, attempt })
    const newest = this.#newestInJournal({ epoch, generation })
    writeMark(storage, { type: "restored", token: newest })
    this.#token = newest
  }

  /** See `moved-mark.ts`. */
  markMoved(): void {
    writeMovedMark(this.#options, this.#options.views.written().state.epoch)
    this.readMark()
  }

  /**
   * A backup taken between a response and its commit has the newest pair only in the journal. That
   * pair is as old as the rest of the disk.
   */
  #newestInJournal({ epoch, generation }: TokenVersion): TokenVersion {
    const isGranted = this.#options.worker
      .kept((key) => key.epoch === epoch && key.generation === generation)
      .some(({ exchange }) => meaningOfStatus(exchange.response?.status ?? 0) === "success")
    return isGranted
      ? this.#newestInJournal({ epoch, generation: generation + 1 })
      : { epoch, generation }
  }

  /**
   * An earlier run found that the disk was restored. The mark ends with the next login: see
   * `mayHaveForgottenOthers`.
   */
  readMark(): void {
    const { storage, views } = this.#options
    if (hasMovedMark(storage)) {
      const { epoch } = views.written().state
      if (checkMovedMark(this.#options, epoch)) this.#movedEpoch = epoch
    }
    const mark = readMark(storage)
    if (mark.type !== "restored") return
    if (mark.token.epoch === views.written().state.epoch) this.#token = mark.token
    else writeMark(storage, { type: "none" })
  }
}
