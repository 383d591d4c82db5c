/** What this process knows about access tokens: when it got them, and how APIs responded. */

import channels from "node:diagnostics_channel"
import type { ClientRequest, IncomingMessage } from "node:http"

import { tryOrNull } from "../../../../src/core/base/errors.ts"
import { tokenFields } from "../shared/fields.ts"
import { bearerToken } from "../shared/recognize.ts"
import type { KeptResponse } from "../shared/types.ts"
import { recordName } from "./record.ts"

/**
 * For this long, callers in one process that still have the old refresh token share a response.
 * One that asks later wants another access token, because an API has rejected the first.
 */
const STALE_CALLERS_MS = 10_000
const REMEMBERED_MAX = 1_000

/** The keys are record names, and the values are epoch ms. */
const returned = new Map<string, number>()
const rejected = new Map<string, number>()
let lastReturnedAt = 0
/**
 * The record name of the token that an API responded to last. If the process asks again after that,
 * the API may have rejected it with a status other than 401. A stale caller has used another token.
 */
let lastUsed: string | undefined
let isWatching = false

function remember(tokens: Map<string, number>, name: string | undefined): void {
  if (name === undefined || tokens.has(name)) return
  tokens.set(name, Date.now())
  if (tokens.size > REMEMBERED_MAX) tokens.delete(tokens.keys().next().value!)
}

function accessName(response: KeptResponse): string | undefined {
  const token = tokenFields(response).accessToken ?? response.next
  return token && recordName(token)
}

export function noteTokenReturned(response: KeptResponse): void {
  remember(returned, accessName(response))
  lastReturnedAt = Date.now()
}

/** @param authorization returns the request's header. Most responses don't need it. */
export function noteApiResponse(status: number | undefined, authorization: () => unknown): void {
  if (status !== 401 && Date.now() - lastReturnedAt >= STALE_CALLERS_MS) return
  const token = bearerToken(String(tryOrNull(authorization)))
  if (token === undefined) return
  lastUsed = recordName(token)
  if (status === 401) remember(rejected, lastUsed)
}

export function isRejected(name: string): boolean {
  return rejected.has(name)
}

/** False if this process needs another access token than that of the response. */
export function canReuseResponse(response: KeptResponse): boolean {
  const name = accessName(response) ?? ""
  if (rejected.has(name) || (returned.has(name) && lastUsed === name)) return false
  return Date.now() - (returned.get(name) ?? Infinity) < STALE_CALLERS_MS
}

interface FetchMessage {
  /** Names and values in turn. */
  readonly request: { readonly headers: readonly unknown[] }
  readonly response: { readonly statusCode: number }
}

/**
 * Notices each response that Node's `fetch` or `http` receives. Often only the OAuth library gets
 * the `fetch` of `refreshOnce`, and the calls of the API go another way.
 */
export function watchRejections(): void {
  if (isWatching) return
  isWatching = true
  channels.subscribe?.("undici:request:headers", (message) => {
    const { request, response } = message as FetchMessage
    noteApiResponse(response.statusCode, () => {
      const lines = request.headers.join("\n")
      return /^authorization\n(.*)/im.exec(lines)?.[1]
    })
  })
  channels.subscribe?.("http.client.response.finish", (message) => {
    const { request, response } = message as { request: ClientRequest; response: IncomingMessage }
    noteApiResponse(response.statusCode, () => request.getHeader("authorization"))
  })
}
