/**
 * Servers that reject a refresh although nothing is wrong with the refresh token: because of the
 * place, the time or a limit. Meanwhile devices move between networks. No login may be lost to such
 * a server, and the rules of every story check that.
 */

import { randomBetween, type Random } from "../../../src/core/base/random.ts"
import { pick } from "../world/pick.ts"
import type { ServerFaults } from "../world/server.ts"
import { nameOf } from "./invariants.ts"
import type { StoryContext } from "./people.ts"

/** The share of the stories that have such a server. */
const SHARE = 0.25
/** The server or a device changes in this share of the pauses between two acts. */
const ACT_SHARE = 0.06
const PLACES = ["home1", "offic", "cafe1"]
const REFUSALS: readonly (readonly [kind: string, faults: Partial<ServerFaults>])[] = [
  ["refused-place", { refusedPlaces: ["cafe1"] }],
  ["refused-place", { refusedPlaces: ["cafe1", "home1"] }],
  ["refused-place", { refusedPlaces: PLACES }],
  ["too-early", { refusesEarly: true }],
  ["limit-reached", { isLimited: true }],
]

export class RefusingServer {
  readonly #story: StoryContext
  readonly #isRefusing: boolean

  /** @param mayRefuse false if the story can't have such a server. */
  constructor(story: StoryContext, random: Random, mayRefuse: boolean) {
    this.#story = story
    this.#isRefusing = mayRefuse && random() < SHARE
  }

  get #random(): Random {
    return this.#story.random
  }

  /** Called between two acts. */
  mayAct(): void {
    if (!this.#isRefusing || this.#random() >= ACT_SHARE) return
    if (this.#random() < 0.5) return this.#move()
    const { server } = this.#story.world
    const [kind, faults] = pick(this.#random, REFUSALS)
    this.#story.struck(kind)
    this.#story.note(`the server refuses: ${JSON.stringify(faults)}`)
    server.setFaults(faults)
    this.#story.later(randomBetween(this.#random, 5_000, 200_000), () => {
      this.#story.note("the server refuses no more")
      server.setFaults({ refusedPlaces: [], refusesEarly: false, isLimited: false })
    })
  }

  #move(): void {
    const member = pick(this.#random, this.#story.world.members)
    member.place = pick(this.#random, PLACES)
    this.#story.note(`${nameOf(member)} is in the network ${member.place}`)
    member.coordinator?.resume()
  }
}
