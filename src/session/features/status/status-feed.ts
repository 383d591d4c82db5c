/**
 * The status as an application sees it: one object until something differs, and one event for each
 * change. Coordinators announce only new stages. For the other fields they say that something may
 * have changed, and this file compares. Without subscribers it reads nothing and sets no timer.
 */

import { Announcer } from "../../../core/base/announcer.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type {
  ClusterStatus,
  Coordinator,
  CoordinatorEvent,
} from "../../../core/ports/coordinator.ts"
import { isStatusNews } from "../../../core/status/compare.ts"
import { SILENT_MS } from "../../../core/status/wait.ts"
import { UserStatus } from "./user-status.ts"

/**
 * A change without an event of its own is looked for after this time, in ms. Each message of a
 * refresh may be such a change, and a look after each one would delay the token.
 */
const LOOK_AFTER_MS = 50

interface StatusSource {
  readonly clock: Clock
  readonly coordinator: Pick<Coordinator, "status" | "watchStatus">
  /** True for a command, which reports the status once and must name the cause then. */
  readonly explainsAtOnce?: boolean | undefined
}

export class StatusFeed extends Announcer<ClusterStatus> {
  readonly #source: StatusSource
  /** Callers get a copy, because one that sorts `members` in place would make it look changed. */
  #snapshot: { readonly read: ClusterStatus; readonly given: ClusterStatus } | null = null
  #announced: ClusterStatus | null = null
  /** False until subscribers have had an event. They may wait for the first stage. */
  #hasAnnounced = false
  #nextLook: { readonly atMs: number; readonly cancel: () => void } | null = null
  #unwatch: (() => void) | undefined
  readonly #forUser: UserStatus
  #isClosed = false

  constructor(source: StatusSource) {
    super()
    this.#source = source
    this.#forUser = new UserStatus(source.clock, source.explainsAtOnce)
  }

  current(): ClusterStatus {
    const status = this.#read()
    // Time alone may have changed it. No listener is called here, because a window may be drawing.
    if (this.isHeard && isStatusNews(this.#announced, status)) this.#lookIn(0)
    return this.#snapshotOf(status)
  }

  override subscribe(listener: (status: ClusterStatus) => void): () => void {
    const { coordinator } = this.#source
    if (!this.isHeard && !this.#isClosed) {
      this.#announced = this.#read()
      this.#hasAnnounced = false
      this.#unwatch = coordinator.watchStatus(() => this.#lookIn(LOOK_AFTER_MS))
    }
    const unsubscribe = super.subscribe(listener)
    if (this.#announced !== null) this.#lookLater(this.#announced)
    return () => {
      unsubscribe()
      if (!this.isHeard) this.#stop()
    }
  }

  /** Call this with each event of the coordinator. */
  notify(event: CoordinatorEvent): void {
    if (event.type !== "status") return this.#lookIn(LOOK_AFTER_MS)
    // A member without a login reports this while it applies entries. No event marks the end.
    const { cause, quorum } = event.status
    const isPassing = cause === "starting" && (quorum || this.#announced?.stage === "relogin")
    if (isPassing && this.#hasAnnounced) return this.#lookIn(LOOK_AFTER_MS)
    const status = this.#read(event.status)
    if (!this.isHeard) return
    if (!this.#hasAnnounced || isStatusNews(this.#announced, status)) this.#announce(status)
    else this.#lookLater(status)
  }

  /** Counts the time until `call` settles as a wait for a token. */
  async during<T>(call: Promise<T>): Promise<T> {
    const end = this.#forUser.addCall()
    this.#lookIn(SILENT_MS + 1)
    try {
      return await call
    } finally {
      end()
      // The call may have kept a banner up, which has to be gone when the caller continues.
      if (this.#isWatched && this.#announced?.stage === "connecting") this.#look()
      else this.#lookIn(LOOK_AFTER_MS)
    }
  }

  /** The profile has another cluster. Its first status is announced whatever it says. */
  startOver(): void {
    this.#forUser.startOver()
    this.#hasAnnounced = false
  }

  close(): void {
    this.#isClosed = true
    this.#stop()
  }

  #read(status: ClusterStatus = this.#source.coordinator.status()): ClusterStatus {
    return this.#forUser.of(status)
  }

  get #isWatched(): boolean {
    return this.isHeard && !this.#isClosed
  }

  #stop(): void {
    this.#unwatch?.()
    this.#nextLook?.cancel()
    this.#nextLook = null
  }

  /** One look covers everything that happens until then. */
  #lookIn(ms: number): void {
    const { clock } = this.#source
    const atMs = clock.nowMs() + ms
    if (!this.#isWatched || atMs >= (this.#nextLook?.atMs ?? Infinity)) return
    this.#nextLook?.cancel()
    this.#nextLook = { atMs, cancel: clock.timer(atMs, () => this.#look()) }
  }

  #look(): void {
    this.#nextLook?.cancel()
    this.#nextLook = null
    const status = this.#forUser.ofUnannounced(this.#source.coordinator.status())
    // A caller may have read a status that has passed before it was announced.
    const isShown = !isStatusNews(this.#snapshot?.read ?? status, status)
    if (!isShown || isStatusNews(this.#announced, status)) this.#announce(status)
    else this.#lookLater(status)
  }

  #announce(status: ClusterStatus): void {
    this.#announced = status
    this.#hasAnnounced = true
    this.#lookLater(status)
    this.emit(this.#snapshotOf(status))
  }

  /** No event marks the phases of a wait, or the time from which another device could carry on. */
  #lookLater({ ifClosed }: ClusterStatus): void {
    const { clock } = this.#source
    const carriesOnMs = (ifClosed?.from ?? 0) - clock.wallMs()
    if (carriesOnMs > 0) this.#lookIn(carriesOnMs + 1)
    this.#lookIn(this.#forUser.changesAtMs - clock.nowMs() + 1)
  }

  #snapshotOf(status: ClusterStatus): ClusterStatus {
    if (this.#snapshot === null || isStatusNews(this.#snapshot.read, status))
      this.#snapshot = { read: status, given: structuredClone(status) }
    else updateSignsOfLife(this.#snapshot.given, status)
    return this.#snapshot.given
  }
}

/**
 * A new object for these times would make React render without end. A store such as Redux may have
 * frozen the old one, and `Reflect.set` doesn't throw then.
 */
function updateSignsOfLife(given: ClusterStatus, { leaderSeenAt, members }: ClusterStatus): void {
  Reflect.set(given, "leaderSeenAt", leaderSeenAt)
  for (const member of given.members)
    Reflect.set(member, "lastSeen", members.find(({ id }) => id === member.id)?.lastSeen ?? null)
}
