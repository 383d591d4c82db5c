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
  readonly #now = byId("now")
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
    this.#now.append(this.#ladder)
  }

  show({ leader, quorum, raft, situation, step }: DemoFrame): void {
    const text = (word: string): string =>
      localizedText(raft === null ? "unknown" : word, { ...raft })
    setAttributeIfChanged(this.#now, "data-situation", situation)
    write(this.#term, String(raft?.term ?? localizedText("unknown")))
    write(this.#leader, leader ?? text("raft.none"))
    write(this.#needed, raft === null ? localizedText("raft.quorum") : text("raft.needed"))
    write(this.#quorum, text(quorum ? "raft.voters" : "raft.lost"))
    setAttributeIfChanged(this.#quorum, "class", situation === "lost" ? "lost" : "")
    this.#ladder.hidden = step === null
    for (const [at, item] of this.#steps.entries())
      setAttributeIfChanged(item, "aria-current", STEPS[at] === step ? "step" : "false")
  }
}
