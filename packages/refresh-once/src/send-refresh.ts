/** Sends a refresh token, unless the process that had its lock before has done so. */

import type { ChildProcess } from "node:child_process"
import { closeSync, existsSync, ftruncateSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"

import { attempt, codeOf } from "../../../src/core/base/errors.ts"
import { makeNameDurable } from "../../../src/io/files/name-draft.ts"
import { proxyOf } from "../../../src/io/http/proxy.ts"
import { lockFile, lockReadOnly } from "./file-lock.ts"
import { cleanUp, prepareFolder } from "./folder.ts"
import { latestRecord, readLocked, readRecord, sender, type TokenRecord } from "./record.ts"
import type { Refresh } from "./refresh-request.ts"
import type { HttpRequest, KeptAnswer } from "./sender.ts"
import type { RefreshSettings, SharedAnswer } from "./shared-refresh.ts"
import { runJob, startSender } from "./start-sender.ts"
import { limitWait } from "./wait-limit.ts"

/**
 * How long one request may take, in ms. Everybody who waits for it gets its result, so a server
 * that never answers costs all of them this time together. It is shorter than the 30 s that most
 * programs wait.
 */
const REQUEST_MS = 25_000
/** The longest wait for another process, in ms. It may be stopped, for instance by Ctrl-Z. */
const LOCK_MS = REQUEST_MS + 5_000
/** With these errors another attempt may succeed, so the token isn't sent without a lock. */
const PASSING: ReadonlySet<string> = new Set(["EAGAIN", "EMFILE", "ENFILE", "ENOMEM", "TIMEOUT"])
/** The room on the disk that is reserved for an answer before the request is sent, in bytes. */
const ROOM = 65_536
/**
 * After a lost answer the token isn't sent again for this long, in ms. This holds if it isn't known
 * whether an access token still works. Some libraries would try again at once.
 */
const LOST_MS = 5_000
/** A gateway answers like this if the server's own answer was lost. */
const GATEWAY_ERRORS: ReadonlySet<number> = new Set([502, 504])

export interface Attempt extends RefreshSettings {
  readonly refresh: Refresh
  /** The newest refresh token, which is to be sent. */
  readonly token: string
  readonly signal: AbortSignal
  readonly beganMs: number
}

/**
 * Waits for the token's locks. Then returns the result of the process that had them, or sends the
 * token.
 *
 * @param paths where the token's record can be. If the first folder can't be written or is full,
 *   the next one is used.
 * @returns null if there is an answer by now that leads to a newer token.
 * @throws the signal's reason if it is aborted before the request has left.
 */
export async function settle(
  order: Attempt,
  paths: readonly string[],
): Promise<SharedAnswer | null> {
  const { refresh, signal, token } = order
  let isFull = false
  for (const path of paths) {
    const limit = limitWait(LOCK_MS, signal)
    const locks = new Map<string, number>()
    try {
      try {
        await lockRecords(path, paths, locks, limit.signal)
      } catch (error) {
        signal.throwIfAborted()
        const code = limit.signal.aborted ? "TIMEOUT" : (codeOf(error) ?? "")
        if (PASSING.has(code)) return failed(token, code, "another process is still refreshing")
        continue
      } finally {
        limit.end()
      }
      const records = paths.map((one) => locks.get(one) ?? one)
      const now = latestRecord(records, token)
      if (now.answer?.next !== undefined) return null
      const result = resultFor(order, now)
      if (result !== null) return result
      const record = locks.get(path)!
      const inherited = new Set([record, ...(order.locks ?? []), ...locks.values()])
      const process = order.send === undefined ? startSender([...inherited], order.sender) : null
      if (reserveRoom(record, path)) return await send(order, path, record, process)
      process?.stdin?.end()
      isFull = true
    } finally {
      for (const lock of locks.values()) closeSync(lock)
    }
  }
  if (isFull) return failed(token, "ENOSPC", "the disk is full, so nothing was sent")
  warnOnce()
  return sendUnprotected(refresh, order)
}

/**
 * Locks the record at `own`, and the token's records in other folders if there are any. Consider a
 * program in a sandbox that can't write to the usual folder, and another program that can. Each
 * creates its own record before it looks for the other's. So at least one of them finds both, and
 * takes both locks. All programs lock in the order of `paths`, so two never wait for each other.
 *
 * @param locks gets each lock as it is taken, so that the caller can end them after an error, too.
 */
async function lockRecords(
  own: string,
  paths: readonly string[],
  locks: Map<string, number>,
  signal: AbortSignal,
): Promise<void> {
  prepareFolder(dirname(own))
  attempt(() => writeFileSync(own, "", { flag: "wx", mode: 0o600 }))
  for (const path of new Set(paths)) {
    try {
      if (path === own) locks.set(path, await lockFile(path, dirname(path), signal))
      else if (existsSync(path)) locks.set(path, await lockReadOnly(path, signal))
    } catch (error) {
      // A broken folder must not keep this program from using a good one.
      if (path === own || signal.aborted || PASSING.has(codeOf(error) ?? "")) throw error
    }
  }
}

/** @returns null if the token has to be sent. */
function resultFor(
  { beganMs, ends: known, refresh, token }: Attempt,
  { answer, at = 0, ends, sent, spent }: TokenRecord,
): SharedAnswer | null {
  if (spent === true) return loginEnded(token)
  // Another process has sent the token while this one was waiting. Its failure counts for both.
  const isShared = answer?.error !== undefined || answer?.kind === refresh.kind
  if (answer !== undefined && isShared && at >= beganMs) return { answer, at, newest: token }
  // The server may have replaced the token, and its answer was lost. If the token came again, the
  // server would end the login, and with it an access token that still works.
  const isLost =
    answer === undefined
      ? at === 0
      : answer.error !== undefined || GATEWAY_ERRORS.has(answer.status)
  if (sent === undefined || !isLost || (known ?? ends ?? sent + LOST_MS) <= Date.now()) return null
  return failed(token, "IN_DOUBT", "the answer to the last refresh was lost")
}

/** @returns false if the answer would not fit on the disk. */
function reserveRoom(record: number, path: string): boolean {
  const text = readLocked(record)
  try {
    sender.write(record, text + " ".repeat(ROOM))
    makeNameDurable(path)
    return true
  } catch {
    attempt(() => ftruncateSync(record, text.length))
    return false
  }
}

/** Sends the token. The caller has the record's lock, and has looked at the record since. */
async function send(
  order: Attempt,
  path: string,
  record: number,
  process: ChildProcess | null,
): Promise<SharedAnswer | null> {
  const { kept, refresh, signal, token } = order
  const job = {
    request: requestWith(token, refresh, order),
    kind: refresh.kind,
    refreshToken: token,
    ends: readRecord(record, token).ends,
    sent: Date.now(),
    folder: dirname(path),
    place: refresh.place,
  }
  if (process !== null) await runJob(process, job, kept, signal)
  let result = readRecord(record, token)
  // Without a sign of it, the separate process has sent nothing.
  if (process === null || (result.sent !== job.sent && (result.at ?? 0) < job.sent)) {
    await sender.refresh(record, job, order.send, kept, order.locks?.[0])
    result = readRecord(record, token)
  }
  void cleanUp(job.folder).catch(() => {})
  const { answer, at = 0 } = result
  if (answer === undefined) return failed(token, "KILLED", "the process that refreshes was ended")
  // An answer that was cut off may have the new refresh token. Then go on with that.
  if (answer.error !== undefined && answer.next !== undefined) return null
  return { answer, at, newest: answer.next ?? token }
}

let hasWarned = false

function warnOnce(): void {
  if (!hasWarned)
    process.emitWarning(
      "no folder on this machine's own disk can protect the login from two refreshes at once",
      { code: "REFRESH_ONCE_UNPROTECTED" },
    )
  hasWarned = true
}

/** Sends the request as the program would have done it without this library. */
export async function sendUnprotected(
  refresh: Refresh,
  settings: RefreshSettings,
): Promise<SharedAnswer> {
  const { kind, place, refreshToken } = refresh
  const request = requestWith(refreshToken, refresh, settings)
  const answer = await (settings.send ?? sender.send.bind(sender))(request, () => {})
  const newest = sender.field(answer.body, "refresh_token") ?? refreshToken
  return { answer: { ...answer, kind, place }, at: Date.now(), newest }
}

function requestWith(
  refreshToken: string,
  { bodyWith, headers, url }: Refresh,
  { proxy }: RefreshSettings,
): HttpRequest {
  const body = bodyWith(refreshToken)
  return { url, headers, body, proxy: proxy ?? proxyOf(url), timeoutMs: REQUEST_MS }
}

const NOT_SENT: KeptAnswer = { status: 0, headers: [], body: "", kind: "", place: "" }

function failed(token: string, code: string, message: string): SharedAnswer {
  const error = { code, message, isUnsent: true }
  return { answer: { ...NOT_SENT, error }, at: Date.now(), newest: token }
}

/** What a server says about a refresh token that was replaced or revoked (RFC 6749 §5.2). */
function loginEnded(token: string): SharedAnswer {
  const body =
    '{"error":"invalid_grant","error_description":"this refresh token was used or revoked"}'
  const headers = [["content-type", "application/json"]] as const
  return { answer: { ...NOT_SENT, status: 400, headers, body }, at: Date.now(), newest: token }
}
