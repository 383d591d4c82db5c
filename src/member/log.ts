/**
 * Writes the diagnostic log: Raft's events, applied entries, and why and when the planner acts.
 * Decides which of them are logged, and at which level. Nothing depends on it, and each function
 * returns immediately if logging is off. Applications receive the fields, so the number of a
 * refresh lock keeps its released name, `turn`.
 */

import type { Config, RaftEvent } from "../core/raft/types.ts"
import type { RefreshPlanner } from "../core/refresh/planner/planner.ts"
import type { PlannerEffect, PlannerInput } from "../core/refresh/planner/types.ts"
import { releasedTypeName } from "../core/refresh/state/audit-log.ts"
import type {
  ApplyResult,
  ClockReadings,
  LogEntry,
  MemberId,
  MemberInfo,
  PeerMessage,
} from "../core/refresh/types.ts"
import { type Log, type LogEvent, type LogFields, shortId } from "../core/ports/log.ts"
import { isBarrier } from "../core/refresh/barrier.ts"

/** The event for a request that the planner has decided on. */
export const SEND_LOG_EVENT = "sending the refresh request"

type MaybeLog = Log | null | undefined

/** Returns the same log, with the name of the device that each line is about. */
export function withDeviceNames({ debug, info }: Log, members: () => readonly MemberInfo[]): Log {
  const named =
    (write: LogEvent): LogEvent =>
    (event, fields = {}) => {
      const about =
        fields["member"] ?? fields["peer"] ?? fields["to"] ?? fields["holder"] ?? fields["by"]
      if (typeof about !== "string") return write(event, fields)
      const found = members().find(({ id }) => `${shortId(id)}.`.startsWith(`${about}.`))
      write(event, { ...fields, device: found?.name })
    }
  return { info: named(info), debug: debug && named(debug) }
}

export function logRaft(log: MaybeLog, events: readonly RaftEvent[]): void {
  if (!log) return
  for (const event of events) {
    switch (event.type) {
      case "role":
        log.debug?.("raft role", { role: event.role, term: event.term })
        break
      case "leader":
        log.info("leader", { member: short(event.leader) ?? "none", term: event.term })
        break
      case "config":
        log.info("voters", { ...membersOf(event.config), index: event.index })
        break
    }
  }
}

function membersOf({ learners, voters }: Config): LogFields {
  const list = (ids: readonly MemberId[]): string => ids.map(shortId).join()
  return { voters: list(voters), learners: learners.length === 0 ? null : list(learners) }
}

function short(id: MemberId | null): string | null {
  return id === null ? null : shortId(id)
}

/**
 * The types of entries that stand for a decision of the user. Entries of a refresh are only logged
 * for debugging.
 */
const NOTABLE: ReadonlySet<LogEntry["type"]> = new Set([
  "admit",
  "level",
  "login",
  "logout",
  "provider",
  "remove",
  "renounce",
])

/** Logs an entry that every member applies, and whether it took effect. */
export function logApplied(log: MaybeLog, entry: LogEntry, result: ApplyResult): void {
  const tell = NOTABLE.has(entry.type) && !isBarrier(entry) ? log?.info : log?.debug
  const ignored = result.type === "ignored" ? result.refusal : null
  tell?.(`log entry ${releasedTypeName(entry.type)}`, { ...aboutEntry(entry), ignored })
}

function aboutEntry(entry: LogEntry): LogFields {
  switch (entry.type) {
    case "login":
    case "result": {
      const { by, epoch, generation } = entry.pair
      return { epoch, generation, by: shortId(by) }
    }
    case "inherit": {
      const { by, epoch, generation } = entry.result.pair
      return { epoch, generation, by: shortId(by), holder: short(entry.holder) }
    }
    case "lock": {
      const { consent, epoch, generation, holder, replaces } = entry
      return { holder: shortId(holder), epoch, generation, replaces, consent: consent || null }
    }
    case "report": {
      const { cause, type } = entry.report
      return { holder: shortId(entry.holder), turn: entry.lock, outcome: type, cause }
    }
    case "admit":
      return { member: shortId(entry.member.id), replaces: short(entry.replaces) }
    case "hybrid-key":
    case "remove":
    case "renounce":
    case "declare-unused":
      return { member: shortId(entry.member) }
    case "logout":
      return { epoch: entry.epoch }
    case "keys":
      return { number: entry.keys.number }
    case "provider":
      return {}
    case "level":
      return { level: entry.level }
  }
}

