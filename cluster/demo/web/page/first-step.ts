/**
 * The two buttons at the top of the page, which guide a visitor. With a quorum they kill the leader
 * or a majority. Without one they create a standby login or restore the members.
 */

import { byId, write } from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import { localizedText } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import type { DemoFrame, Order } from "../picture.ts"

interface Choice {
  readonly word: string
  /** If there are none, the button is disabled. */
  readonly orders: readonly Order[]
}

export class FirstStep {
  readonly #about = byId("about")
  readonly #buttons = ["strike", "outage"].map((id) => byId<HTMLButtonElement>(id))
  #choices: readonly Choice[] = []
  #isBusy = false

  constructor(order: (order: Order) => Promise<unknown>) {
    for (const [at, button] of this.#buttons.entries())
      button.addEventListener("click", () => void this.#run(at, order))
  }

  show(frame: DemoFrame): void {
    const { fallback, members, raft, stage } = frame
    const hasQuorum = raft.reachable >= raft.needed
    const needsLogin = hasQuorum && stage === "relogin"
    this.#choices = hasQuorum
      ? [needsLogin ? LOG_IN : killLeader(frame), LOSE_QUORUM]
      : [createStandby(frame), restoreQuorum(frame)]
    const about = hasQuorum ? "about" : fallback?.step === "local" ? "aboutLocal" : "aboutLost"
    this.#about.hidden = needsLogin
    write(
      this.#about,
      localizedText(about, { count: members.length, who: fallback?.member ?? null }),
    )
    this.#draw()
  }

  #draw(): void {
    for (const [at, button] of this.#buttons.entries()) {
      const { orders = [], word = "" } = this.#choices[at] ?? {}
      button.disabled = this.#isBusy || orders.length === 0
      write(button, localizedText(word))
    }
  }

  /** Disables the buttons meanwhile, because members take seconds to start. */
  async #run(at: number, order: (order: Order) => Promise<unknown>): Promise<void> {
    this.#isBusy = true
    this.#draw()
    for (const one of this.#choices[at]?.orders ?? []) await order(one)
    this.#isBusy = false
    this.#draw()
  }
}

const LOG_IN: Choice = { word: "do.login", orders: [{ do: "login" }] }
const LOSE_QUORUM: Choice = { word: "do.lose-quorum", orders: [{ do: "lose-quorum" }] }

/** Also asks for a new token, because an idle cluster holds no election until it needs a leader. */
function killLeader({ leader, members }: DemoFrame): Choice {
  const up = members.filter(({ state }) => state === "up").map(({ id }) => id)
  const other = up.find((id) => id !== leader)
  if (leader === null || other === undefined || !up.includes(leader))
    return { word: "strike", orders: [] }
  const orders: readonly Order[] = [
    { do: "kill", who: leader },
    { do: "ask", who: other },
  ]
  return { word: "strike", orders }
}

function createStandby({ fallback, server }: DemoFrame): Choice {
  const isPossible = fallback !== null && !fallback.hasStandby && server.online
  return { word: "do.standby", orders: isPossible ? [{ do: "standby", who: fallback.member }] : [] }
}

function restoreQuorum({ members }: DemoFrame): Choice {
  const down = members.filter(({ state }) => state !== "up" && state !== "starting")
  return { word: "restore", orders: down.map(({ id }) => ({ do: "undo", who: id })) }
}
