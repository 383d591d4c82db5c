/**
 * Finds an issuer's endpoints (RFC 8414, or OpenID Connect Discovery if the server has only that).
 * This file decides which documents to ask for, and what to trust in them: the issuer must be the
 * expected one, and the connection to each endpoint must be safe for tokens.
 */

import type { AuthorizationServer } from "oauth4webapi"
import { errorCauseChain, errorCodeOrNull, QuorateError } from "../../core/base/errors.ts"
import { quoteUrl } from "../../core/base/shown-url.ts"
import { isOutage, meaningOfCause } from "../../core/oauth/answers/http-status.ts"
import { formatsFor } from "../../core/oauth/request-format.ts"
import { isCauseCode } from "../../core/oauth/cause.ts"
import { endpointsOf, findServer } from "../../core/oauth/servers/find.ts"
import type { Endpoints, KnownServer } from "../../core/oauth/servers/known-server.ts"
import { isSameIssuer, looksLikeEntra } from "./issuer.ts"
import { endpointsToMetadata, withKnownFacts } from "./known-endpoints.ts"
import { parseCause } from "../../core/refresh/causes.ts"
import { describeStage } from "../../core/status/describe.ts"
import { permanentFailureOf } from "../../core/status/fail-fast.ts"
import {
  type DocumentOptions,
  type FoundDocument,
  documentAddresses,
  readMetadata,
} from "./metadata-document.ts"
import { isEndpointAllowedForIssuer, parseTarget } from "../http/target.ts"
import { withConnectionHint } from "../http/proxy.ts"

const TIMEOUT_MS = 10_000

interface MetadataOptions extends Partial<DocumentOptions> {
  /** What is known of the server with this issuer. @defaultValue `core/oauth/servers` */
  readonly known?: ((issuer: string) => KnownServer | null) | undefined
  /** Endpoints that the user set. They take precedence. */
  readonly endpoints?: Endpoints | undefined
  /**
   * True if an API named the issuer, and not the user. If the server then gives itself another
   * name, that name is looked up instead. This is safe, because the API could have named any server
   * anyway.
   */
  readonly mayBeRenamed?: boolean | undefined
  /** Asked if the document can't be had for now, unless one names another issuer. */
  readonly fallback?: (() => Promise<ServerMetadata | null>) | undefined
}

/** The endpoints that quorate uses, checked. */
export interface ServerMetadata {
  readonly server: AuthorizationServer
  /** The name under which the server's metadata is found again. */
  readonly issuer: string
  /** The endpoint for refreshes. A few servers have another one for codes. */
  readonly tokenEndpoint: string
  /** Null if the server can't revoke tokens (RFC 7009), or if its endpoint isn't safe to use. */
  readonly revocationEndpoint: string | null
  /** What else quorate knows about the server's product. */
  readonly known: KnownServer | null
}

/**
 * @throws QuorateError `DISCOVERY_FAILED`, retryable. The message names the issuer and a code. Of
 *   the response, it quotes only an address that can't be used.
 */
export async function discover(
  issuer: string,
  options: MetadataOptions = {},
): Promise<ServerMetadata> {
  if (!URL.canParse(issuer) || typeof parseTarget(issuer) === "string") {
    throw discoveryFailed(
      issuer,
      "INSECURE_URL",
      "Use an https: issuer; http: is for loopback only.",
    )
  }
  const known = (options.known ?? findServer)(issuer)
  const causes: unknown[] = []
  const failures: unknown[] = []
  for (const format of formatsFor("metadata", options.format)) {
    try {
      return await findMetadata(issuer, known, { ...options, format }, failures)
    } catch (error) {
      causes.push(error)
      if (UNREACHED.test(errorCodeFor(error))) break
    }
  }
  const isWrong = failures.some((error) => error instanceof QuorateError)
  const saved =
    !isWrong && failures.map(errorCodeFor).some(isUnavailable) && (await options.fallback?.())
  if (saved) return saved
  const token = options.endpoints?.token ?? known?.endpoints?.token
  if (token !== undefined && causes.map(errorCodeFor).some(meansNoMetadata))
    return checkMetadata(issuer, { issuer }, known, options.endpoints)
  const [cause] = causes
  if (cause instanceof QuorateError) throw cause
  const code = errorCodeFor(cause)
  if (REFUSED.has(meaningOfCause(code))) throw metadataRefused(issuer, code)
  const check = code.startsWith("http_4") ? "the issuer URL" : "the issuer URL and the network"
  const usual = isOutage(code) ? "Try again later." : `Check ${check}. ${HINT}`
  const hint = code === "EAI_AGAIN" ? "Check the network." : (hintForErrorCode(code) ?? usual)
  throw discoveryFailed(issuer, code, withConnectionHint(hint, code))
}

