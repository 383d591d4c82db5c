/**
 * Shows "Connecting..." on time for this session's own calls. While the current token may be good,
 * as during a forced refresh, the member learns only from a reminder that the caller still waits
 * (`member/login/waiting-callers.ts`). The cause and the actions are left to the member.
 */

import type { Clock } from "../../core/ports/clock.ts"
import type { ClusterStatus } from "../../core/ports/coordinator.ts"
import { permanentFailureOf } from "../../core/status/fail-fast.ts"
import { SILENT_MS, WaitTimer } from "../../core/status/wait.ts"

export class OpenCalls {
  readonly #clock: Clock
  /** The oldest first. */
  readonly #waits = new Set<WaitTimer>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** @returns the function that ends the call. */
  add(): () => void {
    const wait = new WaitTimer(this.#clock)
    wait.run()
    this.#waits.add(wait)
    return () => this.#waits.delete(wait)
  }

  /** How long the oldest call has waited, in ms. -Infinity if there is none. */
  get waitedMs(): number {
    const [oldest] = this.#waits
    return oldest?.run() ?? -Infinity
  }

  /** The time until the oldest call has to be shown, in ms. Negative afterwards. */
  get silentForMs(): number {
    return SILENT_MS - this.waitedMs
  }

  shownIn(status: ClusterStatus): ClusterStatus {
    if (this.silentForMs > 0) return status
    const { cause, stage, stopsAt: _, ...rest } = status
    if (stage === "connecting" || stage === "relogin" || status.standby === "needed") {
      // From here on, the member says when the wait is over.
      this.#waits.clear()
      return status
    }
    // The attempt that is under way may disprove an earlier rejection.
    const isCurrent = cause !== null && permanentFailureOf(cause) === null
    return {
      ...rest,
      stage: "connecting",
      cause: isCurrent ? cause : "token_pending",
      waitLength: "brief",
    }
  }
}
