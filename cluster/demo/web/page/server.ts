/** Shows the authorization server's own counters, and the actions for it. */

import {
  byId,
  make,
  setAttributeIfChanged,
  write,
} from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import { type DemoFrame, SERVER_ACTIONS } from "../picture.ts"
import { Buttons } from "./buttons.ts"

const COUNTERS = ["posts", "refreshes", "replays", "familiesRevoked", "logins"] as const

export class ServerPanel {
  readonly #login = byId("login")
  readonly #counters = COUNTERS.map((name) => ({ name, count: make("dd", { "data-count": name }) }))
  readonly #buttons = new Buttons("server-title", SERVER_ACTIONS, (action) => ({ do: action }))

  constructor() {
    const each = this.#counters.map(({ count, name }) =>
      make("div", {}, make("dt", { "data-word": `server.${name}` }), count),
    )
    const grace = make("p", { "data-word": "server.grace" })
    byId("server").append(make("dl", {}, ...each), grace, this.#buttons.root)
  }

  show(frame: DemoFrame): void {
    if (!frame.server.online) setAttributeIfChanged(this.#login, "class", "offline")
    for (const { count, name } of this.#counters) write(count, String(frame.server[name]))
    this.#buttons.show(frame)
  }
}
