/**
 * Decides which requests the gateway admits, and which accounts a client may use. Only the headers
 * of a request count, and nothing else has been read yet. A web page in this machine's browser can
 * send requests here too, so this file also makes sure that no page gets a token without its user's
 * consent.
 *
 * Everything that belongs to an account needs a {@link Permit} (see `accounts.ts`), and only
 * {@link admit} and {@link admitPlaceholder} make permits.
 */

import type { IncomingHttpHeaders } from "node:http"
import { isIP } from "node:net"

import { tryOrNull } from "#base/errors"
import type { CloseEmitter, CountRequest } from "./client-limits.ts"
import type { Client, Clients, Right } from "./clients.ts"
import { type Problem, problem } from "./problem.ts"

export interface AccessControlContext {
  readonly clients: Clients
  readonly countRequest: CountRequest
  /** The account of the gateway's own login. */
  readonly own: string
  /**
   * The names by which clients may call the gateway, besides `localhost` and addresses. Null if any
   * name will do, because no browser can reach a socket file.
   */
  readonly hosts: ReadonlySet<string> | null
  /** The web origins whose pages may send requests, besides the gateway's own. */
  readonly origins: ReadonlySet<string>
  /** True if the gateway is served over TLS. */
  readonly secure: boolean
}

/** What {@link checkRequestOrigin} needs to know about an HTTP server. */
export type KnownHosts = Pick<AccessControlContext, "hosts" | "origins" | "secure">

export const SUBPROTOCOL = "quorate.v1"
const SECRET_SUBPROTOCOL = "bearer."

/**
 * Rejects requests from pages of other sites. Returns null if the request may continue.
 *
 * A page can make its own name point to 127.0.0.1 (DNS rebinding). Its origin is then the same as
 * the gateway's, but the `Host` header still has the page's name. Addresses need no list, because a
 * page that was loaded from an address comes from the machine with that address.
 */
export function checkRequestOrigin(
  headers: IncomingHttpHeaders,
  guarded: KnownHosts,
): Problem | null {
  const misnamed = checkHostHeader(headers, guarded)
  if (misnamed !== null) return misnamed
  const { host, origin } = headers
  if (origin !== undefined) {
    const own = `${guarded.secure ? "https" : "http"}://${host}`
    if (origin === own || guarded.origins.has(origin)) return null
    return problem("FOREIGN_ORIGIN", "pages of this origin are not allowed", "see --allow-origin")
  }
  // Check another header too, because an image, a link or a form of another site sends no `Origin`.
  const site = headers["sec-fetch-site"]
  if (site !== "cross-site" && site !== "same-site") return null
  return problem("FOREIGN_ORIGIN", "pages of other sites are not allowed", "see --allow-origin")
}

/** The only check for the dashboard's page. The page isn't secret, so any site may link to it. */
export function checkHostHeader(
  { host = "" }: IncomingHttpHeaders,
  { hosts }: KnownHosts,
): Problem | null {
  if (hosts === null || isKnownHost(host, hosts)) return null
  return problem("FOREIGN_HOST", "the gateway does not accept this host name", "see --allow-host")
}

/**
 * Proves that a client has this right to this account. Only this file makes permits, so no route
 * can forget the check.
 */
class Permit<R extends Right = Right> {
  readonly client: string
  readonly account: string
  readonly right: R
  readonly #client: Client
  readonly #clients: Clients

  constructor(client: Client, clients: Clients, account: string, right: R) {
    this.client = client.name
    this.account = account
    this.right = right
    this.#client = client
    this.#clients = clients
  }

  /** False if the client's secret was revoked. */
  get holds(): boolean {
    return this.#clients.has(this.#client)
  }

  /** Revokes the client's secret, if that is possible. */
  revoke(): void {
    this.#clients.revoke?.(this.#client)
  }
}
export type { Permit }

/**
 * Admits a request that concerns an account, and counts it until it closes. Returns the reason if
 * the request is rejected.
 */
export function admit<R extends Right>(
  headers: IncomingHttpHeaders,
  request: CloseEmitter,
  guarded: AccessControlContext,
  right: R,
  account?: string,
): Permit<R> | Problem {
  const strange = checkRequestOrigin(headers, guarded)
  if (strange !== null) return strange
  const secret = secretOf(headers)
  if (secret === null) return problem("UNAUTHORIZED", "the client's secret is missing", HINT)
  const client = authorizeClient(secret, guarded, right, account)
  if (isProblem(client)) return client
  const refused = guarded.countRequest(client.name, request)
  const wanted = account ?? client.login ?? guarded.own
  return refused ?? new Permit(client, guarded.clients, wanted, right)
}

