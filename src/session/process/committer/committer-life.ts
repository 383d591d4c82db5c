/**
 * The rules of the committer, a background member that stands in for an application which has ended
 * in the middle of a refresh. It runs until the device owes the cluster nothing (`lock-watch.ts`).
 * Its member does what it does after any restart: it commits the journal's response, reports that
 * nothing was sent, or resends. `commit-kept.ts` supplies the I/O, and so does the simulator.
 */

import { pause } from "../../../core/base/wait.ts"
import type { ReplayPolicy } from "../../../core/oauth/types.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { ClusterStatus, Coordinator } from "../../../core/ports/coordinator.ts"
import { type CommitterLimits, OWED_RESEND_MS } from "../../../core/ports/refresh-worker.ts"
import type { RefreshPolicy } from "../../../core/refresh/planner/refresh-policy.ts"

export interface CommitterOptions {
  readonly clock: Clock
  /** The application's policy. */
  readonly policy: RefreshPolicy
  /** Opens the profile, as its primary process or as an IPC client that may become that. */
  readonly open: (role: CommitterRole) => Promise<CommitterMember>
  /** True while the watchdog's marker exists, and no newer committer looks after it. */
  readonly owes: () => boolean
  /** True after SIGTERM, `quorate down` or `quorate reset`. */
  readonly isEnding: () => boolean
}

/** How a committer differs from any other primary process. */
export interface CommitterRole {
  readonly policy: RefreshPolicy
  readonly limits: CommitterLimits
}

export interface CommitterMember {
  readonly coordinator: Pick<Coordinator, "close" | "status" | "used">
  /** The policy of the login's server. */
  readonly replayPolicy?: () => ReplayPolicy | undefined
  /** The number of IPC clients. 0 unless the committer is the primary process. */
  readonly clients: () => number
  /** True while one of them waits for the result of a command. */
  readonly isAnswering?: () => boolean
  /** True while another process is the primary, whose own policy then decides about a resend. */
  readonly isIpcClient?: () => boolean
}

/** The longest life, in ms. It leaves the last resend a minute for its response and the commit. */
export const COMMITTER_LIFE_MS: number = OWED_RESEND_MS + 60_000
/** How long a committer may go on after it was told to end, in ms. */
const COMMITTER_ENDING_MS = 10_000

/** The causes of a member that can commit nothing. */
const STOPPED: readonly (string | null)[] = ["store_failed", "store_full", "outdated", "removed"]
/**
 * An IPC client gets the primary role if the committer can't refresh for this long, in ms. It was
 * started later, so its SSH agent or proxy may work where those of the committer don't any more.
 */
const YIELD_AFTER_MS = 5_000
/** How long that process has to take the role, in ms. */
const YIELD_MS = 2_000
/** The time between two looks is this share of the committer's age. Most end within seconds. */
const LOOK = { share: 0.02, minMs: 50, maxMs: 500 }

/** Resolves when the committer should exit. */
export async function runCommitter(options: CommitterOptions): Promise<void> {
  const { clock, isEnding, open, owes, policy } = options
  const fromMs = clock.nowMs()
  let endsAtMs = fromMs + COMMITTER_LIFE_MS
  let member: CommitterMember | null = null
  const hasCaller = (): boolean => (member?.clients() ?? 0) > 0
  const role: CommitterRole = {
    policy,
    limits: {
      sendsUntilMs: () => (isEnding() ? -Infinity : fromMs + OWED_RESEND_MS),
      mayStartRefresh: hasCaller,
    },
  }

  const goesOn = (): boolean => hasTime() && owes()

  function hasTime(): boolean {
    if (isEnding()) endsAtMs = Math.min(endsAtMs, clock.nowMs() + COMMITTER_ENDING_MS)
    return clock.nowMs() < endsAtMs
  }

  /** Resolves when the committer is done, or another process should be the primary. */
  async function serve({ coordinator, isIpcClient, replayPolicy }: CommitterMember): Promise<void> {
    for (let usefulAtMs = clock.nowMs(); goesOn();) {
      const [status, nowMs] = [coordinator.status(), clock.nowMs()]
      if (STOPPED.includes(status.cause)) endsAtMs = nowMs
      const canRefresh = status.quorum && nowMs <= role.limits.sendsUntilMs()
      if (canRefresh || !hasCaller()) usefulAtMs = nowMs
      if (nowMs - usefulAtMs >= YIELD_AFTER_MS) return
      const needsConsent =
        policy.lastResort === "ask" &&
        isIpcClient?.() === true &&
        isLastResort(replayPolicy?.(), status, clock)
      // Only a login in use is resent. The call also lets the member notice changed limits.
      if (holdsLockInDoubt(status) && !needsConsent) coordinator.used()
      await pause(clock, Math.min(Math.max((nowMs - fromMs) * LOOK.share, LOOK.minMs), LOOK.maxMs))
    }
  }

  while (goesOn()) {
    member = await open(role)
    try {
      await serve(member)
      // A command such as a logout may itself have settled what the device owed.
      while (member.isAnswering?.() === true && hasTime()) await pause(clock, LOOK.minMs)
    } finally {
      await member.coordinator.close()
    }
    if (goesOn()) await pause(clock, YIELD_MS)
  }
}

function holdsLockInDoubt({ holder, inDoubtSince, members }: ClusterStatus): boolean {
  return inDoubtSince !== null && members.some(({ id, self }) => self && id === holder)
}

/** True if the server may revoke the login for a resend that is made now. */
function isLastResort(
  policy: ReplayPolicy | undefined,
  { inDoubtSince }: ClusterStatus,
  clock: Clock,
): boolean {
  if (policy?.type !== "grace") return policy === undefined || policy.type === "strict"
  return clock.wallMs() - (inDoubtSince ?? 0) >= policy.windowSeconds * 1_000
}
