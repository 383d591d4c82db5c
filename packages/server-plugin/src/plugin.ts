/**
 * A plugin for `oidc-provider` that lets clients repeat a refresh. The same request gets the same
 * response until the new refresh token is used. The plugin decides how to answer each second use of
 * a refresh token, and refresh-concurrency.md beside it explains why. The server itself checks the
 * client each time, even if the response already exists.
 */

import type { IncomingMessage } from "node:http"
import { peekBody } from "./peek-body.ts"
import {
  responseRecordName,
  fingerprintOf,
  hasSameIdempotencyKey,
  decryptStoredResponse,
  type RefreshRequest,
  type StoredAnswer,
  encryptStoredResponse,
} from "./stored-answer.ts"
import { type TokenAdapter, type TokenRecords, unitOfWork, type Write } from "./unit-of-work.ts"

export type { Payload, TokenAdapter, TokenRecords, Write } from "./unit-of-work.ts"
export { sqliteTokens } from "./sqlite-tokens.ts"

export interface RefreshConcurrencyOptions {
  /** The store for the server's records. It must be able to write several records atomically. */
  readonly records: TokenRecords
  /**
   * For how many seconds after a rotation a request with the old refresh token is attributed to a
   * late client rather than to a thief.
   *
   * @defaultValue 60
   */
  readonly conflictSeconds?: number | undefined
  /** The path of the token endpoint. @defaultValue `/token` */
  readonly path?: string | undefined
}

/** The part of a Koa context that this plugin uses. */
interface Context {
  readonly method: string
  readonly path: string
  readonly req: IncomingMessage
  status: number
  body: unknown
  set(name: string, value: string): void
}

export interface RefreshConcurrency {
  /** Pass this as the `adapter` option of `oidc-provider`. */
  readonly adapter: (model: string) => TokenAdapter
  /** Pass this as the `discovery` option of `oidc-provider`. */
  readonly metadata: { readonly refresh_concurrency_supported: true }
  /** Pass this to `provider.use()`. */
  readonly middleware: (context: Context, next: () => Promise<unknown>) => Promise<void>
}

const MODEL = "RefreshAnswer"
const CONFLICT_SECONDS = 60
/** How long a response is kept if the server names no lifetime for the new refresh token. */
const ANSWER_SECONDS = 30 * 86_400
/**
 * The header `Idempotency-Key` should contain a structured string
 * (draft-ietf-httpapi-idempotency-key-header). Plain words are accepted too.
 */
const KEY = /^"?([\x21\x23-\x7e]{16,256})"?$/

export function refreshConcurrency(options: RefreshConcurrencyOptions): RefreshConcurrency {
  const { conflictSeconds = CONFLICT_SECONDS, path = "/token", records } = options
  const units = unitOfWork(records)
  const answers = records.adapter(MODEL)
  const tokens = records.adapter("RefreshToken")
  const stored = async ({ refreshToken }: RefreshRequest): Promise<StoredAnswer | undefined> =>
    (await answers.find(responseRecordName(refreshToken))) as unknown as StoredAnswer | undefined

  /**
   * Answers a request whose token has already been replaced. Resolves to false if the server should
   * decide as it would without this plugin.
   *
   * @param check lets the server check the client. Everything else that the server makes of the
   *   request is dropped.
   */
  const again = async (
    context: Context,
    request: RefreshRequest,
    old: StoredAnswer,
    check: () => Promise<unknown>,
  ): Promise<boolean> => {
    const successor = await tokens.find(old.successor)
    const isUsed = !successor || successor.consumed !== undefined
    if (!hasSameIdempotencyKey(old, request)) {
      // After `conflictSeconds` a request with the old token counts as a thief's, and the server
      // decides.
      const waitMs = old.answeredAtMs + conflictSeconds * 1_000 - Date.now()
      if (isUsed || waitMs < 0) return false
      refuse(context, 400, "refresh_conflict", "another request has refreshed this token just now")
      context.set("retry-after", String(Math.floor(waitMs / 1_000) + 1))
      return true
    }
    if (old.fingerprint !== fingerprintOf(request)) {
      refuse(context, 422, "idempotency_key_reused", "the key belongs to another request")
      return true
    }
    if (isUsed) {
      refuse(context, 400, "invalid_grant", "the refresh token after this one is in use")
      return true
    }
    await check()
    if (context.status !== 200) return true
    context.body = decryptStoredResponse(old, request)
    context.set("idempotency-replayed", "true")
    return true
  }

  return {
    adapter: (model) => units.adapter(model),
    metadata: { refresh_concurrency_supported: true },
    async middleware(context, next) {
      const request = await requestOf(context, path)
      if (request === null) {
        await next()
        return
      }
      const earlier = await stored(request)
      const check = (): Promise<unknown> => units.collect(next, request.refreshToken)
      if (earlier && (await again(context, request, earlier, check))) return
      const writes = await units.collect(next)
      if (context.status === 200) writes.push(answerWrite(request, context, writes))
      if (await records.commit(writes)) return
      // Another request with the same token was faster. The server has already checked this client.
      const first = await stored(request)
      if (first && (await again(context, request, first, async () => {}))) return
      refuse(context, 400, "invalid_grant", "the refresh token was used already")
    },
  }
}

/**
 * Returns null if this isn't a refresh, or has no `Idempotency-Key`. The server then answers as
 * usual.
 */
async function requestOf(context: Context, path: string): Promise<RefreshRequest | null> {
  const { headers } = context.req
  const idempotencyKey = KEY.exec(String(headers["idempotency-key"] ?? ""))?.[1]
  if (context.method !== "POST" || context.path !== path || idempotencyKey === undefined)
    return null
  const form = new URLSearchParams((await peekBody(context.req)) ?? "")
  const refreshToken = form.get("refresh_token")
  if (form.get("grant_type") !== "refresh_token" || refreshToken === null) return null
  return { form, idempotencyKey, refreshToken }
}

function answerWrite(request: RefreshRequest, context: Context, writes: readonly Write[]): Write {
  const body = context.body as Readonly<Record<string, unknown>>
  const token = writes.find((record) => record.type === "upsert" && record.model === "RefreshToken")
  const { expiresIn, payload } =
    token?.type === "upsert" ? token : { expiresIn: ANSWER_SECONDS, payload: {} }
  return {
    type: "upsert",
    model: MODEL,
    id: responseRecordName(request.refreshToken),
    // The `grantId` makes sure that the response is removed together with the login's other
    // records.
    payload: { ...encryptStoredResponse(request, body, Date.now()), grantId: payload.grantId },
    expiresIn,
  }
}

function refuse(context: Context, status: number, error: string, description: string): void {
  context.status = status
  context.set("cache-control", "no-store")
  context.body = { error, error_description: description }
}