/** True if the headers have the secret of any client, whatever it may do. */
export function hasClientSecret(headers: IncomingHttpHeaders, clients: Clients): boolean {
  const secret = secretOf(headers)
  return secret !== null && tryOrNull(() => clients.clientWithSecret(secret)) !== null
}

function secretOf(headers: IncomingHttpHeaders): string | null {
  return /^bearer +([^ ]+) *$/i.exec(headers.authorization ?? "")?.[1] ?? subprotocolSecret(headers)
}

/**
 * Admits a program that sends a placeholder instead of a refresh token, to the placeholder's
 * account.
 *
 * @param isLocal true if the program runs on this machine. A program elsewhere needs a placeholder
 *   that was made for this gateway only.
 * @returns null if this gateway doesn't accept the placeholder.
 */
export function admitPlaceholder(
  placeholder: string,
  request: CloseEmitter,
  { clients, countRequest, own }: AccessControlContext,
  isLocal: boolean,
): Permit<"refresh"> | Problem | null {
  const client = clients.clientWithSecret(placeholder)
  if (client?.rights.includes("refresh") !== true) return null
  if (client.isForHere === true && !isLocal) return null
  const [account = client.login ?? own] = client.accounts ?? []
  return countRequest(client.name, request) ?? new Permit(client, clients, account, "refresh")
}

/** The only rule that says which secret has which right to which account. */
export function authorizeClient(
  secret: string,
  { clients, own }: AccessControlContext,
  right: Right,
  account?: string,
): Client | Problem {
  const client = clients.clientWithSecret(secret)
  if (client === null) return UNKNOWN_CLIENT_PROBLEM
  const { accounts, login, rights } = client
  const home = login ?? own
  const wanted = account ?? home
  const isWhole = rights.includes("use")
  if (!rights.includes(right) || (!isWhole && wanted !== home))
    return rights.includes("look") ? ONLY_LOOKS : UNKNOWN_CLIENT_PROBLEM
  const opens = login === undefined ? accounts?.includes(wanted) !== false : wanted === login
  return right === "read" || opens ? client : FOREIGN_ACCOUNT
}

export function isProblem(found: object): found is Problem {
  return "code" in found
}

const HINT = "`quorate gateway secret` prints one; send it as Authorization: Bearer SECRET"
/** The secret never belonged to a client, or it was revoked. */
export const UNKNOWN_CLIENT_PROBLEM: Problem = problem(
  "UNAUTHORIZED",
  "no client has this secret",
  HINT,
)

const ONLY_LOOKS: Problem = problem(
  "UNAUTHORIZED",
  "this secret is read-only: it gives access to /metrics, /v1/status and the dashboard",
  "`quorate gateway secret` without --look prints one with full access",
)
const FOREIGN_ACCOUNT = problem(
  "FOREIGN_ACCOUNT",
  "the client's secret gives no access to this account",
  "`quorate gateway secret --opens` selects the accounts",
)

/**
 * True if the client asks for a WebSocket. Clients also offer other protocols. `curl --http2` does,
 * for example. A server that doesn't speak them answers as usual.
 */
export function opensWebSocket({ upgrade }: IncomingHttpHeaders): boolean {
  return upgrade?.toLowerCase() === "websocket"
}

/**
 * Returns the secret from a WebSocket's subprotocol, because a browser can't set any other header
 * there.
 */
function subprotocolSecret(headers: IncomingHttpHeaders): string | null {
  if (!opensWebSocket(headers)) return null
  const secret = offeredProtocols(headers).find((name) => name.startsWith(SECRET_SUBPROTOCOL))
  return secret?.slice(SECRET_SUBPROTOCOL.length) ?? null
}

export function offeredProtocols(headers: IncomingHttpHeaders): readonly string[] {
  return (headers["sec-websocket-protocol"] ?? "").split(",").map((name) => name.trim())
}

/**
 * Returns the protocols that a client offers to the API behind the gateway. This leaves out the
 * gateway's own protocols, one of which has the client's secret.
 */
export function apiProtocols(headers: IncomingHttpHeaders): readonly string[] {
  return offeredProtocols(headers).filter(
    (name) => name !== "" && name !== SUBPROTOCOL && !name.startsWith(SECRET_SUBPROTOCOL),
  )
}

function isKnownHost(host: string, allowed: ReadonlySet<string>): boolean {
  const name = host.replace(/:\d{1,5}$/, "").toLowerCase()
  return name === "localhost" || isIP(name.replace(/^\[(.*)\]$/, "$1")) !== 0 || allowed.has(name)
}
