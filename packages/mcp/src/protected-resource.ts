/**
 * Finds out at which authorization server the users of an API have to log in (RFC 9728). MCP
 * servers use this. This file decides which documents to ask for, and what to trust in them. An API
 * may name any authorization server, but may not give itself the name of another API.
 */

import {
  allowInsecureRequests,
  customFetch,
  protectedResourceRequest,
  WWWAuthenticateChallengeError,
} from "oauth4webapi"

import { QuorateError, refusedError, retryableError } from "#base/errors"
import { quoteUrl } from "#base/shown-url"
import { causeOfStatus, isOutage } from "#oauth/answers/http-status"
import { isJsonObject, parseJson } from "#oauth/json"
import { errorCodeFor } from "#internal/io/oauth/metadata"
import { sendSmallRequest } from "#http/small-request"
import { isEndpointAllowedForIssuer } from "#http/target"

export interface ProtectedResource {
  /** The API's own name. Requests for its tokens contain this name (RFC 8707). */
  readonly resource: string
  /**
   * The authorization server's issuer. Null if the API doesn't describe itself. According to the
   * MCP protocol of 2025-03-26, the authorization server then has the same address as the API.
   */
  readonly issuer: string | null
  /** The scopes that the API's clients usually ask for. */
  readonly scopes: readonly string[]
  /** True if the API accepts only tokens that are bound to a key (DPoP). */
  readonly isBound: boolean
}

/** What the response to a rejected request says. */
export interface Challenge {
  /** The address of the document in which the API describes itself. */
  readonly metadataUrl: string | null
  /** The scope that the token needs for this request. */
  readonly scope: string | null
}

const TIMEOUT_MS = 10_000
const NO_CHALLENGE: Challenge = { metadataUrl: null, scope: null }
const WELL_KNOWN = "/.well-known/oauth-protected-resource"

/** Reads the header `WWW-Authenticate`. Never throws, whatever the header contains. */
export async function readChallenge(header: string): Promise<Challenge> {
  const headers = { "www-authenticate": header }
  const refusal = async (): Promise<Response> => new Response(null, { headers, status: 401 })
  try {
    // oauth4webapi can only read this header from a response. So give it a made-up response to a
    // request that is never sent.
    const url = new URL("https://api.invalid")
    await protectedResourceRequest("none", "GET", url, undefined, null, {
      [customFetch]: refusal,
      [allowInsecureRequests]: false,
    })
    return NO_CHALLENGE
  } catch (error) {
    if (!(error instanceof WWWAuthenticateChallengeError)) return NO_CHALLENGE
    const parameters = error.cause.map((challenge) => challenge.parameters)
    const first = (name: "resource_metadata" | "scope"): string | null =>
      parameters.map((fields) => fields[name]).find((value) => typeof value === "string") ?? null
    return { metadataUrl: first("resource_metadata"), scope: first("scope") }
  }
}

/**
 * @param url the API's address.
 * @throws QuorateError `DISCOVERY_FAILED` if the API can't be reached, or has an outage.
 *   `LOGIN_FAILED` if the API says that it has another address, or if its authorization server has
 *   no secure address.
 */
export async function protectedResource(
  url: URL,
  { metadataUrl }: Challenge,
  signal?: AbortSignal,
): Promise<ProtectedResource> {
  const path = url.pathname === "/" ? "" : url.pathname.replace(/\/$/, "")
  const documentUrls = [
    metadataUrl,
    `${url.origin}${WELL_KNOWN}${path}`,
    `${url.origin}${WELL_KNOWN}`,
  ]
  const failures: string[] = []
  for (const documentUrl of new Set(documentUrls)) {
    if (documentUrl === null || !isEndpointAllowedForIssuer(url.href, documentUrl)) continue
    const document = await documentAt(documentUrl, url, signal)
    if (typeof document !== "string") return checkDocument(document, url)
    failures.push(document)
  }
  const statusCause = failures.find(isOutage)
  if (statusCause !== undefined) {
    const message = `the metadata of ${quoteUrl(url.href)} is not available at the moment (${statusCause})`
    const hint = "Try again later."
    throw new QuorateError("DISCOVERY_FAILED", "retryable", message, { hint, statusCause })
  }
  return { resource: canonicalName(url), issuer: null, scopes: [], isBound: false }
}

/** Returns the document, or else the HTTP status as a cause. */
async function documentAt(
  documentUrl: string,
  api: URL,
  signal?: AbortSignal,
): Promise<Readonly<Record<string, unknown>> | string> {
  const late = AbortSignal.timeout(TIMEOUT_MS)
  const ended = signal === undefined ? late : AbortSignal.any([signal, late])
  try {
    const answer = await sendSmallRequest(documentUrl, { accept: "application/json" }, ended)
    const document = parseJson(await answer.text())
    return answer.status === 200 && isJsonObject(document) ? document : causeOfStatus(answer.status)
  } catch (error) {
    signal?.throwIfAborted()
    const message = `${quoteUrl(api.origin)} cannot be reached (${errorCodeFor(error)})`
    throw retryableError("DISCOVERY_FAILED", message, "Check the address and the network.")
  }
}

function checkDocument(document: Readonly<Record<string, unknown>>, url: URL): ProtectedResource {
  const { authorization_servers: servers, resource, scopes_supported: scopes } = document
  const named = typeof resource === "string" ? resource : canonicalName(url)
  if (!isOwnName(named, url)) {
    const message = `${quoteUrl(url.href)} identifies itself as ${quoteUrl(named)}`
    throw refusedError(
      "LOGIN_FAILED",
      message,
      "Check the address. A token for another address must not be sent here.",
    )
  }
  const texts = (value: unknown): readonly string[] =>
    Array.isArray(value) ? value.filter((item) => typeof item === "string") : []
  const isBound = document["dpop_bound_access_tokens_required"] === true
  const [first = null] = texts(servers)
  const issuer =
    texts(servers).find((server) => isEndpointAllowedForIssuer(url.href, server)) ?? null
  if (issuer === null && first !== null) {
    const message = `${quoteUrl(url.href)} sends users to ${quoteUrl(first)} to log in, which isn't a secure address`
    throw refusedError("LOGIN_FAILED", message, "Ask the API's operator to use an https: address.")
  }
  return { resource: named, issuer, scopes: texts(scopes), isBound }
}

/**
 * True if `resource` is the API's address or a folder above it. An API that gives itself another
 * API's name could otherwise collect tokens for that API.
 */
function isOwnName(resource: string, url: URL): boolean {
  const named = URL.parse(resource)
  if (named === null || named.origin !== url.origin) return false
  const folder = named.pathname.replace(/\/$/, "")
  return url.pathname === folder || url.pathname.startsWith(`${folder}/`)
}

/**
 * Returns the canonical name of an API. It has no fragment, and no slash if the path is empty (MCP,
 * "Canonical Server URI").
 */
function canonicalName(url: URL): string {
  return `${url.origin}${url.pathname === "/" ? "" : url.pathname}${url.search}`
}
