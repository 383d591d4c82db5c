/**
 * The demonstration's page. It extends the gateway's page with the actions on the members and their
 * server, and with the members' log.
 */

import { byId, make } from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import { start } from "../../../../packages/gateway/src/dashboard/page/page.ts"
import { addTranslations } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import { CLUSTER_ACTIONS, type DemoFrame } from "../picture.ts"
import { Buttons } from "./buttons.ts"
import { Consensus } from "./consensus.ts"
import { Log } from "./log.ts"
import { HarmedMembers } from "./members.ts"
import { ServerPanel } from "./server.ts"
import { WORDS } from "./words.ts"

function section(id: string, word: string, ...parts: readonly Node[]): HTMLElement {
  const heading = make("h2", { id: `${id}-title`, "data-word": word })
  return make("section", { id, "aria-labelledby": `${id}-title` }, heading, ...parts)
}

const legend = (word: string): HTMLElement => make("p", { class: "legend", "data-word": word })

addTranslations(WORDS)
byId("cluster").append(legend("generations"))
const buttons = new Buttons("stage", CLUSTER_ACTIONS, (action) => ({ do: action }))
byId("now").append(buttons.root)
document
  .querySelector("#members [data-word=state]")
  ?.before(make("th", { scope: "col", "data-word": "token" }))
const server = section("server", "server")
byId("below").append(make("div", { id: "outside" }, server, byId("refreshes")))
const log = make("ol", { id: "log", "aria-labelledby": "agreed-title", tabindex: "0" })
byId("side").append(section("agreed", "log", log, legend("dots")))

const parts = [buttons, new Consensus(), new ServerPanel(), new Log()]
const members = new HarmedMembers()
start({
  members,
  show: (frame) => {
    members.showInPicture()
    // A screen reader would read out each second of the pause.
    byId("stage").ariaLive = (frame as DemoFrame).situation === "held" ? "off" : null
    for (const part of parts) part.show(frame as DemoFrame)
  },
})
