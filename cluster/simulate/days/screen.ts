/** What an application knows if it only follows the events of its session. */

import { isDeepStrictEqual } from "node:util"

import type { ClusterStatus } from "../../../src/core/ports/coordinator.ts"
import { originalCause } from "../../../src/core/refresh/causes.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import type { Session } from "../../../src/session/contracts/types.ts"
import type { Device } from "../availability/device.ts"
import type { Scenario } from "../scenario/scenario.ts"
import { WORLD_EPOCH_MS } from "../world/request.ts"
import { type Banner, EVENT_MS } from "./status-judge.ts"

export class Screen {
  status: ClusterStatus
  banner: Banner
  /** The access token of the last `token` event. Undefined before the first one. */
  accessToken: string | null | undefined

  constructor(session: Session, changed: (banner: Banner) => void) {
    this.status = session.status()
    this.banner = bannerOf(this.status)
    session.subscribe((event) => {
      if (event.type === "token") this.accessToken = event.token?.accessToken ?? null
      if (event.type !== "status") return
      this.status = event.status
      this.banner = bannerOf(event.status)
      changed(this.banner)
    })
  }

  /**
   * Returns a field that has changed without an event, or null. It asks the coordinator first,
   * because `session.status()` would make up for the event.
   */
  async missedChange(device: Device, home: Scenario): Promise<string | null> {
    const shown = this.status
    const changedField = (status: ClusterStatus): string | null => {
      const [before, now] = [factsOf(shown), factsOf(status)]
      return Object.keys(now).find((name) => !isDeepStrictEqual(before[name], now[name])) ?? null
    }
    if (changedField(device.status()) === null) return null
    await home.runFor(EVENT_MS)
    return this.status === shown ? changedField(device.application.session.status()) : null
  }
}

/** The fields that don't change with time alone. */
function factsOf(status: ClusterStatus): Readonly<Record<string, unknown>> {
  const { epoch, holder, irreplaceable, leader, quorum, storageWitness, unendedSince } = status
  return {
    epoch,
    holder,
    irreplaceable,
    leader,
    quorum,
    storageWitness,
    unendedSince,
    successors: status.ifClosed?.successors,
    members: status.members.map(({ connected, id, role, votes }) => [id, connected, role, votes]),
  }
}

function bannerOf(status: ClusterStatus): Banner {
  const { cause, nextAttemptAt, stage } = status
  const { action, actions, detail, silent, text, title } = describeStage(status)
  return {
    stage,
    // The excuses describe a failure, whichever device has met it.
    cause: cause && originalCause(cause),
    text: `${title}\n${text}`,
    isSilent: silent,
    explains: detail !== null,
    asks: action !== null || actions.length > 0,
    offers: actions.map(({ type }) => type),
    warnsOf: actions.filter(({ warning }) => warning).map(({ type }) => type),
    nextAttemptAtMs: nextAttemptAt && nextAttemptAt - WORLD_EPOCH_MS,
  }
}