/**
 * Tries each address of the document.
 *
 * @param failures gets the error of each address.
 * @throws the error that says most.
 */
async function findMetadata(
  issuer: string,
  known: KnownServer | null,
  options: MetadataOptions,
  failures: unknown[],
): Promise<ServerMetadata> {
  const { format, seen, timeoutMs = TIMEOUT_MS } = options
  let cause: unknown = null
  for (const place of documentAddresses(new URL(issuer))) {
    try {
      const answer = await readMetadata(place, issuer, { format, seen, timeoutMs })
      const own = answer.server.issuer
      if (isIssuer(issuer, answer)) {
        const product = known ?? findServer(issuer, answer.server)
        return checkMetadata(issuer, answer.server, product, options.endpoints)
      }
      if (options.mayBeRenamed !== true || !isEndpointAllowedForIssuer(issuer, own))
        throw otherIssuer(issuer, own)
      return await discover(own, { ...options, format: undefined, mayBeRenamed: false })
    } catch (error) {
      failures.push(error)
      // Keep the first error that isn't about a missing document, because it says more.
      if (cause === null || MISSING.test(errorCodeFor(cause))) cause = error
      // After a time-out, the next document would take just as long.
      if (errorCodeFor(error).endsWith("TIMEOUT")) break
    }
  }
  throw cause
}

const REFUSED: ReadonlySet<string | null> = new Set(["refused", "forbidden", "unclear-refusal"])
const MISSING = /^http_4(?:04|10)$/
/** Errors of the network, as Node calls them. */
const UNREACHED = /^(?:E[A-Z]+|EAI_AGAIN|TIMEOUT|PROXY_\w+)$/
const HINT =
  "Correct a wrong URL with `issuer`. For a server without metadata, name its endpoints with `{ tokenEndpoint, authorizationEndpoint }`."
/** A server behind a proxy that terminates TLS may not know that its public address has https. */
export const INSECURE_METADATA_HINT =
  "Codes and tokens need https. The server's administrator has to set its public URL, or let it trust its reverse proxy's forwarded headers."

/** True after a failed connection, a timeout, a 429 or a 5xx. */
function isUnavailable(code: string): boolean {
  return UNREACHED.test(code) || code.endsWith("TIMEOUT") || isOutage(code)
}

/**
 * True if the server answered but has no metadata. An error of oauth4webapi (`OAUTH_...`) means
 * that the response was another kind of document.
 */
function meansNoMetadata(code: string): boolean {
  return MISSING.test(code) || /^OAUTH_|REDIRECT/.test(code)
}

function isIssuer(issuer: string, { server, url }: FoundDocument): boolean {
  const own = server.issuer
  const { origin } = new URL(url)
  // If there was a redirect to another server, that server must call itself by its own address.
  const isNamed = origin !== new URL(issuer).origin && origin === new URL(own).origin
  return isNamed || isSameIssuer(issuer, own) || isWithoutPath(new URL(issuer), server)
}

/**
 * True if the issuer that was asked for or the server's own name has no path, and the server's
 * addresses are all on the same host. Codes and tokens then stay on that host.
 */
function isWithoutPath(asked: URL, server: AuthorizationServer): boolean {
  const { authorization_endpoint: page, issuer, token_endpoint: token } = server
  const isBare = [asked.href, issuer].some((text) => URL.parse(text)?.pathname === "/")
  return (
    isBare &&
    [issuer, page, token].every((text) => URL.parse(text ?? issuer)?.origin === asked.origin)
  )
}

/**
 * True if the metadata was accepted only by the tenant exception (`issuer.ts`), although the issuer
 * doesn't look like Entra ID's. A new login rejects it.
 */
export function namesOtherTenant({ issuer, server }: ServerMetadata): boolean {
  const isAccepted = (mayNameTenant: boolean): boolean =>
    isSameIssuer(issuer, server.issuer, mayNameTenant) || isWithoutPath(new URL(issuer), server)
  return isAccepted(true) && !isAccepted(looksLikeEntra(issuer))
}

