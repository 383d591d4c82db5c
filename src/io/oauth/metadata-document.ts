/**
 * Fetches the document in which an authorization server describes itself. This file decides where
 * to look for it (RFC 8414 §3 and §5, OpenID Connect Discovery §4), and which redirects to follow.
 */

import { type AuthorizationServer, processDiscoveryResponse } from "oauth4webapi"

import { causeOfStatus } from "../../core/oauth/answers/http-status.ts"
import { asObjectOrEmpty, parseJson } from "../../core/oauth/json.ts"
import { formatHeaders } from "../../core/oauth/request-format.ts"
import type { RequestFormat } from "../../core/oauth/types.ts"
import { errorWithCode } from "../http/answer.ts"
import { sendSmallRequest } from "../http/small-request.ts"
import { isEndpointAllowedForIssuer } from "../http/target.ts"

const REDIRECTS_MAX = 5

export interface DocumentOptions {
  /** The time limit for each document, in ms. `discover` allows 10,000 by default. */
  readonly timeoutMs: number
  /** Its headers go only to the issuer's origin, and not to another one that a redirect names. */
  readonly format?: RequestFormat | undefined
  /** Called with each response and the time when its request was sent, in epoch ms. */
  readonly seen?: ((response: Response, startedAtMs: number) => void) | undefined
}

export interface FoundDocument {
  readonly server: AuthorizationServer
  /** The document's address, after all redirects. */
  readonly url: string
}

/**
 * Returns the addresses where the document may be. The third one differs only if the issuer has a
 * path. MCP's specification requires clients to try all three.
 */
export function documentAddresses({ origin, pathname }: URL): readonly string[] {
  const path = pathname.replace(/\/$/, "")
  return [
    ...new Set([
      `${origin}/.well-known/oauth-authorization-server${path}`,
      `${origin}${path}/.well-known/openid-configuration`,
      `${origin}/.well-known/openid-configuration${path}`,
    ]),
  ]
}

export async function readMetadata(
  place: string,
  issuer: string,
  { format, seen, timeoutMs }: DocumentOptions,
): Promise<FoundDocument> {
  const signal = AbortSignal.timeout(timeoutMs)
  let url = place
  for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects += 1) {
    const startedAtMs = Date.now()
    const isOfIssuer = new URL(url).origin === new URL(issuer).origin
    const headers = formatHeaders({ accept: "application/json" }, isOfIssuer ? format : {})
    const response = await sendSmallRequest(url, headers, signal)
    seen?.(response, startedAtMs)
    const to = response.status >= 300 && response.status < 400 && response.headers.get("location")
    if (!to) return { server: await parse(response, issuer), url }
    const next = URL.parse(to, url)?.href ?? ""
    if (!isEndpointAllowedForIssuer(issuer, next)) throw errorWithCode("INSECURE_REDIRECT")
    url = next
  }
  throw errorWithCode("TOO_MANY_REDIRECTS")
}

/** Parses the document. `metadata.ts` checks whether its issuer is the expected one. */
async function parse(response: Response, issuer: string): Promise<AuthorizationServer> {
  const { headers, status } = response
  if (status !== 200) throw errorWithCode(causeOfStatus(status))
  const text = await response.text()
  const named = URL.parse(String(asObjectOrEmpty(parseJson(text))["issuer"]))
  const complete = new Response(text === "" ? null : text, { headers, status })
  return processDiscoveryResponse(named ?? new URL(issuer), complete)
}
