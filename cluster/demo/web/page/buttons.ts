/**
 * The page's buttons. Each says what it does, and keeps its place and its meaning, so the focus
 * stays and a second click can't undo the first. One that can't work is dimmed, and says why when
 * it is pressed. That text is below the buttons, where it covers nothing.
 */

import {
  make,
  setAttributeIfChanged,
  write,
} from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import { requestServerAction } from "../../../../packages/gateway/src/dashboard/page/page.ts"
import { localizedText } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import { type DemoFrame, keyOfOrder, type Order } from "../picture.ts"

export class Buttons<Action extends Order["do"]> {
  readonly root: HTMLElement
  readonly #buttons: ReadonlyMap<Action, HTMLButtonElement>
  readonly #failure = make("p", { class: "failure", role: "alert", hidden: "" })
  readonly #orderOf: (action: Action) => Order

  /** @param titleId the element that names the group. */
  constructor(titleId: string, actions: readonly Action[], orderOf: (action: Action) => Order) {
    this.#orderOf = orderOf
    this.#buttons = new Map(actions.map((action) => [action, this.#button(action)]))
    const attributes = { class: "actions", role: "group", "aria-labelledby": titleId }
    this.root = make("div", attributes, ...this.#buttons.values(), this.#failure)
  }

  show({ busy, failure, unavailable }: DemoFrame): void {
    const keyOf = (action: Action): string => keyOfOrder(this.#orderOf(action))
    const isOwn = failure !== null && [...this.#buttons.keys()].map(keyOf).includes(failure.order)
    const why = isOwn ? localizedText(`failed.${failure.reason}`, { who: failure.who }) : null
    write(this.#failure, why === null ? "" : localizedText("failed", { why }))
    const isNew = isOwn && this.#failure.hidden
    this.#failure.hidden = !isOwn
    if (isNew && this.root.contains(document.activeElement))
      this.#failure.scrollIntoView({ block: "nearest" })
    for (const [action, button] of this.#buttons) {
      const key = keyOf(action)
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
      // The next frame says why an action has failed, and the page notices a server that is away.
      requestServerAction(this.#orderOf(action)).catch(() => {})
    })
    return button
  }
}
