/**
 * Writes the events that every session gets to the support log: stages, tokens, attempts and
 * devices. An IPC client gets them from its primary process, and a session without a profile from
 * its gateway. The process that runs the member also logs the member's other work.
 */

import type { Coordinator, CoordinatorEvent } from "../../../core/ports/coordinator.ts"
import { type Log, shortId } from "../../../core/ports/log.ts"

/** Call this before the coordinator connects. Otherwise the log misses its first events. */
export function logEvents(
  coordinator: Pick<Coordinator, "status" | "subscribe">,
  log: Log | null,
): void {
  if (log !== null) coordinator.subscribe((event) => logEvent(log, event, coordinator))
}

function logEvent(log: Log, event: CoordinatorEvent, source: Pick<Coordinator, "status">): void {
  switch (event.type) {
    case "status": {
      const { cause, nextAttemptAt, quorum, stage } = event.status
      const next = nextAttemptAt === null ? null : new Date(nextAttemptAt)
      return log.info(`stage ${stage}`, { cause, quorum, next })
    }
    case "token": {
      const { token } = event
      if (token === null) return log.info("no token")
      const { epoch, expiresAtMs, generation } = token
      return log.info("token", { epoch, generation, expires: new Date(expiresAtMs) })
    }
    case "member":
      return log.info(event.connected ? "device connected" : "device away", {
        member: shortId(event.id),
        device: source.status().members.find(({ id }) => id === event.id)?.name,
      })
    case "attempt": {
      const { cause, durationMs, epoch, generation, outcome, waitedMs } = event
      const took = {
        ms: durationMs && Math.round(durationMs),
        waitedMs: waitedMs && Math.round(waitedMs),
      }
      return log.info(`refresh ${outcome}`, { cause, epoch, generation, ...took })
    }
    default:
      return event satisfies never
  }
}
