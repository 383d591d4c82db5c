/**
 * Handles requests before the real token endpoint does. Counts them, simulates the requested
 * faults, and repeats answers if the policy does. oidc-provider decides about the tokens.
 */

import { createHash } from "node:crypto"

import type { KoaContextWithOIDC, Provider } from "oidc-provider"
import { peekBody } from "../../packages/server-plugin/src/peek-body.ts"
import type { Ending, Tally } from "./tally.ts"
import { pause } from "./pause.ts"
import { createReplies, type Replies, type Reply, type RequestIdentity } from "./replies.ts"
import type { TokenStore } from "./store.ts"
import type { AuthorizationServerKnobs, AuthorizationServerOptions } from "./types.ts"

interface Desk {
  readonly knobs: AuthorizationServerKnobs
  readonly options: AuthorizationServerOptions
  readonly tally: Tally
  readonly store: TokenStore
  readonly replies: Replies
}

export function watchTokenRequests(provider: Provider, parts: Omit<Desk, "replies">): void {
  const desk: Desk = { ...parts, replies: createReplies() }
  provider.use(async (context, next) => {
    const ctx = context as KoaContextWithOIDC
    if (ctx.method !== "POST" || ctx.path !== "/token") return next()
    const body = await peekBody(ctx.req)
    const form = new URLSearchParams(body ?? "")
    const refreshToken = form.get("refresh_token")
    if (form.get("grant_type") !== "refresh_token" || refreshToken === null) return next()
    // Clients send an invented token to get a nonce.
    if (desk.options.dpop === true && !desk.store.hasIssued(refreshToken)) return next()
    const request: RequestIdentity = {
      refreshToken,
      body: body ?? "",
      authorization: ctx.get("authorization"),
      idempotencyKey: ctx.get("idempotency-key") || null,
    }
    const token = desk.tally.numberOf(refreshToken)
    let ending: Ending = "failed"
    const posts = desk.tally.arrived(token)
    try {
      desk.options.onRequest?.({ token, posts })
      ending = await serve(desk, ctx, request, token, next)
    } finally {
      desk.tally.ended(ending)
    }
    if (ending === "refreshed" || ending === "replayed") dropReply(desk.knobs, ctx)
    return undefined
  })
  provider.use(async (context, next) => {
    const ctx = context as KoaContextWithOIDC
    await next()
    const accessToken = ctx.path === "/me" ? ctx.oidc.entities.AccessToken : undefined
    if (ctx.status === 200 && accessToken !== undefined) {
      parts.store.accessTokenUsed(accessToken.jti)
    }
  })
}

async function serve(
  desk: Desk,
  ctx: KoaContextWithOIDC,
  request: RequestIdentity,
  token: number,
  next: () => Promise<unknown>,
): Promise<Ending> {
  const { knobs, tally, replies, options } = desk
  if (turnAway(knobs, ctx)) return "turned-away"
  tally.reachedGrant(token)

  const policy = knobs.replayPolicy
  const recall = replies.recall(policy, request)
  if (recall.type === "mismatch") {
    answer(ctx, 422, { error: "idempotency_key_reused" })
    options.onReject?.({ token, status: 422, error: "idempotency_key_reused" })
    return "rejected"
  }
  if (recall.type === "held") {
    const reply = await recall.reply
    if (reply !== null && desk.store.familyLives(String(reply["refresh_token"]))) {
      answer(ctx, 200, reply)
      ctx.set("idempotency-replayed", "true")
      return "replayed"
    }
  }

  const settle = recall.type === "unknown" ? replies.hold(policy, request) : () => {}
  let reply: Reply | null = null
  try {
    reply = await grant(desk, ctx, token, next)
  } finally {
    settle(reply)
  }
  if (reply === null) return ctx.status >= 500 ? "failed" : "rejected"
  await pause(() => knobs.delayAfterCommitMs)
  return "refreshed"
}

/**
 * Lets the real server handle the request.
 *
 * @returns its response, or null if it rejected or failed.
 */
async function grant(
  desk: Desk,
  ctx: KoaContextWithOIDC,
  token: number,
  next: () => Promise<unknown>,
): Promise<Reply | null> {
  const { tally, options, knobs } = desk
  const startedAt = performance.now()
  const delayMs = knobs.rotate ? knobs.delayBeforeCommitMs : 0
  await next()
  const reply = isObject(ctx.body) ? ctx.body : {}
  if (ctx.status !== 200) {
    const event = { token, status: ctx.status, error: String(reply["error"]) }
    if (ctx.status < 500) options.onReject?.(event)
    return null
  }
  tally.refreshTook(Math.max(0, performance.now() - startedAt - delayMs))
  const { RefreshToken, RotatedRefreshToken, AccessToken } = ctx.oidc.entities
  if (RotatedRefreshToken && RefreshToken && AccessToken) {
    desk.store.link(RotatedRefreshToken.jti, RefreshToken.jti, AccessToken.jti)
  }
  const [access, refresh] = [String(reply["access_token"]), String(reply["refresh_token"])]
  // The new token gets its number here, even if there is no listener.
  const successor = tally.numberOf(refresh)
  const hashes = { access: sha256(access), refresh: sha256(refresh) }
  options.onCommit?.({ token, successor, hashes })
  return reply
}

function turnAway(knobs: AuthorizationServerKnobs, ctx: KoaContextWithOIDC): boolean {
  const { turnAway: fault } = knobs
  if (fault === null || fault.remaining <= 0) return false
  fault.remaining -= 1
  answer(ctx, fault.status, { error: fault.error ?? "temporarily_unavailable" })
  if (fault.retryAfter !== null) ctx.set("retry-after", fault.retryAfter)
  return true
}

function answer(ctx: KoaContextWithOIDC, status: number, body: Reply): void {
  ctx.status = status
  ctx.set("cache-control", "no-store")
  ctx.body = body
}

function dropReply(knobs: AuthorizationServerKnobs, ctx: KoaContextWithOIDC): void {
  const drop = knobs.dropReplyAfterCommit
  if (drop === false || drop === 0) return
  if (typeof drop === "number") knobs.dropReplyAfterCommit = drop - 1
  ctx.respond = false
  ctx.req.socket.resetAndDestroy()
}

function sha256(text: string): string {
  return createHash("sha256").update(text).digest("hex")
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null
}
