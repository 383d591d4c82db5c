/** What an application knows if it only follows the events of its session. */

import type { ClusterStatus } from "../../../src/core/ports/coordinator.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import type { Session } from "../../../src/session/types.ts"
import { WORLD_EPOCH_MS } from "../world/request.ts"
import type { Banner } from "./status-judge.ts"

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
}

function bannerOf(status: ClusterStatus): Banner {
  const { cause, nextAttemptAt, stage } = status
  const { action, actions, detail, silent, text, title } = describeStage(status)
  return {
    stage,
    cause,
    text: `${title}\n${text}`,
    isSilent: silent,
    explains: detail !== null,
    asks: action !== null || actions.length > 0,
    offers: actions.map(({ type }) => type),
    nextAttemptAtMs: nextAttemptAt && nextAttemptAt - WORLD_EPOCH_MS,
  }
}
