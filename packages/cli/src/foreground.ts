/**
 * What `run` and `gateway` share: they host the member until they are stopped, and print its
 * events. Prints only the generation of a token, never the token.
 */

import { sanitizeLine, storeError } from "#base/errors"
import { outdatedError } from "#internal/core/refresh/state/levels"
import type { ClusterStatus, Session, SessionEvent } from "#api/types"
import { type JsonObject, statusJson, unixSeconds } from "#status/json"
import { loginExpiresSoon } from "#internal/core/status/status"
import { waitForAbort, type Context } from "./context.ts"
import { Interrupted } from "./exit.ts"
import { syncProgramsOnNewLogin } from "./programs-after-login.ts"
import { reloadAtHangup } from "./run-command.ts"
import type { Output } from "./terminal/output.ts"
import { statusLine } from "./terminal/status-text.ts"
import { timeOfDayText, untilText } from "./terminal/text.ts"
import { waitForClusterState } from "./with-session.ts"

/** One event, as text and as JSON. */
interface PrintedEvent {
  readonly json: JsonObject
  readonly text: string
}

export type Tell = (event: PrintedEvent) => void

/**
 * Returns the context of a command that runs until it is stopped.
 *
 * @param withStdin - whether the end of stdin stops it. A parent process on Windows has no signal
 *   that lets this process finish properly, and on every system a parent may die without sending
 *   one.
 */
export function untilStopped(context: Context, withStdin = false): Context {
  reloadAtHangup()
  if (!withStdin) return context
  const ended = new AbortController()
  const end = (): void => ended.abort(END_OF_STDIN)
  process.stdin.once("end", end).once("close", end).once("error", end).resume()
  // A pipe that stays open must not keep a finished process alive.
  if ("unref" in process.stdin) process.stdin.unref()
  return { ...context, signal: AbortSignal.any([context.signal, ended.signal]) }
}

const END_OF_STDIN = "the end of stdin"

export function stoppedBy({ reason }: AbortSignal): PrintedEvent {
  const signal = reason instanceof Interrupted ? reason.signal : null
  const by = signal ?? (reason === END_OF_STDIN ? reason : "another command")
  return { json: { event: "stopped", signal }, text: `stopped by ${by}` }
}

/** Prints one line for each event. Text lines begin with the time. */
export function eventPrinter(output: Output): Tell {
  return ({ json, text }) =>
    output.answer(json, output.prose(`${timeOfDayText(Date.now())} ${sanitizeLine(text)}`))
}

/**
 * Prints events and keeps adopted programs working, until a signal comes.
 *
 * @throws QuorateError `STORE_UNUSABLE` if the member has stopped.
 */
export async function host(session: Session, context: Context, tell: Tell): Promise<void> {
  const { profile, signal, store } = context
  const stop = store === undefined ? syncProgramsOnNewLogin(session, context) : () => {}
  const failed = new AbortController()
  // Remember the names, because a removed member is no longer listed when it disconnects.
  const names = new Map<string, string>()
  const nameOf = (id: string): string => {
    for (const member of session.status().members) names.set(member.id, member.name)
    return names.get(id) ?? "a device"
  }
  const now = session.status()
  const member = now.members.find(({ self }) => self)?.id ?? null
  const where = store === undefined ? { profile } : { account: store.cluster.account ?? "default" }
  const text = `started, ${Object.entries(where).flat().join(" ")}`
  tell({ json: { event: "started", ...where, member }, text })
  // Until the member has found the others, it always reports that too few devices can be reached.
  // Leave those reports out.
  let isSettled = false
  // Most changes of the status are no news for a log, or have an event of their own.
  let lastSummary = ""
  const tellStatus = (status: ClusterStatus): void => {
    const { cause, fallbackAdvice, loginEndsAt, stage, standby, storageWitness } = status
    const endsAt = loginExpiresSoon(status, Date.now()) && loginEndsAt
    const summary = [stage, cause, standby, fallbackAdvice, storageWitness, endsAt].join()
    if (summary !== lastSummary) tell(printedEvent({ type: "status", status }, nameOf))
    lastSummary = summary
  }
  const unsubscribe = session.subscribe((event) => {
    if (event.type !== "status") tell(printedEvent(event, nameOf))
    else if (isSettled) tellStatus(event.status)
    // End the process, so that its supervisor can start it again. Otherwise it would look alive
    // although its member has stopped.
    const cause = event.type === "status" ? event.status.cause : null
    if (cause === "store_failed")
      failed.abort(
        storeError(
          "STORE_UNUSABLE",
          `a storage error occurred in ${profile}`,
          "check the disk, then start it again",
        ),
      )
    if (cause === "outdated") failed.abort(outdatedError())
  })
  const end = AbortSignal.any([signal, failed.signal])
  await waitForClusterState(session, end).catch(() => false)
  isSettled = true
  tellStatus(session.status())
  await waitForAbort(end)
  unsubscribe()
  stop()
  failed.signal.throwIfAborted()
}

/** Returns the line for an event. */
export function printedEvent(event: SessionEvent, nameOf: (id: string) => string): PrintedEvent {
  switch (event.type) {
    case "status":
      return {
        json: { event: "status", ...statusJson(event.status) },
        text: statusLine(event.status),
      }
    case "member":
      return {
        json: { event: "member", id: event.id, connected: event.connected },
        text: `${nameOf(event.id)} ${event.connected ? "connected" : "went away"}`,
      }
    case "attempt": {
      const { cause, durationMs, epoch, generation, outcome } = event
      const duration_ms = durationMs === null ? null : Math.round(durationMs)
      return {
        json: { event: "attempt", outcome, cause, generation, epoch, duration_ms },
        text: cause === null ? "refreshed" : `a refresh failed: ${cause}`,
      }
    }
    case "token": {
      if (event.token === null) {
        return {
          json: { event: "token", generation: null, epoch: null, expires_at: null },
          text: "the login is no longer valid",
        }
      }
      const { epoch, expiresAt, generation } = event.token
      return {
        json: { event: "token", generation, epoch, expires_at: unixSeconds(expiresAt) },
        text:
          expiresAt > Date.now()
            ? `a new token, valid until ${untilText(expiresAt)}`
            : "the token is no longer valid",
      }
    }
    default:
      return event satisfies never
  }
}
