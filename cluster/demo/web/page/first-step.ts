/**
 * The first thing that a new user sees. One button shows what quorate is for: it kills the leader,
 * and asks for a newer token, because the others only notice the loss then. If too few members are
 * left, the button starts them again. If the login has ended, it logs in.
 */

import { byId, write } from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import type { Frame } from "../../../../packages/gateway/src/dashboard/page/picture.ts"
import { say } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import type { Order } from "../picture.ts"

export class FirstStep {
  readonly #box = byId("about")
  readonly #button = byId<HTMLButtonElement>("strike")
  #orders: readonly Order[] = []
  #isBusy = false

  constructor(order: (order: Order) => Promise<unknown>) {
    this.#button.addEventListener("click", () => void this.#run(order))
  }

  show({ leader, members, stage }: Frame): void {
    const up = members.filter(({ state }) => state === "up")
    const mayDecide = up.length * 2 > members.length
    const isEnded = mayDecide && stage === "relogin"
    this.#box.hidden = isEnded
    this.#orders = mayDecide ? strike(leader, up) : restore(members)
    if (isEnded) this.#orders = [{ do: "login" }]
    this.#button.disabled = this.#isBusy || this.#orders.length === 0
    write(this.#box, say(mayDecide ? "about" : "tooFew", { count: members.length }))
    write(this.#button, say(isEnded ? "do.login" : mayDecide ? "strike" : "restore"))
  }

  /** Disable the button meanwhile, because devices take seconds to start. */
  async #run(order: (order: Order) => Promise<unknown>): Promise<void> {
    this.#isBusy = this.#button.disabled = true
    for (const one of this.#orders) await order(one)
    this.#isBusy = false
  }
}

function strike(leader: string | null, up: Frame["members"]): readonly Order[] {
  const other = up.find(({ id }) => id !== leader)
  if (leader === null || other === undefined || !up.some(({ id }) => id === leader)) return []
  return [
    { do: "kill", who: leader },
    { do: "ask", who: other.id },
  ]
}

function restore(members: Frame["members"]): readonly Order[] {
  return members
    .filter(({ state }) => state !== "up" && state !== "starting")
    .map(({ id }) => ({ do: "undo", who: id }))
}
