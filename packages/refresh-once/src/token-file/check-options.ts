/**
 * Checks the options of `refreshFile` by hand, because a schema library would be larger than all
 * the rest of `quorate/file`.
 */

import { type QuorateError, usageError } from "../../../../src/core/base/errors.ts"
import type { RefreshFileOptions } from "./types.ts"

/** @throws QuorateError `INVALID_OPTIONS`, which names the option and never its value. */
export function checkOptions(path: unknown, options: RefreshFileOptions): void {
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

function wrongOption(problem: string): QuorateError {
  return usageError("INVALID_OPTIONS", problem)
}
