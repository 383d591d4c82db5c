/** Sends a refresh token, unless the process that had its lock before has done so. */

import type { ChildProcess } from "node:child_process"
import { closeSync, existsSync, ftruncateSync } from "node:fs"
import { dirname } from "node:path"

import { attempt, codeOf } from "../../core/base/errors.ts"
import { makeNameDurable } from "../files/name-draft.ts"
import { proxyOf } from "../http/proxy.ts"
import { lockFile } from "./file-lock.ts"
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
 * Waits for the token's lock. Then returns the result of the process that had it, or sends the
 * token.
 *
 * @param paths where the token's record can be. If the first folder can't be written or is full,
 *   the next one is used.
 * @param locked the records that are locked already. They stay locked, so that a process that finds
 *   room in the first folder a moment later waits for this one.
 * @returns null if there is an answer by now that leads to a newer token.
 * @throws the signal's reason if it is aborted before the request has left.
 */
export async function settle(
  order: Attempt,
  [path, ...others]: readonly string[],
  locked: readonly number[],
): Promise<SharedAnswer | null> {
  const { refresh, signal, token } = order
  if (path === undefined) {
    if (locked.length > 0) return failed(token, "ENOSPC", "the disk is full, so nothing was sent")
    warnOnce()
    return sendUnprotected(refresh, order)
  }
  const limit = limitWait(LOCK_MS, signal)
  let record: number
  try {
    prepareFolder(dirname(path))
    // If this folder was unusable a moment ago, a process may be sending from another one.
    for (const other of others.filter(existsSync))
      await lockFile(other, dirname(other), limit.signal).then(closeSync, () => {})
    record = await lockFile(path, dirname(path), limit.signal)
  } catch (error) {
    signal.throwIfAborted()
    const code = limit.signal.aborted ? "TIMEOUT" : (codeOf(error) ?? "")
    if (PASSING.has(code)) return failed(token, code, "another process is still refreshing")
    return settle(order, others, locked)
  } finally {
    limit.end()
  }
  try {
    const locks = [record, ...locked]
    const now = latestRecord([record, ...others], token)
    if (now.answer?.next !== undefined) return null
    const result = resultFor(order, now)
    if (result !== null) return result
    const process =
      order.send === undefined
        ? startSender([record, ...(order.locks ?? []), ...locked], order.sender)
        : null
    if (reserveRoom(record, path)) return await send(order, path, record, process)
    process?.stdin?.end()
    return await settle(order, others, locks)
  } finally {
    closeSync(record)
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
  return { answer: { ...answer, kind, place }, at: Date.now(), newest: refreshToken }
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
