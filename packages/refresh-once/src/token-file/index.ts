/**
 * `quorate/file` lets all processes that use a tool's token file share one refresh. The login stays
 * in that file, and the file keeps its format. `refresh.ts` has the steps of a refresh, and what
 * must hold at each of them.
 */

import { realpathSync, statSync } from "node:fs"

import {
  tryOrNull,
  errorCodeOrNull,
  isQuorateError,
  type QuorateError,
  quote,
  retryableError,
} from "../../../../src/core/base/errors.ts"
import { onHandover } from "../../../../src/io/files/handover.ts"
import { type FileLock, lockFile, lockSharedFile } from "../folder/file-lock.ts"
import { newestToken } from "../folder/storage.ts"
import { untilAborted } from "../shared/until-aborted.ts"
import { limitWait } from "../wait-limit.ts"
import { warnOnce } from "../warn.ts"
import { checkOptions, plainHttpError } from "./check-options.ts"
import { journalPath } from "./journal.ts"
import { noLoginInFileError, readSettledTokenFile } from "./read-tokens.ts"
import { refreshLocked } from "./refresh.ts"
import { type FileTokens, withoutRefreshToken } from "./token-fields.ts"
import { isGoodEnough, isRefreshFutile, isValid, type TokenNeed } from "./token-need.ts"
import { checkWritable, toolFileUnusable } from "./tool-file.ts"
import type { RefreshFileOptions, TakenTokens, TokenFields, TokenObject } from "./types.ts"
import { finishLastRefresh, writeToolFile } from "./update-file.ts"

export type * from "./types.ts"

const MIN_TTL_MS = 60_000
const TIMEOUT_MS = 30_000
/** How often to hand a login over if an older version of the tool refreshes it each time. */
const HANDOVERS_MAX = 3

/**
 * Returns the tokens in an application's file, and refreshes them first if necessary. All processes
 * that call this share one refresh. The file's format and other contents are preserved.
 *
 * @throws QuorateError `LOGIN_REQUIRED` if the user has to log in; `NO_VALID_TOKEN`, `TIMEOUT` or
 * `DISCOVERY_FAILED` if the login is intact and you should retry later; `CLIENT_REFUSED` if the
 * server rejects the client; `STORE_UNUSABLE` or `STORE_FULL` if the file can't be parsed or
 * written. If the server has already responded, the next call saves that response.
 */
export async function refreshFile<T extends object = TokenObject>(
  path: string,
  options: RefreshFileOptions,
): Promise<T> {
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
      return before.object as T
    }
    if (before.refreshToken === null)
      return validTokensOrThrow<T>(before, need, noLoginInFileError(file))
  } else if (!tryOrNull(() => statSync(journalPath(file)).size)) throw noLoginInFileError(file)
  try {
    const { object } = await withinTimeout(options, (limit) => {
      const work = withLocks(file, limit, (locks) =>
        refreshLocked({ path: file, options, need, beganMs, locks, signal: limit }),
      )
      // The refresh goes on after the caller's time, and the next call has its response.
      return untilAborted(work, limit)
    })
    return object as T
  } catch (error) {
    signal?.throwIfAborted()
    const tokens = (await readSettledTokenFile(file, fields)) ?? before
    if (tokens === null) throw error
    return validTokensOrThrow<T>(tokens, need, error as QuorateError)
  }
}

/** @param work gets a signal that ends the wait. @throws QuorateError `TIMEOUT` */
async function withinTimeout<T>(
  { signal, timeoutMs = TIMEOUT_MS }: RefreshFileOptions,
  work: (limit: AbortSignal) => Promise<T>,
): Promise<T> {
  const wait = limitWait(timeoutMs, signal)
  try {
    return await work(wait.signal)
  } catch (error) {
    signal?.throwIfAborted()
    if (!wait.signal.aborted) throw error
    const message = `no valid token was available within ${timeoutMs / 1_000} s`
    throw retryableError("TIMEOUT", message, "try again; the refresh continues")
  } finally {
    wait.end()
  }
}

/**
 * Returns the file's tokens if this caller can still use them, although they were not refreshed.
 *
 * @throws `error` if the caller can't use them.
 */
function validTokensOrThrow<T>(tokens: FileTokens, need: TokenNeed, error: QuorateError): T {
  const { accessToken } = tokens
  if (need.force || accessToken === need.rejected || !isValid(tokens)) throw error
  return tokens.object as T
}

