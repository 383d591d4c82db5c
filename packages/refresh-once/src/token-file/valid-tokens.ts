/** Decides whether a caller gets the tokens that are in the file, or waits for a refresh. */

import { statSync } from "node:fs"

import { type QuorateError, quote, tryOrNull } from "../../../../src/core/base/errors.ts"
import { untilAborted } from "../shared/until-aborted.ts"
import { warnOnce } from "../warn.ts"
import { checkOptions, plainHttpError } from "./check-options.ts"
import { journalPath } from "./journal.ts"
import { realPath, withinTimeout, withLocks } from "./locks.ts"
import { noLoginInFileError, readSettledTokenFile } from "./read-tokens.ts"
import { refreshLocked } from "./refresh.ts"
import type { FileTokens } from "./token-fields.ts"
import { isGoodEnough, isRefreshFutile, isValid, type TokenNeed } from "./token-need.ts"
import type { RefreshFileOptions } from "./types.ts"

const MIN_TTL_MS = 60_000

/** Does the work of `refreshFile`, and also returns what the file says about the tokens. */
export async function validTokens(path: string, options: RefreshFileOptions): Promise<FileTokens> {
  checkOptions(path, options)
  const { fields = {}, force = false, minTtlMs = MIN_TTL_MS, rejected = null, signal } = options
  const beganMs = Date.now()
  const file = realPath(path)
  const before = await readSettledTokenFile(file, fields)
  const need: TokenNeed = { minTtlMs, force, rejected, known: before?.accessToken ?? null }
  if (before !== null) {
    if (before.problem !== null)
      warnOnce(`${quote(file, 256)}: ${before.problem}`, "REFRESH_FILE_UNCLEAR_FIELD")
    const margin = isRefreshFutile(file, before, options.minTtlMs) ? 0 : minTtlMs
    if (isGoodEnough(before, { ...need, minTtlMs: margin, known: null })) {
      // A developer must learn of this before a user's token expires.
      const insecure = plainHttpError(options)
      if (insecure !== null) warnOnce(insecure.message, "REFRESH_ONCE_NO_TLS")
      return before
    }
    if (before.refreshToken === null)
      return validTokensOrThrow(before, need, noLoginInFileError(file, fields))
  } else if (!tryOrNull(() => statSync(journalPath(file)).size))
    throw noLoginInFileError(file, fields)
  try {
    return await withinTimeout(options, (limit) => {
      const work = withLocks(file, limit, (locks) =>
        refreshLocked({ path: file, options, need, beganMs, locks, signal: limit }),
      )
      // The refresh goes on after the caller's time, and the next call has its response.
      return untilAborted(work, limit)
    })
  } catch (error) {
    signal?.throwIfAborted()
    const tokens = (await readSettledTokenFile(file, fields)) ?? before
    if (tokens === null) throw error
    return validTokensOrThrow(tokens, need, error as QuorateError)
  }
}

/**
 * Returns the file's tokens if this caller can still use them, although they were not refreshed.
 *
 * @throws `error` if the caller can't use them.
 */
function validTokensOrThrow(tokens: FileTokens, need: TokenNeed, error: QuorateError): FileTokens {
  const { accessToken } = tokens
  if (need.force || accessToken === need.rejected || !isValid(tokens)) throw error
  return tokens
}
