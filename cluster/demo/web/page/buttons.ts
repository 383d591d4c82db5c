/**
 * The page's buttons. Each says what it does, and keeps its place and its meaning, so the focus
 * stays and a second click can't undo the first. One that can't work is dimmed, and says why when
 * it is pressed.
 */

import { make, setAttributeIfChanged } from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import { requestServerAction } from "../../../../packages/gateway/src/dashboard/page/page.ts"
import { currentLanguage } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import { type DemoFrame, keyOfOrder, type Order } from "../picture.ts"

export class Buttons<Action extends Order["do"]> {
  readonly root: HTMLElement
  readonly #buttons: ReadonlyMap<Action, HTMLButtonElement>
  readonly #orderOf: (action: Action) => Order

  /** @param titleId the element that names the group. */
  constructor(titleId: string, actions: readonly Action[], orderOf: (action: Action) => Order) {
    this.#orderOf = orderOf
    this.#buttons = new Map(actions.map((action) => [action, this.#button(action)]))
    const attributes = { class: "actions", role: "group", "aria-labelledby": titleId }
    this.root = make("div", attributes, ...this.#buttons.values())
  }

  show({ busy, unavailable }: DemoFrame): void {
    for (const [action, button] of this.#buttons) {
      const key = keyOfOrder(this.#orderOf(action))
      setAttributeIfChanged(button, "aria-disabled", String(unavailable.includes(key)))
      setAttributeIfChanged(button, "aria-busy", String(busy.includes(key)))
    }
  }

  #button(action: Action): HTMLButtonElement {
    const button = make(
      "button",
      { type: "button", "data-do": action },
      make("b", { "data-word": `do.${action}` }),
      make("small", { "data-word": `hint.${action}` }),
    )
    button.addEventListener("click", ({ detail: clicks }) => {
      // The page may have moved since the first click of a double click.
      if (clicks > 1) return
      void requestServerAction({ ...this.#orderOf(action), language: currentLanguage() })
    })
    return button
  }
}
