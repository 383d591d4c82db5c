/**
 * Checks the options of `refreshFile` by hand, because a schema library would be larger than all
 * the rest of `quorate/file`.
 */

import { type QuorateError, usageError } from "../../../../src/core/base/errors.ts"
import { isLoopback } from "../../../../src/core/oauth/loopback.ts"
import { refuseOldNode } from "../old-node.ts"
import type { RefreshFileOptions } from "./types.ts"

/**
 * @throws QuorateError `INVALID_OPTIONS`, which names the option and never its value; `USAGE` if
 *   Node is too old.
 */
export function checkOptions(path: unknown, options: RefreshFileOptions): void {
  refuseOldNode()
  const { clientId, clientSecret = "-", fields, issuer, tokenEndpoint } = options ?? {}
  const { minTtlMs = 0, rejected = "-", timeoutMs = 0 } = options ?? {}
  for (const [name, text] of Object.entries({ path, clientId, clientSecret, rejected }))
    if (typeof text !== "string" || text === "") throw wrongOption(`${name} must be a string`)
  for (const [name, ms] of Object.entries({ minTtlMs, timeoutMs }))
    if (!(ms >= 0 && ms < 2 ** 31)) throw wrongOption(`${name} must be a number of milliseconds`)
  const urls = { issuer: issuer ?? tokenEndpoint, tokenEndpoint: tokenEndpoint ?? issuer }
  for (const [name, url] of Object.entries(urls))
    if (!/^https?:\/\/./.test(url ?? "")) throw wrongOption(`${name} must be an https: URL`)
  if (fields?.at !== undefined && !fields.at.startsWith("/"))
    throw wrongOption("fields.at must be a JSON Pointer such as /profiles/default")
}

/** Returns the error for a refresh that would cross a network without TLS (RFC 6749 §3.2). */
export function plainHttpError({
  allowHttp,
  tokenEndpoint = "",
}: RefreshFileOptions): QuorateError | null {
  const url = URL.parse(tokenEndpoint)
  if (url?.protocol !== "http:" || isLoopback(url.hostname) || allowHttp === true) return null
  return usageError(
    "INVALID_OPTIONS",
    "the token endpoint has no TLS, so no refresh token is sent to it",
    "use an https: URL, or accept the risk with `allowHttp: true`; the login is kept",
  )
}

function wrongOption(problem: string): QuorateError {
  return usageError("INVALID_OPTIONS", problem)
}
