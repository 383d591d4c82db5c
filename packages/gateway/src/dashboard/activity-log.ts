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
  /** Whether this device has a standby login. Absent if that isn't known. */
  readonly hasStandby?: boolean | undefined
  /** The life of the access token, or null if there is no token. */
  readonly life: { readonly untilMs: number } | null
  readonly members: readonly Pick<Member, "id" | "isVoter" | "name" | "state">[]
}

/** The page shows this many events. */
export const ACTIVITY_ENTRIES_MAX = 30
const REFRESHES_MAX = 24
/**
 * A gap that is shorter than this (ms) is no event: members only reconnect, or a standby login is
 * being checked against a new shared login.
 */
const GAP_MS = 5_000

interface RefreshLock {
  readonly who: string
  readonly epoch: number
  readonly generation: number
  readonly sinceMs: number
}

export class ActivityLog {
  #before: ClusterView | null = null
  /** The newest token that was seen. A member that restarts may report an older one at first. */
  #newest: Pick<ClusterView, "epoch" | "generation"> | null = null
  #lock: RefreshLock | null = null
  #noQuorum: { readonly sinceMs: number; isTold: boolean } | null = null
  /** The state that the user was told last. */
  #state: "ready" | "revoked" | "stage" = "ready"
  #standbyLostAtMs = -Infinity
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
    this.#token(view, atMs)
    this.#locks(view, atMs)
    if (before === null) return
    this.#members(before, view, atMs)
    this.#quorum(view, atMs)
    this.#standby(before, view, atMs)
    if (state !== this.#state) this.addNews(this.#state, atMs)
  }

  #members(before: ClusterView, { members }: ClusterView, atMs: number): void {
    for (const { id: who, isVoter, state } of members) {
      const was = before.members.find(({ id }) => id === who)
      if (was === undefined) continue
      if (was.state !== state) this.addNews(state === "up" ? "back" : "gone", atMs, { who })
      // The only member has no role.
      if (isVoter !== undefined && was.isVoter === !isVoter)
        this.addNews(was.isVoter ? "demoted" : "promoted", atMs, { who })
    }
  }

  #standby({ hasStandby: had }: ClusterView, { hasStandby }: ClusterView, atMs: number): void {
    if (had === true && hasStandby !== true) this.#standbyLostAtMs = atMs
    if (had === false && hasStandby === true && atMs - this.#standbyLostAtMs >= GAP_MS)
      this.addNews("standby", atMs)
  }

  #quorum({ quorum }: ClusterView, atMs: number): void {
    if (quorum) {
      if (this.#noQuorum?.isTold === true) this.addNews("quorum", atMs)
      this.#noQuorum = null
      return
    }
    this.#noQuorum ??= { sinceMs: atMs, isTold: false }
    if (this.#noQuorum.isTold || atMs - this.#noQuorum.sinceMs < GAP_MS) return
    this.#noQuorum.isTold = true
    this.addNews("lost-quorum", atMs)
  }

  #locks({ epoch, generation, holder: who }: ClusterView, atMs: number): void {
    const open = this.#lock
    if (open?.who === who && open.epoch === epoch && open.generation === generation) return
    this.#lock = who === null ? null : { who, epoch, generation, sinceMs: atMs }
  }

  #token({ epoch, generation, stage }: ClusterView, atMs: number): void {
    // The member hasn't read its log yet.
    if (epoch === 0 && stage !== "relogin") return
    const before = (this.#newest ??= { epoch, generation })
    if ((epoch - before.epoch || generation - before.generation) <= 0) return
    this.#newest = { epoch, generation }
    if (epoch !== before.epoch) {
      this.addNews(generation === 0 ? "logout" : "login", atMs, { number: epoch })
      return
    }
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
    if (life !== null && life.untilMs > atMs) return "ready"
    return stage === "connecting" ? "stage" : this.#state
  }

  addNews(what: string, atMs: number, more: Partial<ActivityEntry> = {}): void {
    // An event keeps the name, because the member may be removed later.
    const { who = null } = more
    const name = this.#before?.members.find(({ id }) => id === who)?.name
    const news: ActivityEntry = {
      number: null,
      ms: null,
      ours: false,
      isObserved: true,
      ...more,
      who: name ?? who,
      what,
      atMs,
      id: ++this.#count,
    }
    this.#story = [...this.#story, news].slice(-ACTIVITY_ENTRIES_MAX)
  }
}
