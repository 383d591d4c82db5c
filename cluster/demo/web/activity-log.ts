/** The demonstration's activity log also has elections, long refreshes and the local fallback. */

import { ActivityLog } from "../../../packages/gateway/src/dashboard/activity-log.ts"
import type { MemberReport } from "../../harness/protocol.ts"
import type { DemoPicture } from "./picture.ts"

/** The user causes these states here, and the story lists them with their reason. */
const CAUSED_HERE: ReadonlySet<string> = new Set(["killed", "frozen", "cut", "asleep", "starting"])

/** A refresh lock that is shorter than this (ms) is an ordinary refresh, and not an event. */
const LONG_LOCK_MS = 1_500

type View = Parameters<ActivityLog["viewChanged"]>[0] &
  Pick<DemoPicture, "leader"> & {
    readonly raft: Pick<DemoPicture["raft"], "term">
  }
type Standby = Pick<MemberReport, "fallbackRefreshes" | "standby">

export class DemoActivityLog extends ActivityLog {
  readonly #standby = new Map<string, Standby>()
  #leader: string | null = null
  #lock = { name: "", sinceMs: 0, isTold: false }

  override viewChanged(view: View, atMs: number): void {
    const members = view.members.filter(({ state }) => !CAUSED_HERE.has(state))
    super.viewChanged({ ...view, members }, atMs)
    this.#lead(view, atMs)
    this.#locks(view, atMs)
  }

  memberChanged(who: string, now: Standby | null, atMs: number): void {
    const before = this.#standby.get(who) ?? {}
    this.#standby.set(who, now ?? {})
    if ((now?.fallbackRefreshes ?? 0) > (before.fallbackRefreshes ?? 0))
      this.addNews("local", atMs, { who })
    if (before.standby === "active" && now?.standby === "ready")
      this.addNews("rejoined", atMs, { who })
  }

  #lead({ leader, raft }: View, atMs: number): void {
    if (leader === null || leader === this.#leader) return
    this.#leader = leader
    this.addNews("leads", atMs, { who: leader, number: raft.term })
  }

  #locks({ epoch, generation, holder: who }: View, atMs: number): void {
    if (who === null) return
    const name = [who, epoch, generation].join()
    if (name !== this.#lock.name) this.#lock = { name, sinceMs: atMs, isTold: false }
    if (this.#lock.isTold || atMs - this.#lock.sinceMs < LONG_LOCK_MS) return
    this.#lock.isTold = true
    this.addNews("lock", atMs, { who, number: generation })
  }
}
