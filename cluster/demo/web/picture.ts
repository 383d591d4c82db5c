/**
 * The data that the demonstration's page gets in addition to the gateway's, and the actions that it
 * offers.
 */

import type { DashboardState } from "../../../packages/gateway/src/dashboard/page/picture.ts"

/** The actions by name. `who` is a member. */
export type Order =
  | {
      readonly do: "ask" | "cut" | "freeze" | "kill" | "sleep" | "standby" | "undo"
      readonly who: string
    }
  | { readonly do: "drop" | "login" | "lose-quorum" | "offline" | "online" | "stampede" }

/** What the user has done to a member, until it is undone. */
export type Harm = "asleep" | "cut" | "frozen" | "killed" | "starting"

export interface DemoPicture extends DashboardState {
  readonly raft: Raft
  /** Null while there is a quorum, or if no member is running. */
  readonly fallback: Fallback | null
  /** Oldest first. */
  readonly log: readonly Line[]
  /** The authorization server's own counters. */
  readonly server: Server
}

export interface Raft {
  readonly term: number
  readonly voters: number
  /** The size of a quorum. */
  readonly needed: number
  /** How many voters are running and can reach each other. */
  readonly reachable: number
}

export type FallbackStep = "cached" | "backoff" | "prompt" | "local"

/** The member that the page follows without a quorum, and its step on the fallback ladder. */
export interface Fallback {
  readonly member: string
  readonly step: FallbackStep
  readonly hasStandby: boolean
}

export type DemoFrame = DemoPicture & { readonly nowMs: number }

/** One entry of the log. */
export interface Line {
  readonly index: number
  readonly term: number
  readonly kind:
    | "config"
    | "keys"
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
  /** True if the server's next response will be lost. */
  readonly dropping: boolean
  readonly posts: number
  readonly refreshes: number
  readonly sentTwice: number
  readonly familiesRevoked: number
  readonly logins: number
}
