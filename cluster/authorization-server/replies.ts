/**
 * Remembers the responses to refreshes, for the policies that repeat them: `grace` with the same
 * pair, and `idempotent`. Decides whether a request is the same as an earlier one. The store knows
 * whether the login still exists.
 */

import { createHash } from "node:crypto"
import type { ReplayPolicy } from "../../src/core/oauth/types.ts"

/** The JSON object of a token response. */
export type Reply = Readonly<Record<string, unknown>>

/** What identifies a request: its form, its `Authorization` header and its `Idempotency-Key`. */
export interface RequestIdentity {
  readonly refreshToken: string
  readonly body: string
  readonly authorization: string
  readonly idempotencyKey: string | null
}

export type Recall =
  /** The request is new, or its response isn't repeated. The server handles it normally. */
  | { readonly type: "unknown" }
  /**
   * The first request was answered, or will be. `reply` is null if the first request failed. Then
   * the server handles this one normally.
   */
  | { readonly type: "held"; readonly reply: Promise<Reply | null> }
  /**
   * The key belongs to another request (draft-ietf-httpapi-idempotency-key-header-07 §2.7 says
   * 422).
   */
  | { readonly type: "mismatch" }

export interface Replies {
  recall(policy: ReplayPolicy, request: RequestIdentity): Recall
  /**
   * Starts to remember a response. The caller must call the returned function once, with null if
   * the request failed.
   */
  hold(policy: ReplayPolicy, request: RequestIdentity): (reply: Reply | null) => void
}

interface KeptReply {
  readonly fingerprint: string
  readonly reply: Promise<Reply | null>
  /** Null until the first request was answered. */
  answeredAtMs: number | null
}

export function createReplies(): Replies {
  const held = new Map<string, KeptReply>()

  return {
    recall(policy, request) {
      const name = nameOf(policy, request)
      const entry = name === null ? undefined : held.get(name)
      if (entry === undefined) return { type: "unknown" }
      if (entry.fingerprint !== fingerprintOf(request)) {
        return policy.type === "idempotent" ? { type: "mismatch" } : { type: "unknown" }
      }
      if (policy.type === "grace" && entry.answeredAtMs !== null) {
        const age = Date.now() - entry.answeredAtMs
        if (age >= policy.windowSeconds * 1000) return { type: "unknown" }
      }
      return { type: "held", reply: entry.reply }
    },
    hold(policy, request) {
      const name = nameOf(policy, request)
      if (name === null) return () => {}
      let settle: (reply: Reply | null) => void = () => {}
      const reply = new Promise<Reply | null>((resolve) => {
        settle = resolve
      })
      const entry: KeptReply = { fingerprint: fingerprintOf(request), reply, answeredAtMs: null }
      held.set(name, entry)
      return (result) => {
        entry.answeredAtMs = Date.now()
        if (result === null) held.delete(name)
        settle(result)
      }
    },
  }
}

function nameOf(policy: ReplayPolicy, request: RequestIdentity): string | null {
  if (policy.type === "idempotent" && request.idempotencyKey !== null) {
    return `key:${request.idempotencyKey}`
  }
  return policy.type === "grace" && policy.answers === "same"
    ? `token:${request.refreshToken}`
    : null
}

function fingerprintOf(request: RequestIdentity): string {
  return createHash("sha256").update(`${request.authorization}\n${request.body}`).digest("hex")
}
