/**
 * Rewrites the API's addresses in response headers so that they lead to the gateway. A client
 * follows them with the header that it always sends. At the API itself it would be rejected, and
 * would disclose the gateway's secret.
 */

import type { IncomingMessage } from "node:http"
import { TLSSocket } from "node:tls"

/** All of the API's paths can be reached below this one, even those that the gateway has too. */
const UPSTREAM_PATH = "/upstream"
/**
 * Precedes the paths at the API's host that `--upstream` doesn't cover. The gateway rejects them,
 * but a client can still read them, for example to get the ID of a resource that it has created.
 */
export const OUTSIDE_PATH = "/upstream-outside/"
/** Paths that the gateway may answer itself. `//name` would even mean another server. */
const NEEDS_PREFIX =
  /^\/(?:$|\/|v1\/|oauth\/|\.well-known\/|upstream|metrics|healthz|readyz|dashboard)/
/** These headers name origins or the resource's identity, and no client follows them. */
const NOT_FOLLOWED = /^(?:access-control-|content-security-policy|set-cookie|www-authenticate)/
const NAMES_HOST = /^(?:https?:)?\/\//i
const ABSOLUTE_URL = /https?:\/\/[^\s<>"',;]+/gi

/** Returns {@link UPSTREAM_PATH} if a client's path begins with it, or else an empty string. */
export function upstreamPathPrefix(asked: string): string {
  return asked.startsWith(`${UPSTREAM_PATH}/`) ? UPSTREAM_PATH : ""
}

/**
 * @param api the URL of `--upstream`.
 * @param asked the path and the query of the client's request.
 * @returns a function that takes a header's name in lower case, and returns its new value.
 */
export function headerRewriter(
  api: URL,
  { headers, socket }: IncomingMessage,
  asked: string,
): (name: string, value: string) => string {
  const base = api.pathname.replace(/\/$/, "")
  const isTls = socket instanceof TLSSocket || headers["x-forwarded-proto"] === "https"
  const origin = headers.host === undefined ? "" : `http${isTls ? "s" : ""}://${headers.host}`

  const requested = `${api.origin}${base}${asked.slice(upstreamPathPrefix(asked).length)}`

  /** Returns the gateway's path for a reference. Null if the reference needs no change. */
  const pathFor = (reference: string, keepsOutside = false): string | null => {
    const target = URL.parse(reference, requested)
    // An API behind a load balancer may name itself with the wrong scheme.
    if (target?.host !== api.host) return null
    const { hash, pathname, search } = target
    if (pathname !== base && !pathname.startsWith(`${base}/`))
      return keepsOutside ? null : `${OUTSIDE_PATH}${pathname.slice(1)}${search}${hash}`
    const path = pathname.slice(base.length) || "/"
    return `${NEEDS_PREFIX.test(path) ? UPSTREAM_PATH : upstreamPathPrefix(asked)}${path}${search}${hash}`
  }
  // Many clients request a link as it is, so an absolute one has to stay absolute.
  const linkFor = (reference: string): string => {
    const path = pathFor(reference)
    return path === null ? reference : `${URL.canParse(reference) ? origin : ""}${path}`
  }

  return (name, value) => {
    // Clients drop `Authorization` when a redirect leads to another origin, so one that names its
    // host may leave the gateway. Any other would mean a different resource here.
    if (name === "location") return pathFor(value, NAMES_HOST.test(value)) ?? value
    if (name === "link") return value.replaceAll(/(?<=<)[^<>]*(?=>)/g, linkFor)
    if (NOT_FOLLOWED.test(name)) return value
    const isOneReference = name === "content-location" || /^https?:\S+$/i.test(value)
    return isOneReference ? linkFor(value) : value.replaceAll(ABSOLUTE_URL, linkFor)
  }
}
