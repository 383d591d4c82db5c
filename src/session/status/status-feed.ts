/**
 * The status as an application sees it: one object until something differs, and one event for each
 * change. Coordinators announce only new stages. For the other fields they say that something may
 * have changed, and this file compares. Without subscribers it reads nothing and sets no timer.
 */

import { Announcer } from "../../core/base/announcer.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { ClusterStatus, Coordinator, CoordinatorEvent } from "../../core/ports/coordinator.ts"
import { isSameStage, isStatusNews } from "../../core/status/compare.ts"
import { BAD_NEWS_AFTER_MS, isBadNews } from "../../core/status/bad-news.ts"

const WORKING: ReadonlySet<string> = new Set(["ok", "pending"])
/**
 * A change without an event of its own is looked for after this time, in ms. Each message of a
 * refresh may be such a change, and a look after each one would delay the token.
 */
const LOOK_AFTER_MS = 50

interface StatusSource {
  readonly clock: Clock
  readonly coordinator: Pick<Coordinator, "status" | "watchStatus">
  /**
   * For this long after the start, in ms, a quorum that wasn't found yet has the cause `starting`.
   * The user would otherwise be asked to open a device that is already running. @defaultValue 0
   */
  readonly startingMs?: number | undefined
}

export class StatusFeed extends Announcer<ClusterStatus> {
  readonly #source: StatusSource
  /** Callers get a copy, because one that sorts `members` in place would make it look changed. */
  #snapshot: { readonly read: ClusterStatus; readonly given: ClusterStatus } | null = null
  #announced: ClusterStatus | null = null
  /** False until subscribers have had an event. They may wait for the first stage. */
  #hasAnnounced = false
  #nextLook: { readonly atMs: number; readonly cancel: () => void } | null = null
  #badNewsSinceMs: number | null = null
  #unwatch: (() => void) | undefined
  #startsUntilMs: number
  #isClosed = false

  constructor(source: StatusSource) {
    super()
    this.#source = source
    this.#startsUntilMs = source.clock.nowMs() + (source.startingMs ?? 0)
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
      this.#unwatch = coordinator.watchStatus?.(() => this.#lookIn(LOOK_AFTER_MS))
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
    const status = this.#read(event.status)
    if (!this.isHeard) return
    if (!this.#hasAnnounced || isStatusNews(this.#announced, status)) this.#announce(status)
  }

  close(): void {
    this.#isClosed = true
    this.#stop()
  }

  #read(status: ClusterStatus = this.#source.coordinator.status()): ClusterStatus {
    if (status.quorum) this.#startsUntilMs = -Infinity
    const leftMs = this.#startsUntilMs - this.#source.clock.nowMs()
    const { cause, standby, storageWitness = "ok" } = status
    const isExplained = standby === "active" || standby === "needed" || !WORKING.has(storageWitness)
    if (leftMs <= 0 || cause !== "no_quorum" || isExplained) return status
    const { stopsAt: _, ...rest } = status
    return { ...rest, cause: "starting" }
  }

  #stop(): void {
    this.#unwatch?.()
    this.#nextLook?.cancel()
    this.#nextLook = null
    this.#badNewsSinceMs = null
  }

  /** One look covers everything that happens until then. */
  #lookIn(ms: number): void {
    const { clock } = this.#source
    const atMs = clock.nowMs() + ms
    if (!this.isHeard || this.#isClosed || atMs >= (this.#nextLook?.atMs ?? Infinity)) return
    this.#nextLook?.cancel()
    this.#nextLook = { atMs, cancel: clock.timer(atMs, () => this.#look()) }
  }

  #look(): void {
    const { clock } = this.#source
    this.#nextLook = null
    const status = this.#read()
    if (isBadNews(status) && !isSameStage(this.#announced, status)) {
      const leftMs = (this.#badNewsSinceMs ??= clock.nowMs()) + BAD_NEWS_AFTER_MS - clock.nowMs()
      if (leftMs > 0) return this.#lookIn(leftMs)
    }
    this.#badNewsSinceMs = null
    // A caller may have read a status that has passed before it was announced.
    const isShown = !isStatusNews(this.#snapshot?.read ?? status, status)
    if (!isShown || isStatusNews(this.#announced, status)) this.#announce(status)
    else this.#lookLater(status)
  }

  #announce(status: ClusterStatus): void {
    this.#announced = status
    this.#hasAnnounced = true
    this.#badNewsSinceMs = null
    this.#lookLater(status)
    this.emit(this.#snapshotOf(status))
  }

  /** No event marks the end of the start, or the time from which another device could carry on. */
  #lookLater({ cause, ifClosed }: ClusterStatus): void {
    const { clock } = this.#source
    const startingMs = cause === "starting" ? this.#startsUntilMs - clock.nowMs() : 0
    for (const leftMs of [startingMs, (ifClosed?.from ?? 0) - clock.wallMs()])
      if (leftMs > 0) this.#lookIn(leftMs + 1)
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
