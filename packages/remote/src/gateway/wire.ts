/**
 * The protocol between a gateway (`quorate gateway`) and its clients: the requests, the events, and
 * how both name a token. `client.ts` is the client for programs and web pages. Web pages load
 * this file, so it imports no module of Node.
 */

import { createParser } from "eventsource-parser"

import { publicKeyFromMemberId } from "#status/member-id"
import type { TokenVersion, Demand } from "#internal/core/refresh/types"
import { count, type Fields, checkIsObject, finite, longText, text } from "#internal/io/wire/shape"
import { TIME_FIELD_NAMES } from "#internal/io/wire/status-fields"

export interface GatewayRequest {
  readonly method: "GET" | "POST"
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string
}

export const EVENTS_REQUEST: GatewayRequest = { method: "GET", path: "/v1/events" }
export const STATUS_REQUEST: GatewayRequest = { method: "GET", path: "/v1/status" }

/**
 * Returns the name of a token, which is its epoch and generation in quotation marks, as HTTP
 * requires. Pass null if the caller has no token.
 */
export function etagOf(version: TokenVersion | null): string {
  const { epoch, generation } = version ?? { epoch: 0, generation: 0 }
  return `"${epoch}.${generation}"`
}

/**
 * Makes a request for another token than the one with the ETag `known`. For the gateway this shows that the account is in
 * use, and it refreshes the token if necessary.
 *
 * @param waitSeconds - if set, the gateway only waits for the next token, and doesn't start a
 *   refresh.
 */
export function tokenRequest(known: string, waitSeconds?: number): GatewayRequest {
  const query = waitSeconds === undefined ? "" : `?wait=${waitSeconds}`
  return { method: "GET", path: `/v1/token${query}`, headers: { "if-none-match": known } }
}

/** Makes a request for a token that is newer than this version. */
export function refreshRequest({ epoch, force, generation }: Demand): GatewayRequest {
  const body = JSON.stringify({ epoch, force, generation })
  return { method: "POST", path: "/v1/refresh", body }
}

export interface MemberList {
  /** Empty until the gateway's member has read its log. */
  readonly members: readonly { readonly id: string }[]
}

/**
 * True if two statuses are of different clusters, whose versions can't be compared. A device gets
 * new keys whenever it joins or founds one.
 */
export function isOtherCluster(a: MemberList, b: MemberList): boolean {
  const keys = new Set(a.members.map(({ id }) => publicKeyFromMemberId(id)))
  const isKnown = keys.size > 0 && b.members.length > 0
  return isKnown && !b.members.some(({ id }) => keys.has(publicKeyFromMemberId(id)))
}

/** True if the gateway rejects this client. Asking again doesn't help then. */
export function isRefusal(status: number | null): status is 401 | 403 {
  return status === 401 || status === 403
}

/** The longest event, in characters. A token, or a status with all its members, is much shorter. */
const EVENT_LENGTH_MAX = 1_048_576

/**
 * Reads a stream of events in pieces. A piece may end in the middle of an event.
 *
 * @returns a function for the next piece. It throws if the text isn't a stream of events, or if
 *   `tell` throws.
 */
export function eventReader(tell: (type: string, value: unknown) => void): (text: string) => void {
  const parser = createParser({
    maxBufferSize: EVENT_LENGTH_MAX,
    onEvent: ({ data, event }) => event !== undefined && tell(event, JSON.parse(data)),
    onError({ type }) {
      if (type === "max-buffer-size-exceeded") throw new TypeError("an event is not terminated")
    },
  })
  return (text) => parser.feed(text)
}

/** Converts a status or a member from JSON, as `session/features/status/json.ts` writes it. */
export function fromJson(json: Fields): Fields {
  const named = Object.entries(json).map(([key, value]) => {
    const name = key.replace(/_[a-z]/g, ([, letter = ""]) => letter.toUpperCase())
    return [
      name,
      TIME_FIELD_NAMES.has(name) && typeof value === "number" ? value * 1_000 : value,
    ] as const
  })
  return Object.fromEntries(named)
}

/** A token from a gateway. Its times count from now, so the gateway's clock doesn't matter. */
export interface GatewayToken extends TokenVersion {
  readonly accessToken: string
  readonly tokenType: string
  readonly leftMs: number
  /** What the caller asked for and this token doesn't meet. Undefined if there is nothing. */
  readonly unmet: unknown
  /** With `unmet`: how long the gateway keeps this token before it may refresh for that caller. */
  readonly heldMs: number
}

/**
 * Returns null if there is no login.
 *
 * @throws if a gateway could not have sent this JSON.
 */
export function tokenFromJson(value: unknown): GatewayToken | null {
  const from = checkIsObject(value, "token")
  const { access_token: accessToken, unmet } = from
  if (accessToken === null) return null
  const ms = (name: string): number => finite(from[name], name) * 1_000
  const leftMs = ms("expires_in")
  return {
    accessToken: longText(accessToken, "access_token"),
    tokenType: text(from["token_type"], "token_type"),
    generation: count(from["generation"], "generation"),
    epoch: count(from["epoch"], "epoch"),
    leftMs,
    unmet,
    heldMs: unmet === undefined ? 0 : ms("refreshable_at") - ms("expires_at") + leftMs,
  }
}
