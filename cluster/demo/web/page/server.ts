/** Shows the authorization server's own counters, and the actions for it. */

import {
  byId,
  make,
  setAttributeIfChanged,
  write,
} from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import { localizedText } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import type { DemoFrame, Order, Server } from "../picture.ts"

const COUNTERS = ["posts", "refreshes", "sentTwice", "familiesRevoked", "logins"] as const

export class ServerPanel {
  readonly #panel = byId("server")
  readonly #login = byId("login")
  readonly #counters = COUNTERS.map((name) => ({ name, word: new Text(), count: new Text() }))
  readonly #order: (order: Order) => void
  #drawn = ""

  constructor(order: (order: Order) => void) {
    this.#order = order
    const each = this.#counters.map(({ count, word }) =>
      make("div", {}, make("dt", {}, word), make("dd", {}, count)),
    )
    this.#panel.querySelector("dl")?.append(...each)
  }

  show({ server }: DemoFrame): void {
    if (!server.online) setAttributeIfChanged(this.#login, "class", "offline")
    this.#count(server)
    this.#act(server)
  }

  #count(server: Server): void {
    for (const { count, name, word } of this.#counters) {
      write(word, localizedText(`server.${name}`))
      write(count, String(server[name]))
    }
  }

  #act({ dropping, online }: Server): void {
    const drawn = `${dropping} ${online} ${localizedText("do.drop")}`
    const bar = this.#panel.querySelector("[role=toolbar]")
    if (drawn === this.#drawn || bar === null) return
    this.#drawn = drawn
    const focused = document.activeElement?.getAttribute("data-do") ?? null
    const able = ["stampede", "drop", online ? "offline" : "online", "login"] as const
    const buttons = able.map((one) => {
      const button = make("button", { type: "button", "data-do": one }, localizedText(`do.${one}`))
      button.disabled = (one === "drop" && dropping) || (one === "login" && !online)
      button.addEventListener("click", () => this.#order({ do: one }))
      return button
    })
    const hadFocus = bar.contains(document.activeElement)
    bar.replaceChildren(...buttons)
    if (hadFocus) (buttons.find((one) => one.dataset["do"] === focused) ?? buttons[0])?.focus()
  }
}
