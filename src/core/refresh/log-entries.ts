/**
 * The entries of the log. `state/apply.ts` decides what each one does to the shared state, and
 * whether it takes effect at all.
 *
 * All names here are stored or sent. To rename one, map it in `io/wire/released-names.ts`.
 */

import type { CauseCode, ProviderSettings } from "../oauth/types.ts"
import type { FailureDetails } from "./failure.ts"
import type { SendCount } from "./send-count.ts"
import type {
  EncryptedToken,
  Epoch,
  Generation,
  KeySet,
  MemberId,
  MemberInfo,
  TokenPair,
  LockNumber,
} from "./cluster-state.ts"

/** The holder of the refresh lock reports that it got no new pair, and why. */
export type Report = FailureDetails & ReportKind

/** Only `retry-later` and `in-doubt` have details. */
export type ReportKind =
  /** The refresh token was certainly not used. */
  | { readonly type: "unspent"; readonly cause: CauseCode }
  /** The server wants to be asked again later. */
  | {
      readonly type: "retry-later"
      readonly cause: CauseCode
      readonly notBeforeMs: number
      /**
       * The time from the server's response to `notBeforeMs`. A date depends on its writer's clock,
       * but this length is the same for every member.
       */
      readonly delayMs: number
    }
  /** The refresh token may have been used. The fields are those of `Doubt`. */
  | {
      readonly type: "in-doubt"
      readonly cause: CauseCode
      readonly spent: boolean
      readonly atMs: number
      readonly sentAtMs: number | null
      readonly sends: SendCount
    }
  /** The server rejected the refresh token. */
  | { readonly type: "rejected"; readonly cause: CauseCode; readonly atMs: number }
  /** The server rejected the client or the request. */
  | { readonly type: "misconfigured"; readonly cause: CauseCode; readonly atMs: number }

export type LogEntry =
  /** The settings of the authorization server and the client. */
  | {
      readonly type: "provider"
      readonly settings: ProviderSettings
      readonly secretBox: EncryptedToken | null
    }
  /** New keys for the tokens that follow. */
  | { readonly type: "keys"; readonly keys: KeySet }
  /**
   * A login. The epoch of its pair must be the next one. So of two logins at the same time, only
   * one takes effect.
   */
  | { readonly type: "login"; readonly pair: TokenPair }
  /** Logs out of the login of this epoch. */
  | { readonly type: "logout"; readonly epoch: Epoch }
  /** A member gets the right to send the refresh token of this pair. */
  | {
      readonly type: "lock"
      readonly epoch: Epoch
      readonly generation: Generation
      readonly holder: MemberId
      /** The refresh lock that this one replaces. */
      readonly replaces: LockNumber | null
      /** When the refresh lock was requested. */
      readonly atMs: number
      /**
       * The `notBeforeMs` of the delay that the holder has waited for. Null if it knew of none. If
       * the log has another delay, the refresh lock is rejected.
       */
      readonly waitedMs: number | null
      /**
       * The user accepts the risk of sending the refresh token once more. The new refresh lock then
       * replaces the current one under every replay policy.
       */
      readonly consent: boolean
    }
  /** A refresh has brought a new pair. */
  | {
      readonly type: "result"
      readonly pair: TokenPair
      readonly lock: LockNumber | null
      readonly signature: Uint8Array
    }
  /** The refresh lock was released without a new pair, or its refresh is in doubt. */
  | {
      readonly type: "report"
      readonly lock: LockNumber
      readonly holder: MemberId
      readonly report: Report
    }
  /** A member joins the cluster. From here on it receives the log. */
  | {
      readonly type: "admit"
      readonly member: MemberInfo
      /** The token keys, wrapped for the member. Null for those that it may not have. */
      readonly wraps: readonly {
        readonly key: number
        readonly access: Uint8Array | null
        readonly refresh: Uint8Array | null
      }[]
      /** The previous ID of a member that comes back without its log. Null for a new device. */
      readonly replaces: MemberId | null
      readonly atMs: number
    }
  /** The user removes a member. */
  | {
      readonly type: "remove"
      readonly member: MemberId
      /**
       * The user says that the device is gone. If this is false, a member that holds the refresh
       * lock can only be removed if a second use of the refresh token is harmless.
       */
      readonly holderIsGone: boolean
      /**
       * New keys, which the removed member doesn't get. Absent if the member leaves by itself.
       * Another member then makes new keys.
       */
      readonly keys?: KeySet | undefined
    }
  /** The member becomes a witness. It keeps its vote, but can't decrypt later tokens. */
  | { readonly type: "renounce"; readonly member: MemberId }
  /**
   * The member publishes the key to which its token keys are wrapped from now on. Exists from level
   * 2 of the log on. See `state/token-keys.ts`.
   */
  | { readonly type: "hybrid-key"; readonly member: MemberId; readonly hybridKey: Uint8Array }
  /**
   * The server has rejected this pair, and the member says that it wasn't the one that used it: it
   * has sent no request and received no newer pair.
   */
  | {
      readonly type: "declare-unused"
      readonly member: MemberId
      readonly epoch: Epoch
      readonly generation: Generation
    }
  /** A member that missed a recovery brings the newest pair of the old cluster. */
  | {
      readonly type: "inherit"
      /** The pair, signed by the member that brings it. */
      readonly result: ResultEntry
      /** The member that may have used that pair's refresh token. Null if none has. */
      readonly holder: MemberId | null
      readonly atMs: number
    }
  /**
   * All members can read this level of the log. See `state/levels.ts`. If the log has this level
   * already, the entry only confirms the members and their keys (`state/roster.ts`). The form of
   * this entry never changes.
   */
  | { readonly type: "level"; readonly level: number }

/** The entries of one type. */
export type EntryOf<T extends LogEntry["type"]> = Extract<LogEntry, { type: T }>
export type ResultEntry = EntryOf<"result">
export type ReportEntry = EntryOf<"report">
