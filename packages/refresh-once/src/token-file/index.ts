/**
 * `quorate/file` lets all processes that use a tool's token file share one refresh. The login stays
 * in that file, and the file keeps its format. `refresh.ts` has the steps of a refresh, and what
 * must hold at each of them.
 */

import { closeSync, realpathSync, statSync } from "node:fs"

import {
  attempt,
  codeOf,
  isQuorateError,
  type QuorateError,
  retryableError,
} from "../../../../src/core/base/errors.ts"
import { lockFile, lockSharedFile } from "../file-lock.ts"
import { newestToken, recordFolders } from "../record.ts"
import { limitWait, untilAborted } from "../wait-limit.ts"
import { checkOptions } from "./check-options.ts"
import { journalPath } from "./journal.ts"
import { noLogin, readTokensOf } from "./read-tokens.ts"
import { refreshLocked } from "./refresh.ts"
import { type FileTokens, withoutRefreshToken } from "./token-fields.ts"
import { isGoodEnough, isValid, type TokenNeed } from "./token-need.ts"
import { checkWritable, toolFileUnusable } from "./tool-file.ts"
import type { RefreshFileOptions, TakenTokens, TokenFields, TokenObject } from "./types.ts"
import { finishLastRefresh, writeToolFile } from "./update-file.ts"

export type * from "./types.ts"

const MIN_TTL_MS = 60_000
const TIMEOUT_MS = 30_000
/** How often to hand a login over if an older version of the tool refreshes it each time. */
const HANDOVERS_MAX = 3

/**
 * Returns the tokens in a tool's file, and refreshes them first if that is needed. All processes
 * that call this share one refresh. The file keeps its form, and everything else that is in it.
 *
 * @throws QuorateError `LOGIN_REQUIRED`: the user has to log in. `NO_VALID_TOKEN`, `TIMEOUT`,
 *   `DISCOVERY_FAILED`: try again later, the login is kept. `CLIENT_REFUSED`: the server refuses
 *   the client. `STORE_UNUSABLE`, `STORE_FULL`: the file cannot be written. If the server has
 *   answered already, the next call saves its answer.
 */
export async function refreshFile<T extends object = TokenObject>(
  path: string,
  options: RefreshFileOptions,
): Promise<T> {
  checkOptions(path, options)
  const { fields = {}, force = false, minTtlMs = MIN_TTL_MS, rejected = null, signal } = options
  const beganMs = Date.now()
  const file = realPath(path)
  const before = await readTokensOf(file, fields)
  const need: TokenNeed = { minTtlMs, force, rejected, known: before?.accessToken ?? null }
  if (before !== null) {
    if (isGoodEnough(before, { ...need, known: null })) return before.object as T
    if (before.refreshToken === null) return validTokensOrThrow<T>(before, need, noLogin(file))
  } else if (!attempt(() => statSync(journalPath(file)).size)) throw noLogin(file)
  try {
    const { object } = await withinTimeout(options, (limit) => {
      const work = withLocks(file, limit, (locks) =>
        refreshLocked({ path: file, options, need, beganMs, locks, signal: limit }),
      )
      // The refresh goes on after the caller's time, and the next call has its answer.
      return untilAborted(work, limit)
    })
    return object as T
  } catch (error) {
    signal?.throwIfAborted()
    const tokens = (await readTokensOf(file, fields)) ?? before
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
    const message = `no valid token came within ${timeoutMs / 1_000} s`
    throw retryableError("TIMEOUT", message, "try again; the refresh goes on")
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
  work: (locks: readonly [number, ...number[]]) => Promise<T>,
): Promise<T> {
  const path = journalPath(file)
  const locks: number[] = []
  try {
    const journal = await lockFile(path, file, signal)
    locks.push(journal)
    const shared = await lockSharedFile(file, signal)
    if (shared !== null) locks.push(shared)
    return await work([journal, ...locks.slice(1)])
  } catch (error) {
    signal.throwIfAborted()
    throw isQuorateError(error) ? error : toolFileUnusable(path, "cannot be used", error)
  } finally {
    for (const descriptor of locks) closeSync(descriptor)
  }
}

/**
 * Moves a login out of a tool's file, such as into a session: `takeFromFile(path, options, (tokens)
 * => session.login({ tokens, ifNeeded: true }))`. No other process refreshes the file until `take`
 * has resolved. Then the file loses the refresh token that was taken, and keeps everything else.
 *
 * @param take gets the tokens. It has not taken them if it resolves to `false`, or like
 *   `session.login` to another access token, because the session had a login already. Then the
 *   login stays in the file.
 * @returns what `take` has returned. Null if the file has no refresh token, or if `take` has not
 *   taken it.
 */
export async function takeFromFile<T>(
  path: string,
  options: RefreshFileOptions,
  take: (tokens: TakenTokens) => Promise<T>,
): Promise<T | null> {
  checkOptions(path, options)
  const { fields = {} } = options
  const file = realPath(path)
  return withinTimeout(options, (limit) =>
    withLocks(file, limit, async ([journal]) => {
      await finishLastRefresh(file, fields, journal)
      for (let tries = 0; tries < HANDOVERS_MAX; tries += 1) {
        const tokens = await readTokensOf(file, fields)
        if (tokens?.refreshToken == null) return null
        checkWritable(file)
        const { accessToken, endsAtMs, object, refreshToken } = tokens
        const taken = await take({
          ...object,
          access_token: accessToken,
          refresh_token: newestToken(recordFolders(), refreshToken),
          ...(endsAtMs !== null && { expires_at: Math.floor(endsAtMs / 1_000) }),
        })
        const { accessToken: used = accessToken } = (taken ?? {}) as { accessToken?: unknown }
        if (taken === false || used !== accessToken) return null
        // An older version of the tool may have refreshed or logged in. Then hand that over, too.
        if (await removeToken(file, fields, refreshToken)) return taken
      }
      return null
    }),
  )
}

/** @returns false if the file has another refresh token by now, which stays. */
async function removeToken(
  file: string,
  fields: TokenFields,
  refreshToken: string,
): Promise<boolean> {
  for (;;) {
    const tokens = await readTokensOf(file, fields)
    if (tokens?.refreshToken == null) return true
    if (tokens.refreshToken !== refreshToken) return false
    const after = withoutRefreshToken(tokens.text, fields)
    if (after === null || writeToolFile(file, tokens.text, after)) return true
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
    if (codeOf(error) === "ENOENT") return path
    throw toolFileUnusable(path, "cannot be read", error)
  }
}
