/**
 * The data that the demonstration's page gets in addition to the gateway's, and the actions that it
 * offers.
 */

import type {
  DashboardState,
  Member,
} from "../../../packages/gateway/src/dashboard/page/picture.ts"

/**
 * For this time the server repeats its response if a used refresh token is sent again, so that the
 * user can see how a lost response is recovered. Later, reuse revokes the grant.
 */
export const GRACE_SECONDS = 30

/** The actions, in the order of their buttons. */
export const CLUSTER_ACTIONS = ["strike", "lose-quorum", "standby", "restore"] as const
export const MEMBER_ACTIONS = ["kill", "cut", "freeze", "sleep", "ask", "undo"] as const
export const SERVER_ACTIONS = ["stampede", "drop", "offline", "online", "login"] as const

export type Order =
  | { readonly do: (typeof MEMBER_ACTIONS)[number]; readonly who: string }
  | {
      readonly do: (typeof CLUSTER_ACTIONS | typeof SERVER_ACTIONS)[number]
      readonly who?: undefined
    }

export function keyOfOrder({ do: action, who }: Order): string {
  return who === undefined ? action : `${action} ${who}`
}

/** What the user has done to a member, until it is undone. */
export type Harm = "asleep" | "cut" | "frozen" | "killed" | "starting"

/** What the headline is about. */
export type Situation =
  | "ready"
  /** There is no valid token, and nothing is in the way of a refresh. */
  | "refreshing"
  /** There is a quorum and no leader, and no member needs one. */
  | "idle"
  | "electing"
  /** The holder of the refresh lock is absent. */
  | "blocked"
  | "doubt"
  /** Refreshes pause, because the request before a resend may still arrive. */
  | "held"
  | "offline"
  /** The shared login can't be refreshed any more. */
  | "ended"
  /** There is no quorum. */
  | "lost"
  /** No member is running, but one is about to. */
  | "starting"
  | "down"

export interface DemoMember extends Member {
  /** True if its token is from a login that a newer one has replaced. */
  readonly hasOldLogin: boolean
}

export interface DemoPicture extends DashboardState {
  readonly members: readonly DemoMember[]
  readonly situation: Situation
  /** Null if no member is running. */
  readonly raft: Raft | null
  /** The step on the fallback ladder. Null while there is a quorum, or if no member is running. */
  readonly step: FallbackStep | null
  /** The actions that aren't possible now, by {@link keyOfOrder}. */
  readonly unavailable: readonly string[]
  /** The actions that are in progress, likewise. */
  readonly busy: readonly string[]
  /** Why the user's last action has failed, while that is still true. */
  readonly failure: Failure | null
  /** Oldest first. */
  readonly log: readonly Line[]
  /** The authorization server's own counters. */
  readonly server: Server
}

export interface Failure {
  /** The action and its member, by {@link keyOfOrder}. */
  readonly order: string
  /** The page's texts have it as `failed.REASON`. */
  readonly reason: string
  readonly who: string | null
}

export interface Raft {
  /** Null until a running member has heard from another. */
  readonly term: number | null
  readonly voters: number
  /** The size of a quorum. */
  readonly needed: number
  /** How many voters are running and can reach each other. */
  readonly reachable: number
}

export type FallbackStep = "cached" | "backoff" | "prompt" | "local"

export type DemoFrame = DemoPicture & { readonly nowMs: number }

/** One entry of the log. */
export interface Line {
  readonly index: number
  readonly term: number
  readonly kind:
    | "barrier"
    | "config"
    | "keys"
    | "learner"
    | "level"
    | "login"
    | "logout"
    | "noop"
    | "other"
    | "provider"
    | "remove"
    | "report"
    | "result"
    | "lock"
    | "voter"
    | "vouch"
    | "renounce"
    | "admit"
  /** The member that the entry is about. */
  readonly who: string | null
  readonly epoch: number | null
  readonly generation: number | null
  /** The cause, for a report. */
  readonly cause: string | null
  /** True if another member already had the refresh lock, so that this entry had no effect. */
  readonly late: boolean
  /** The members that have the entry on their disks. Null if that isn't known here. */
  readonly held: readonly string[] | null
}

export interface Server {
  readonly online: boolean
  readonly posts: number
  readonly refreshes: number
  /** Resends within the grace period, which got the same response again. */
  readonly replays: number
  readonly familiesRevoked: number
  readonly logins: number
}
