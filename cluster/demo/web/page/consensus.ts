/** Shows the term, the leader and the quorum, and the fallback ladder while there is no quorum. */

import {
  byId,
  make,
  setAttributeIfChanged,
  write,
} from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import { localizedText } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import type { DemoFrame, FallbackStep } from "../picture.ts"

const STEPS: readonly FallbackStep[] = ["cached", "backoff", "prompt", "local"]

export class Consensus {
  readonly #term = make("dd", { id: "term" })
  readonly #leader = make("dd", { id: "leader" })
  readonly #quorum = make("dd", { id: "quorum" })
  readonly #needed = make("dt")
  readonly #steps = STEPS.map((step) => make("li", { "data-word": `step.${step}` }))
  readonly #ladder = make("ol", { id: "ladder" }, ...this.#steps)

  constructor() {
    const term = make("div", {}, make("dt", { "data-word": "raft.term" }), this.#term)
    const leader = make("div", {}, make("dt", { "data-word": "raft.leader" }), this.#leader)
    const quorum = make("div", {}, this.#needed, this.#quorum)
    byId("picture").before(make("dl", { id: "raft" }, term, leader, quorum))
    byId("now").append(this.#ladder)
  }

  show({ fallback, leader, raft: { needed, reachable, term, voters } }: DemoFrame): void {
    const hasQuorum = reachable >= needed
    write(this.#term, String(term))
    write(this.#leader, (hasQuorum ? leader : null) ?? "–")
    write(this.#needed, localizedText("raft.quorum", { needed }))
    write(
      this.#quorum,
      localizedText(hasQuorum ? "raft.voters" : "raft.lost", { reachable, voters }),
    )
    setAttributeIfChanged(this.#quorum, "class", hasQuorum ? "" : "lost")
    this.#ladder.hidden = fallback === null
    for (const [at, item] of this.#steps.entries())
      setAttributeIfChanged(item, "aria-current", STEPS[at] === fallback?.step ? "step" : "false")
  }
}
