/** What a simulated run did, as events for which the model has steps. Only types are here. */

import type { ApplyResult, AttemptKey, LogEntry } from "../../src/core/refresh/types.ts"

/**
 * What the journal has durably recorded about an attempt. `unheard`: the response is recorded, but
 * the refresh worker died before it reported it. `unrecorded`: the response isn't recorded, or not
 * yet. `late`: the response is recorded now, after the application has already used it.
 */
export type Row = "claimed" | "voided" | "answered" | "unheard" | "unrecorded" | "late"

/** How a request ended for the refresh worker that sent it. */
export type RequestEnd = "unsent" | "replied" | "silent"

/**
 * What the server did. `issued`: it made a new refresh token, even if the reply doesn't contain it.
 * `again`: it repeated an older token. `later`: it didn't look at the token.
 */
export type Reply =
  | { readonly type: "issued"; readonly token: string; readonly clean: boolean }
  | { readonly type: "again" | "later" }
  /** `revoked` means the whole family, whoever revoked it. */
  | { readonly type: "refused"; readonly revoked: boolean }

export type TraceEvent =
  /** This member was started, with the log that its snapshot contains. */
  | { readonly type: "started"; readonly member: number; readonly snapshotIndex: number }
  | { readonly type: "crashed"; readonly member: number }
  /** The member's snapshot was written or installed. */
  | { readonly type: "snapshot"; readonly member: number; readonly index: number }
  | {
      readonly type: "proposed"
      readonly member: number
      readonly id: string
      readonly entry: LogEntry
    }
  | {
      readonly type: "applied"
      readonly member: number
      readonly index: number
      readonly id: string
      readonly entry: LogEntry
      readonly verdict: ApplyResult
    }
  /** The refresh worker was ordered to send. */
  | {
      readonly type: "ordered"
      readonly member: number
      readonly key: AttemptKey
      readonly token: string
    }
  | {
      readonly type: "row"
      readonly member: number
      readonly key: AttemptKey
      readonly row: Row
    }
  /** The server has handled the request. `heard`: the refresh worker still waits for the reply. */
  | {
      readonly type: "arrived"
      readonly member: number
      readonly token: string
      readonly heard: boolean
      readonly reply: Reply
    }
  | { readonly type: "ended"; readonly member: number; readonly end: RequestEnd }
  /** A request that was sent long ago can have no effect any more. */
  | { readonly type: "gone"; readonly token: string }
  /**
   * The newest row was never synced and was lost when the machine went down. It was a response, or
   * a claim under which nothing was sent.
   */
  | { readonly type: "forgotten"; readonly member: number; readonly row: "answered" | "claimed" }
  /** There is a new refresh token. */
  | { readonly type: "minted"; readonly token: string }
