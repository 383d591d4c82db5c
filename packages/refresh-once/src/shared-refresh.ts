/**
 * Refreshes once for all processes that have the same refresh token, or an older one.
 *
 * What must hold:
 *
 * - A refresh token is sent only under the lock of its record, and never again once the server has
 *   replaced it.
 * - The server's answer is in the record before anybody gets it.
 * - Only what was read under the lock decides whether a token is sent. Without the lock, a process
 *   may only use a complete answer, which never changes.
 *
 * Each answer names the refresh token that replaces the old one. So a process with an old token
 * finds the newest one: from record to record, until one has no answer.
 */

import { closeSync, constants, openSync, writeSync } from "node:fs"

import { attempt } from "../../../src/core/base/errors.ts"
import { remainingMs } from "./kept-answer.ts"
import { latestRecord, recordFolders, sender } from "./record.ts"
import type { Refresh } from "./refresh-request.ts"
import { sendUnprotected, settle } from "./send-refresh.ts"
import type { Kept, KeptAnswer, Send } from "./sender.ts"
import type { RefreshOnceOptions } from "./types.ts"

export interface RefreshSettings extends RefreshOnceOptions {
  /**
   * Sends the request in this process. Without it, a separate process does, if one can be started.
   */
  readonly send?: Send | undefined
  /** The URL of a proxy. @defaultValue what the environment says, if Node follows it */
  readonly proxy?: string | undefined
  /** More locked files, which the separate process must keep locked. `kept` may use the first. */
  readonly locks?: readonly number[] | undefined
  /** When the caller's access token ends, if that is known, epoch ms. */
  readonly ends?: number | undefined
  /**
   * An access token that no answer may have. If it is absent, a caller that asks again gets another
   * answer each time.
   */
  readonly rejected?: string | undefined
  /** When the caller began to wait, epoch ms. @defaultValue now */
  readonly beganMs?: number | undefined
  readonly kept?: Kept | undefined
}

export interface SharedAnswer {
  readonly answer: KeptAnswer
  /** When it came, epoch ms. */
  readonly at: number
  /** The refresh token that the caller should save. */
  readonly newest: string
}

/** An old token that is used this often belongs to a program that doesn't save its new one. */
const USES_MAX = 10
const LATE_MS = 60_000

/** How many refreshes this process has asked for. */
let calls = 0
/**
 * For each answer that this process has got, how many refreshes it had asked for by then. The
 * answer is named by its refresh token.
 */
const given = new Map<string | undefined, number>()

/**
 * Returns the answer for this caller. It has an `error` if none came, or if nothing may be sent.
 *
 * If the caller's signal is aborted, a request that has left goes on, and so does this function.
 * But it doesn't keep the program alive any more.
 */
export async function refreshShared(
  refresh: Refresh,
  settings: RefreshSettings,
): Promise<SharedAnswer> {
  const call = (calls += 1)
  const { beganMs = Date.now(), rejected } = settings
  const folders = recordFolders(settings.folder)
  const passed = new Set<string>()
  let token = refresh.refreshToken
  let best: SharedAnswer | null = null
  const give = (found: SharedAnswer): SharedAnswer => {
    given.set(found.answer.next, calls)
    return { ...found, newest: token }
  }
  // A server that returns to an old refresh token can't be followed.
  while (!passed.has(token)) {
    const paths = folders.map((folder) => sender.path(folder, token))
    const { answer, at = 0, file, spent, uses } = latestRecord(paths, token)
    if (answer?.next !== undefined) {
      // The token goes only where the program sends it. The newer ones never go there.
      if (answer.place !== refresh.place) break
      // Who has got this answer and asks again wants another one, because an API has refused it.
      const isNew =
        rejected === undefined
          ? (given.get(answer.next) ?? Infinity) >= call
          : !answer.body.includes(rejected)
      const found = { answer, at, newest: token }
      if (answer.kind === refresh.kind) best = isNew && remainingMs(found) > 0 ? found : null
      if (Date.now() - at > LATE_MS) noteLateUse(file, token === refresh.refreshToken ? uses : 0)
      passed.add(token)
      token = answer.next
    } else if (best !== null && spent !== true) return give(best)
    else {
      const signal = refresh.signal ?? new AbortController().signal
      const attempted = { ...settings, refresh, signal, token, beganMs }
      const settled = await settle(attempted, paths)
      if (settled === null) continue
      token = settled.newest
      return give(settled)
    }
  }
  return sendUnprotected(refresh, settings)
}

/** Notes that an old answer is still in use. The file's time says when that was last so. */
function noteLateUse(path: string | number, uses: number): void {
  attempt(() => {
    // This never creates the file: without its first line the token would count as unused.
    const record = openSync(String(path), constants.O_WRONLY | constants.O_APPEND)
    writeSync(record, ".")
    closeSync(record)
  })
  if (uses % USES_MAX === USES_MAX - 1)
    process.emitWarning(
      "the refresh token of each answer must be saved, or the user will have to log in again",
      { code: "REFRESH_ONCE_NOT_SAVED" },
    )
}