/** Like {@link discover}, for a new login. */
export async function discoverForLogin(
  issuer: string,
  options: MetadataOptions,
): Promise<ServerMetadata> {
  const metadata = await discover(issuer, options)
  if (namesOtherTenant(metadata)) throw otherIssuer(issuer, metadata.server.issuer)
  return metadata
}

export function checkMetadata(
  issuer: string,
  document: AuthorizationServer,
  known: KnownServer | null,
  endpoints: Endpoints = {},
): ServerMetadata {
  const server = { ...withKnownFacts(document, known), ...endpointsToMetadata(endpoints) }
  const tokenEndpoint =
    endpoints.token ?? endpointsOf(known, issuer).refresh ?? server.token_endpoint
  const { revocation_endpoint: revocation } = server
  if (typeof tokenEndpoint !== "string")
    throw discoveryFailed(issuer, "NO_TOKEN_ENDPOINT", `Check the issuer URL. ${HINT}`)
  if (!isEndpointAllowedForIssuer(issuer, tokenEndpoint))
    throw insecureTokenEndpoint(issuer, tokenEndpoint)
  const revocable = revocation !== undefined && isEndpointAllowedForIssuer(issuer, revocation)
  const revocationEndpoint = revocable ? revocation : null
  return { issuer, server, tokenEndpoint, revocationEndpoint, known }
}

function insecureTokenEndpoint(issuer: string, endpoint: string): QuorateError {
  const message = `the metadata of ${quoteUrl(issuer)} names an insecure token endpoint, ${quoteUrl(endpoint)}`
  return new QuorateError("DISCOVERY_FAILED", "retryable", message, {
    hint: `${INSECURE_METADATA_HINT} Until then, name the https endpoints with \`{ tokenEndpoint, authorizationEndpoint }\`.`,
    statusCause: "NO_TOKEN_ENDPOINT",
  })
}

function otherIssuer(issuer: string, own: string): QuorateError {
  const message = `${quoteUrl(issuer)} reports that its issuer is ${quoteUrl(own)}`
  return new QuorateError("DISCOVERY_FAILED", "retryable", message, {
    hint: isEndpointAllowedForIssuer(issuer, own)
      ? "If this is the server that you mean, use that URL, with `issuer`. If it is an internal address, the server's administrator has to set its public URL."
      : INSECURE_METADATA_HINT,
    statusCause: "wrong_issuer",
  })
}

/** Its cause isn't the HTTP status, because that would mean a rejected refresh. */
function metadataRefused(issuer: string, code: string): QuorateError {
  const message = `${quoteUrl(issuer)} rejected the request for its metadata (${code})`
  return new QuorateError("DISCOVERY_FAILED", "retryable", message, {
    hint: `Check the issuer URL. ${HINT} If the server wants a key, check the provider's headers.`,
    statusCause: "metadata_refused",
  })
}

function discoveryFailed(issuer: string, code: string, hint: string): QuorateError {
  const name = quoteUrl(issuer)
  let message = `no metadata found for ${name} (${code})`
  if (parseCause(code).type === "certificate")
    message = `${name} cannot be reached securely (${code})`
  if (UNREACHED.test(code)) message = `${name} cannot be reached (${code})`
  if (isOutage(code)) message = `${name} is not available at the moment (${code})`
  if (code === "EAI_AGAIN")
    message = `${name} can't be found: its name could not be resolved (${code})`
  const statusCause = meansNoMetadata(code) ? "no_metadata" : code
  return new QuorateError("DISCOVERY_FAILED", "retryable", message, { hint, statusCause })
}

/**
 * Returns what to do about a certificate or a proxy, in the words that the status uses. Null for
 * any other error.
 */
export function hintForErrorCode(code: string): string | null {
  if (permanentFailureOf(code) !== "fault" && !code.startsWith("PROXY_")) return null
  return describeStage({ stage: "connecting", cause: code, suspects: [], members: [] }).action
}

/**
 * Returns a short code of the error or of its cause. Errors of oauth4webapi contain the whole
 * response, which must not be passed on.
 */
export function errorCodeFor(error: unknown): string {
  const codes = errorCauseChain(error).map((one) =>
    one.name === "TimeoutError" ? "TIMEOUT" : errorCodeOrNull(one),
  )
  return codes.find((code) => code !== null && isCauseCode(code)) ?? "UNKNOWN"
}
