/**
 * Finds a cluster's events by comparing each state that the dashboard receives with the previous
 * one. Decides which differences are events and how many events are kept. The duration of a refresh
 * is the time for which the dashboard saw its refresh lock. The texts are in the page.
 */

import type { Member, ActivityEntry, Refresh, Stage } from "./page/picture.ts"

/** The part of the cluster's state that is compared. */
export interface ClusterView {
  readonly epoch: number
  readonly generation: number
  readonly stage: Stage
  readonly quorum: boolean
  readonly holder: string | null
  /** The life of the access token, or null if there is no token. */
  readonly life: { readonly untilMs: number } | null
  readonly members: readonly Pick<Member, "id" | "state">[]
}

/** The page shows this many events. */
export const ACTIVITY_ENTRIES_MAX = 30
const REFRESHES_MAX = 24
/** If the quorum is missing for less than this (ms), that is only an election, and not an event. */
const LONG_ELECTION_MS = 5_000

interface RefreshLock {
  readonly who: string
  readonly epoch: number
  readonly generation: number
  readonly sinceMs: number
}

export class ActivityLog {
  #before: ClusterView | null = null
  #lock: RefreshLock | null = null
  #noQuorum: { readonly sinceMs: number; isTold: boolean } | null = null
  /** The state that the user was told last. */
  #state: "ready" | "revoked" | "stage" = "ready"
  #count = 0
  #story: readonly ActivityEntry[] = []
  #refreshes: readonly Refresh[] = []

  get story(): readonly ActivityEntry[] {
    return this.#story
  }

  get refreshes(): readonly Refresh[] {
    return this.#refreshes
  }

  /**
   * Records a refresh that was measured in the process that made it. Its refresh lock may have been
   * over before the dashboard looked.
   */
  refreshMeasured(refresh: Refresh): void {
    const { epoch, generation } = refresh
    const isKnown = this.#refreshes.some(
      (one) => one.epoch === epoch && one.generation === generation,
    )
    if (!isKnown) this.#refreshes = [...this.#refreshes, refresh].slice(-REFRESHES_MAX)
  }

  viewChanged(view: ClusterView, atMs: number): void {
    const before = this.#before
    this.#before = view
    const state = this.#state
    this.#state = this.#stateOf(view, atMs)
    if (before === null) return
    this.#members(before, view, atMs)
    this.#quorum(view, atMs)
    this.#locks(view, atMs)
    this.#tokenChanged(before, view, atMs)
    if (state !== this.#state) this.addNews(this.#state, atMs)
  }

  #members(before: ClusterView, { members }: ClusterView, atMs: number): void {
    const known = new Map(before.members.map(({ id, state }) => [id, state]))
    for (const { id, state } of members) {
      if ((known.get(id) ?? state) !== state)
        this.addNews(state === "up" ? "back" : "gone", atMs, { who: id })
    }
  }

  #quorum({ quorum }: ClusterView, atMs: number): void {
    if (quorum) {
      if (this.#noQuorum?.isTold === true) this.addNews("quorum", atMs)
      this.#noQuorum = null
      return
    }
    this.#noQuorum ??= { sinceMs: atMs, isTold: false }
    if (this.#noQuorum.isTold || atMs - this.#noQuorum.sinceMs < LONG_ELECTION_MS) return
    this.#noQuorum.isTold = true
    this.addNews("lost-quorum", atMs)
  }

  #locks({ epoch, generation, holder: who }: ClusterView, atMs: number): void {
    if (who === null) return
    const open = this.#lock
    const isKnown = open?.who === who && open.epoch === epoch && open.generation === generation
    if (!isKnown) this.#lock = { who, epoch, generation, sinceMs: atMs }
  }

  #tokenChanged(before: ClusterView, { epoch, generation }: ClusterView, atMs: number): void {
    if (epoch !== before.epoch) {
      this.addNews(generation === 0 ? "logout" : "login", atMs, { number: epoch })
      return
    }
    if (generation <= before.generation) return
    const lock = this.#lock?.generation === generation - 1 ? this.#lock : null
    const who = lock?.who ?? null
    const ms = lock === null ? null : Math.max(1, Math.round(atMs - lock.sinceMs))
    this.addNews("refreshed", atMs, { who, number: generation, ms })
    if (ms === null) return
    this.refreshMeasured({ atMs, epoch, generation, ms, who })
  }

  /** The state becomes `ready` again only when there is a valid token. */
  #stateOf({ life, stage }: ClusterView, atMs: number): "ready" | "revoked" | "stage" {
    if (stage === "relogin") return "revoked"
    if (stage === "connecting") return "stage"
    return life !== null && life.untilMs > atMs ? "ready" : this.#state
  }

  addNews(what: string, atMs: number, more: Partial<ActivityEntry> = {}): void {
    const news: ActivityEntry = {
      who: null,
      number: null,
      ms: null,
      ours: false,
      ...more,
      what,
      atMs,
      id: ++this.#count,
    }
    this.#story = [...this.#story, news].slice(-ACTIVITY_ENTRIES_MAX)
  }
}
