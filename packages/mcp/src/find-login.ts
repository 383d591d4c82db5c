/**
 * Finds out where a remote MCP server wants its callers to log in, in any version of the protocol.
 */

import { isQuorateError, retryableError, refusedError } from "#base/errors"
import { quoteUrl } from "#base/shown-url"
import { isOutage } from "#oauth/answers/http-status"
import { unreachableHostOf } from "#internal/core/refresh/causes"
import { discover, namesOtherTenant, type ServerMetadata } from "#internal/io/oauth/metadata"
import {
  type Challenge,
  protectedResource,
  type ProtectedResource,
  readChallenge,
} from "./protected-resource.ts"
import type { ProviderOptions } from "#api/types"
import { type TokenSource, HttpClient, type HttpRequest } from "./http-client.ts"
import { createBridgeMessage, RemoteError } from "./message.ts"
import { RemoteServer } from "./remote-server.ts"

/** What a caller already knows about the server. */
export interface ServerHints {
  /** The header `WWW-Authenticate` of a response that asked for a login. */
  readonly challenge?: string | undefined
  /** The user's own headers, which go with every request. */
  readonly headers?: HttpRequest["headers"] | undefined
}

export interface FoundLogin {
  readonly api: ProtectedResource
  readonly challenge: Challenge | null
  /** The name by which the authorization server was found. Its metadata may use another name. */
  readonly issuer: string
  readonly server: ServerMetadata["server"]
  /** Set if the server has no metadata. */
  readonly endpoints: Pick<ProviderOptions, "authorizationEndpoint" | "tokenEndpoint">
}

/**
 * Returns null if the server asks for no login.
 *
 * @throws QuorateError `DISCOVERY_FAILED`, `LOGIN_FAILED`.
 */
export async function findLogin(
  url: URL,
  known: ServerHints,
  signal: AbortSignal,
): Promise<FoundLogin | null> {
  const header = known.challenge ?? (await askForChallenge(url, known.headers ?? [], signal))
  const challenge = header === null ? null : await readChallenge(header)
  const api = await protectedResource(url, challenge ?? NO_CHALLENGE, signal)
  if (challenge === null && api.issuer === null) return null
  const named = api.issuer ?? url.origin
  try {
    const metadata = await discover(named, { mayBeRenamed: true })
    const { server } = metadata
    // The user can't correct an issuer that the API has named, so a login uses the server's own.
    const issuer = namesOtherTenant(metadata) ? server.issuer : metadata.issuer
    refuseWithoutPkce(issuer, server.code_challenge_methods_supported)
    return { api, challenge, issuer, server, endpoints: {} }
  } catch (error) {
    if (api.issuer !== null || !showsMissingMetadata(error)) throw error
    // If a server has no metadata, the protocol of 2025-03-26 says where its endpoints are, and
    // that they accept PKCE.
    return {
      api,
      challenge,
      issuer: named,
      server: { issuer: named, registration_endpoint: `${named}/register` },
      endpoints: { authorizationEndpoint: `${named}/authorize`, tokenEndpoint: `${named}/token` },
    }
  }
}

/** An outage or a failed connection doesn't show whether the server has metadata. */
function showsMissingMetadata(error: unknown): boolean {
  if (!isQuorateError(error) || error.code !== "DISCOVERY_FAILED") return false
  const { statusCause = "" } = error
  return !isOutage(statusCause) && unreachableHostOf(statusCause) === null
}

const NO_CHALLENGE: Challenge = { metadataUrl: null, scope: null }
/** How long the server may take to start, in ms. The user is waiting for it. */
const START_MS = 5_000

/**
 * Some servers let everybody begin a session, and ask for a login only when a tool is called. The
 * second message calls a tool that no server has, so it has no effect.
 */
const PROBES = [
  {
    id: 0,
    method: "initialize",
    params: {
      protocolVersion: "2025-11-25",
      capabilities: {},
      clientInfo: { name: "quorate", version: "1" },
    },
  },
  { id: 1, method: "tools/call", params: { name: "quorate-asks-for-a-login", arguments: {} } },
].map(createBridgeMessage)

/**
 * Returns the header `WWW-Authenticate` with which the server asks for a login. Returns null if it
 * asks for none.
 */
async function askForChallenge(
  url: URL,
  headers: HttpRequest["headers"],
  signal: AbortSignal,
): Promise<string | null> {
  const asked: string[] = []
  const access: TokenSource = {
    token: async () => null,
    tokenAfterRefusal: async (_, challenge) => {
      asked.push(challenge)
      return null
    },
  }
  const http = new HttpClient(url, access, headers)
  const server = new RemoteServer(http, async () => {}, START_MS)
  try {
    for (const probe of PROBES) await server.send(probe, signal)
  } catch (error) {
    signal.throwIfAborted()
    if (!(error instanceof RemoteError)) throw error
    if (asked.length === 0 && error.isNoServer) {
      throw retryableError("DISCOVERY_FAILED", error.message, "check the address and the network")
    }
  }
  const [first = null] = asked
  await server.close()
  return first
}

/**
 * @throws QuorateError `LOGIN_FAILED` if the server has no PKCE, because another program could then
 *   use the code (MCP, "Authorization Code Protection").
 */
function refuseWithoutPkce(issuer: string, methods: readonly string[] | undefined): void {
  // Entra ID and Cognito support PKCE, but their metadata names no methods at all.
  if (methods === undefined || methods.includes("S256")) return
  const message = `${quoteUrl(issuer)} does not support PKCE (S256), according to its metadata`
  throw refusedError(
    "LOGIN_FAILED",
    message,
    "an MCP client must not log in there; tell the server's operator",
  )
}
