/**
 * The messages between a member's process and its parent. Only the message `login` contains tokens.
 * They aren't in the process's arguments or environment, because other users can read those.
 */

import type { TokenResponse } from "../../src/core/oauth/types.ts"
import type { ClusterStatus, ProviderOptions, Stage } from "../../src/session/contracts/types.ts"
import type { OwnClient } from "../own-client.ts"
import type { Detours } from "../port-redirect.ts"

export interface Opening {
  readonly type: "open"
  readonly profile: string
  readonly provider: ProviderOptions
  /**
   * How often the member checks its own status and reports changes, in ms. Null means never, so
   * that nothing disturbs it.
   */
  readonly watchMs: number | null
  /** Adds `raft` and `logins` to the member's reports. @defaultValue false */
  readonly reportsInternals?: boolean
  /** @defaultValue none */
  readonly detours?: Detours
  /** The device's name and address. Absent if its profile has them already. */
  readonly device?: { readonly name: string; readonly listen: string }
  /** Joins the cluster that this ticket comes from. */
  readonly ticket?: string
  /** For a login in a store. The profile's directory is then the spool. */
  readonly store?: FleetStore
}

export interface FleetStore {
  readonly type: "redis" | "postgres" | "etcd"
  readonly url: string
  /**
   * The file of the command `quorate`. If set, a gateway runs next to the process, which uses the
   * login through it. Null if there is no gateway.
   */
  readonly gateway: string | null
  /** The process passes its own client, instead of the URL. */
  readonly client?: OwnClient
}

/**
 * The commands that a member accepts. {@link Answers} has the response to each, under the same
 * name.
 */
export type Command =
  | Opening
  | { readonly type: "login"; readonly tokens: TokenResponse; readonly issuedAtMs: number }
  /** Runs the authorization code flow for a standby login, with a scripted user. */
  | { readonly type: "standby-login" }
  /**
   * `need`: a valid token. `force`: a newer one. `refused`: a newer one, because an API no longer
   * accepts the last one.
   */
  | {
      readonly type: "get"
      readonly mode: "need" | "force" | "refused"
      readonly timeoutMs: number
    }
  | { readonly type: "fetch"; readonly url: string }
  | { readonly type: "leader" }
  | { readonly type: "invite" }
  /** Asks what the member's Raft core has received so far. */
  | { readonly type: "raft" }
  /** Changes the wall clock of this process by this much, in ms. 0 corrects it. */
  | { readonly type: "clock"; readonly offMs: number }
  /** The member's machine is about to sleep, or has woken up. */
  | { readonly type: "suspend" }
  | { readonly type: "resume" }
  | { readonly type: "close" }

export interface Answers {
  readonly open: null
  readonly login: { readonly generation: number }
  readonly "standby-login": null
  /** The times are from {@link machineMs}. */
  readonly get: {
    readonly epoch: number
    readonly generation: number
    /** The SHA-256 of the access token, in hexadecimal. */
    readonly hash: string
    readonly source: string
    readonly askedAt: number
    readonly doneAt: number
  }
  readonly fetch: { readonly status: number }
  /** The leader's name. Null if the member knows none. */
  readonly leader: { readonly leader: string | null }
  readonly invite: { readonly ticket: string }
  readonly raft: RaftActivity
  readonly clock: null
  readonly suspend: null
  readonly resume: null
  readonly close: null
}

/** The activity of one process since it started. */
export interface RaftActivity {
  /** How many messages have arrived for the Raft core. */
  readonly messages: number
  /** How often it acted because its timer was due. */
  readonly timers: number
  /** True if it has a timer now. */
  readonly armed: boolean
}

export interface Request {
  readonly id: number
  readonly command: Command
}

/** A member's current term, and the last entry of its log. */
export interface RaftPosition {
  readonly term: number
  readonly lastTerm: number
  readonly lastIndex: number
}

/** One login of a member, with that login's own generation. */
export interface HeldLogin extends Pick<ClusterStatus, "cause" | "epoch" | "generation" | "stage"> {
  /** Milliseconds since 1970. Null if there is no token. */
  readonly expiresAtMs: number | null
  /** The SHA-256 of the access token, in hexadecimal. */
  readonly hash: string | null
  readonly isRefreshedHere: boolean
  readonly isInDoubt: boolean
}

export type HeldLogins = Readonly<Record<"shared" | "standby", HeldLogin | null>>

/** The member's own view. Other members appear by name. */
export interface MemberReport {
  readonly id: string | null
  readonly stage: Stage
  readonly cause: string | null
  readonly role: string
  /** Absent until the member has heard from another. */
  readonly raft?: RaftPosition | undefined
  readonly logins?: HeldLogins
  readonly quorum: boolean
  readonly voters?: readonly string[]
  readonly standby?: ClusterStatus["standby"]
  readonly fallbackRefreshes?: number | undefined
  readonly epoch: number
  readonly generation: number
  /** Milliseconds since 1970. Null if there is no token. */
  readonly expiresAtMs: number | null
  /**
   * When the next attempt begins, in ms since 1970. Null if none is needed, or if one is in
   * progress.
   */
  readonly nextAttemptAtMs: number | null
  /** True if no single device would stop the others if it vanished. */
  readonly isSafe: boolean
  /** True once the cluster has hardened itself, and has the token keys that go with that. */
  readonly hasHybridKeys?: boolean
  readonly leader: string | null
  readonly holder: string | null
  /** What sends this member's refreshes. */
  readonly courier: "process" | "inline"
  /** The names of the members that are connected to this one. */
  readonly peers: readonly string[]
}

export type Event =
  | { readonly type: "seen"; readonly seen: MemberReport; readonly at: number }
  /**
   * The member has seen that a newer token pair was committed. `here` is true if it received the
   * pair from the server itself.
   */
  | {
      readonly type: "token"
      readonly epoch: number
      readonly generation: number
      /** The SHA-256 of the access token, in hexadecimal. */
      readonly hash: string
      readonly here: boolean
      readonly at: number
    }
  | { readonly type: "answer"; readonly id: number; readonly value: Answers[keyof Answers] }
  | {
      readonly type: "refusal"
      readonly id: number
      readonly code: string
      readonly message: string
    }

/**
 * Returns milliseconds on the monotonic clock. All processes of this machine share it, and no user
 * can set it.
 */
export function machineMs(): number {
  const [seconds, nanoseconds] = process.hrtime()
  return seconds * 1_000 + nanoseconds / 1e6
}
