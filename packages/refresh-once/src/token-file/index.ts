/**
 * `quorate/file` lets all processes that use a tool's token file share one refresh. The login stays
 * in that file, and the file keeps its format. `refresh.ts` has the steps of a refresh, and what
 * must hold at each of them.
 */

import { onHandover } from "../../../../src/io/files/handover.ts"
import { newestToken } from "../folder/storage.ts"
import { checkOptions } from "./check-options.ts"
import { realPath, withinTimeout, withLocks } from "./locks.ts"
import { noLoginInFileError, readSettledTokenFile } from "./read-tokens.ts"
import { withoutRefreshToken } from "./token-fields.ts"
import { checkWritable } from "./tool-file.ts"
import type { RefreshFileOptions, TakenTokens, TokenFields, TokenObject } from "./types.ts"
import { finishLastRefresh, writeToolFile } from "./update-file.ts"
import { validTokens } from "./valid-tokens.ts"

export type * from "./types.ts"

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
  return (await validTokens(path, options)).object as T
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
    withLocks(file, limit, async ({ journal }) => {
      await finishLastRefresh(file, fields, journal)
      for (let tries = 0; tries < HANDOVERS_MAX; tries += 1) {
        const tokens = await readSettledTokenFile(file, fields)
        if (tokens === null && noLoginInFileError(file, fields).kind === "store")
          throw noLoginInFileError(file, fields)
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
