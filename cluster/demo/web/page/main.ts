/**
 * The demonstration's page. It extends the gateway's page with the actions on the members and their
 * server, and with the members' log.
 */

import { byId, make } from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import {
  draw,
  requestServerAction,
  start,
} from "../../../../packages/gateway/src/dashboard/page/page.ts"
import { addTranslations } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import type { DemoFrame, Order } from "../picture.ts"
import { Consensus } from "./consensus.ts"
import { FirstStep } from "./first-step.ts"
import { Log } from "./log.ts"
import { HarmedMembers } from "./members.ts"
import { ServerPanel } from "./server.ts"
import { WORDS } from "./words.ts"

function section(id: string, word: string, ...parts: readonly Node[]): HTMLElement {
  const heading = make("h2", { id: `${id}-title`, "data-word": word })
  return make("section", { id, "aria-labelledby": `${id}-title` }, heading, ...parts)
}

addTranslations(WORDS)
byId("outlook").after(make("p", { id: "about" }))
byId("log-in").before(
  make("button", { id: "strike", class: "main", type: "button" }),
  make("button", { id: "outage", class: "main", type: "button" }),
)
document
  .querySelector("#members thead th")
  ?.after(make("th", { scope: "col", class: "number", "data-word": "token" }))
byId("rows").after(make("div", { id: "harm", role: "toolbar" }))
const bar = make("div", { role: "toolbar", "aria-labelledby": "server-title" })
const server = section("server", "server", make("dl"), bar)
byId("below").append(make("div", { id: "outside" }, server, byId("refreshes")))
const log = make("ol", { id: "log", "aria-labelledby": "agreed-title", tabindex: "0" })
byId("side").append(section("agreed", "log", log))

const act = (what: Order): void => void requestServerAction(what)
const parts = [new FirstStep(requestServerAction), new Consensus(), new ServerPanel(act), new Log()]
const members = new HarmedMembers(act, draw)
const picture = byId("nodes")
let shown: DemoFrame["members"] = []
picture.addEventListener("click", ({ target }) => {
  const at = [...picture.children].findIndex((node) => node.contains(target as Node))
  if (shown[at] !== undefined) members.choose(shown[at].id)
})
start({
  members,
  show: (frame) => {
    shown = frame.members
    members.showIn(picture, frame)
    for (const part of parts) part.show(frame as DemoFrame)
  },
})