/**
 * Logs why the planner runs. Leaves out peers' messages, wake-ups and applied entries, since there
 * are many.
 */
export function logPlannerInput(log: MaybeLog, input: PlannerInput): void {
  if (!log?.debug) return
  switch (input.type) {
    case "demand":
      return log.debug("a newer token is needed", {
        than: `${input.epoch}.${input.generation}`,
        force: input.force || null,
      })
    case "unsent":
      return log.debug("the refresh request was not sent", {
        turn: input.lock.number,
        cause: input.cause,
      })
    case "postponed":
      return log.debug("the resend waits, because the probe has failed", { cause: input.cause })
    case "connect-ended":
      return log.debug("tried to connect to the server", { failure: input.failure })
    case "busy":
      return log.debug("an earlier request is still in flight", { turn: input.lock })
    case "refused":
      return log.debug("the journal has a rejected token", { cause: input.cause })
    case "found-pairs":
      return log.debug("token pairs that may be missing from the log", {
        pairs: input.results.length,
      })
    case "consent":
      return log.debug("the user allowed a takeover")
    case "proposal-ended":
      if (input.result === "committed") return
      return log.debug("a proposal was not committed", { result: input.result })
    case "offline-ended":
    case "hurry":
    case "needless":
    case "applied":
    case "caught-up":
    case "leader":
    case "message":
    case "outcome":
    case "restored":
    case "followed":
    case "resumed":
    case "used":
    case "wake":
      return
  }
}

const MESSAGE_EVENTS: Readonly<Record<PeerMessage["type"], string>> = {
  demand: "asking a device to refresh",
  offer: "offering the refresh lock",
  newest: "announcing the newest generation",
  ask: "asking a device for newer tokens",
  show: "passing on newer tokens",
}

/** Logs what the planner has decided to do. */
export function logPlannerEffect(log: MaybeLog, effect: PlannerEffect): void {
  if (!log?.debug) return
  switch (effect.type) {
    case "propose":
      return log.debug(`proposes ${releasedTypeName(effect.entry.type)}`, aboutEntry(effect.entry))
    case "declare-unused":
      return log.debug("proposing a vouch", aboutEntry(effect.entry))
    case "connect":
      return log.debug("connecting to the server without the refresh lock")
    case "make-keys":
      return log.debug("proposing new token keys")
    case "say-hybrid-key":
      return log.debug("publishing this member's hybrid key")
    case "spend": {
      const { consent, lock } = effect
      const { epoch, generation, number } = lock
      return log.debug(SEND_LOG_EVENT, {
        turn: number,
        epoch,
        generation,
        consent: consent || null,
      })
    }
    case "spend-offline": {
      const { epoch, generation } = effect.pair
      const consent = effect.consent || null
      return log.debug(`${SEND_LOG_EVENT} without the refresh lock`, {
        epoch,
        generation,
        consent,
      })
    }
    case "judge": {
      const { cause, lock } = effect
      return log.debug("looking up the outcome of a request", { turn: lock.number, cause })
    }
    case "send":
      return log.debug(MESSAGE_EVENTS[effect.message.type], { to: shortId(effect.to) })
  }
}

/** Logs why this member closed a connection. The peer was rejected, or has stopped responding. */
export function logClosedConnection(log: MaybeLog, reason: string, key: string | undefined): void {
  log?.info("closed a connection", { reason, peer: key === undefined ? null : shortId(key) })
}

/** Logs after a failure when the next attempt may start. */
export function logRetry(
  log: MaybeLog,
  input: PlannerInput,
  member: { readonly planner: RefreshPlanner; now(): ClockReadings },
): void {
  const isFailure =
    input.type === "offline-ended"
      ? input.end !== null
      : input.type === "applied" && input.entry.type === "report"
  if (!log || !isFailure) return
  const at = member.now()
  const untilMs = member.planner.heldUntil(at)
  if (untilMs !== null)
    log.info("backing off before the next attempt", { ms: Math.round(untilMs - at.now) })
}