/** @throws QuorateError of the kind `store` if the file can't be locked; the signal's reason. */
async function withLocks<T>(
  file: string,
  signal: AbortSignal,
  work: (locks: readonly [FileLock, ...FileLock[]]) => Promise<T>,
): Promise<T> {
  const path = journalPath(file)
  const locks: FileLock[] = []
  try {
    const journal = await lockFile(path, file, signal)
    locks.push(journal)
    if (journal.problem !== undefined)
      warnOnce(`${path} is not locked: ${journal.problem}`, "REFRESH_ONCE_UNPROTECTED")
    const shared = await lockSharedFile(file, signal)
    if (shared !== null) locks.push(shared)
    return await work([journal, ...locks.slice(1)])
  } catch (error) {
    signal.throwIfAborted()
    throw isQuorateError(error) ? error : toolFileUnusable(path, "cannot be used", error)
  } finally {
    for (const lock of locks) lock.release()
  }
}

/**
 * Moves a login out of an application's file, for example into a session:
 * `takeFromFile(path, options, (tokens) => session.ensureLogin({ tokens }))`. No other
 * process refreshes the file's tokens until `take` has resolved. The refresh token is then removed
 * from the file, and everything else is preserved.
 *
 * @param options the server and the client that issued the tokens. A provider with `replaces` takes
 * nothing, because the file may be from before the move.
 * @param take receives the tokens. The login stays in the file if `session.login` kept the
 * session's existing login. It also stays if no session received the tokens and `take` throws or
 * resolves to `false`.
 * @returns the result of `take`, or null if the file has no refresh token or the login stays in it.
 * @throws the error of `take`, unchanged, and the errors of {@link refreshFile}.
 */
export async function takeFromFile<T>(
  path: string,
  options: RefreshFileOptions,
  take: (tokens: TakenTokens) => Promise<T>,
): Promise<T | null> {
  checkOptions(path, options)
  if ("replaces" in options && [options.replaces ?? []].flat().length > 0) return null
  const { fields = {} } = options
  const file = realPath(path)
  const result = await withinTimeout(options, (limit) =>
    withLocks(file, limit, async ([journal]) => {
      await finishLastRefresh(file, fields, journal.descriptor)
      for (let tries = 0; tries < HANDOVERS_MAX; tries += 1) {
        const tokens = await readSettledTokenFile(file, fields)
        if (tokens === null && noLoginInFileError(file).kind === "store")
          throw noLoginInFileError(file)
        if (tokens?.refreshToken == null) return null
        checkWritable(file)
        const { accessToken, endsAtMs, object, refreshToken } = tokens
        const { isTaken, settled } = await handOver(take, {
          ...object,
          access_token: accessToken,
          refresh_token: newestToken(refreshToken),
          ...(endsAtMs !== null && { expires_at: Math.floor(endsAtMs / 1_000) }),
        })
        const isRemoved = isTaken && (await removeToken(file, fields, refreshToken))
        if (isRemoved || settled.status === "rejected") return settled
        if (!isTaken) return null
        // An older version of the tool has refreshed or logged in. Hand that login over, too.
      }
      return null
    }),
  )
  // Thrown here, so that it is not mistaken for an error of the file or for the timeout.
  if (result?.status === "rejected") throw result.reason
  return result === null ? null : result.value
}

/** Runs `take`, and finds out whether the login now belongs to it. */
async function handOver<T>(
  take: (tokens: TakenTokens) => Promise<T>,
  tokens: TakenTokens,
): Promise<{ readonly isTaken: boolean; readonly settled: PromiseSettledResult<T> }> {
  const reports: boolean[] = []
  const stop = onHandover(tokens.refresh_token, (isTaken) => reports.push(isTaken))
  const [settled] = await Promise.allSettled([Promise.resolve(tokens).then(take)])
  stop()
  if (reports.length > 0) return { isTaken: reports.includes(true), settled }
  return { isTaken: settled.status === "fulfilled" && settled.value !== false, settled }
}

/** @returns false if the file has another refresh token by now, which stays. */
async function removeToken(
  file: string,
  fields: TokenFields,
  refreshToken: string,
): Promise<boolean> {
  for (;;) {
    const tokens = await readSettledTokenFile(file, fields)
    if (tokens?.refreshToken == null) return true
    if (tokens.refreshToken !== refreshToken) return false
    const after = withoutRefreshToken(tokens.text, fields)
    if (after === null || writeToolFile(file, tokens, { ...tokens, text: after })) return true
  }
}

/**
 * Returns the file's real path, so that two paths to one file share one lock. If there is no file,
 * returns the path as it is.
 */
function realPath(path: string): string {
  try {
    return realpathSync(path)
  } catch (error) {
    if (errorCodeOrNull(error) === "ENOENT") return path
    throw toolFileUnusable(path, "cannot be read", error)
  }
}
