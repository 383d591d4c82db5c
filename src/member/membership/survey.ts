/**
 * Asks the connected members how complete their logs are, before the user recovers a lost quorum.
 */

import type { MemberId } from "../../core/refresh/types.ts"
import type { Position, WireMessage } from "../../core/ports/transport.ts"
import type { LogParts } from "../raft/replicated-log.ts"
import type { MemberContext } from "../types.ts"

export interface SurveyOptions
  extends
    Pick<MemberContext, "clock" | "transport">,
    Pick<LogParts, "peers" | "runner" | "stateMachine"> {}

/** How long to wait for responses (ms). An open connection may lead to a machine that is gone. */
const ANSWER_MS = 1_000

export class Survey {
  readonly #options: SurveyOptions
  #answers = new Map<MemberId, Position>()
  #progress: () => void = () => {}

  constructor(options: SurveyOptions) {
    this.#options = options
  }

  /** How complete this member's own log is. */
  get position(): Position {
    const { runner, stateMachine } = this.#options
    const { lastIndex: index, lastTerm: term } = runner.status
    const { epoch, pair } = stateMachine.state
    return { term, index, epoch, generation: pair?.generation ?? 0 }
  }

  answer(to: MemberId): void {
    this.#options.transport.send(to, { type: "position", ...this.position })
  }

  receivePosition(from: MemberId, message: Extract<WireMessage, { type: "position" }>): void {
    const { type: _, ...position } = message
    this.#answers.set(from, position)
    this.#progress()
  }

  /** Returns the members that responded in time. */
  async ask(): Promise<ReadonlyMap<MemberId, Position>> {
    const { clock, peers, transport } = this.#options
    const askedIds = peers.connected()
    const answers = (this.#answers = new Map<MemberId, Position>())
    for (const id of askedIds) transport.send(id, { type: "survey" })
    await new Promise<void>((resolve) => {
      const cancel = clock.timer(clock.nowMs() + ANSWER_MS, resolve)
      this.#progress = () => {
        if (askedIds.some((id) => !answers.has(id))) return
        cancel()
        resolve()
      }
      this.#progress()
    })
    return answers
  }
}
