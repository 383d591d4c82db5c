/**
 * The token endpoint fails for a while. When the trouble is over, everybody must have a token again
 * without a user's help, or be told when the next attempt is made.
 */

import {
  randomIntBelow,
  randomBetween,
  type Random,
  seededRandom,
} from "../../../src/core/base/random.ts"
import type { ReplayPolicy } from "../../../src/core/oauth/types.ts"
import { pick } from "../world/pick.ts"
import { HEAD_HABITS, type HeadHabit, type Outage } from "../world/server.ts"
import type { SimulatedMember } from "../world/watch.ts"
import { MINUTE_MS, type Scenario } from "../scenario/scenario.ts"
import { beginDay, drawScenario, endsByAdvice, useTokensFor } from "./script.ts"
import { hasNextStep } from "./invariants.ts"
import type { Observer } from "./tally.ts"

export interface OutageStory extends Outage {
  readonly minutes: number
  /** True if the server processes each request, and only its responses are lost. */
  readonly isProcessed?: boolean
  readonly head?: HeadHabit
  readonly policy?: ReplayPolicy
  readonly lifetimeSeconds?: number
}

/** Everybody must have a token, or know when the next attempt is made, this long afterwards. */
const BACK_MS = 3 * MINUTE_MS

/** @throws Error with what went wrong. */
export async function liveOutage(random: Random, observer: Observer): Promise<void> {
  const story = {
    minutes: pick(random, [1, 5, 60]),
    status: random() < 0.6 ? 500 + randomIntBelow(random, 5) : 400 + randomIntBelow(random, 52),
    ...(random() < 0.5 && { retryAfterSeconds: 1 + randomIntBelow(random, 120) }),
    isProcessed: random() < 0.2,
    head: pick(random, HEAD_HABITS),
  }
  observer.note(JSON.stringify(story))
  await surviveOutage(story, randomIntBelow(random, 2 ** 31), observer)
}

/** @throws Error with what went wrong. */
export async function surviveOutage(
  story: OutageStory,
  seed: number,
  observer?: Observer,
): Promise<void> {
  const { head, isProcessed = false, lifetimeSeconds, minutes, policy, ...outage } = story
  const day = drawScenario(seededRandom(seed), {
    observer,
    ...(policy !== undefined && { policy }),
    ...(lifetimeSeconds !== undefined && { lifetimeSeconds }),
  })
  const { server } = day.world
  server.habits = { ...server.habits, head }
  await beginDay(day, randomIntBelow(day.random, 3))
  await useTokensFor(day, randomBetween(day.random, MINUTE_MS, 10 * MINUTE_MS))
  if (isProcessed) day.world.setRoute({ replyLost: 1 })
  else server.setFaults({ outage })
  await liveOn(day, minutes * MINUTE_MS)
  const before = Math.max(...day.world.members.map((member) => day.at(member).status().generation))
  day.world.setRoute({ replyLost: 0 })
  server.setFaults({ outage: null })
  await liveOn(day, BACK_MS)
  const isBack = (member: SimulatedMember): boolean => {
    const { expiresAt, generation } = day.at(member).status()
    return generation > before || (expiresAt ?? 0) > day.wallMs
  }
  const waiting = day.world.members.filter((member) => !isBack(member))
  const nextMs = Math.max(...waiting.map((one) => day.at(one).status().nextAttemptAt ?? 0), 0)
  if (waiting.length > 0 && nextMs > 0) await liveOn(day, nextMs - day.wallMs + BACK_MS)
  await liveOn(day, BACK_MS)
  if (!day.world.members.every(isBack) && !isProcessed)
    throw new Error(`no token; ${day.summary()}`)
  if (!isProcessed) day.mustHaveLogin()
  // A response may be lost permanently, and the login with it.
  await endsByAdvice(day, day.world.members)
}

async function liveOn(day: Scenario, ms: number): Promise<void> {
  for (let leftMs = ms; leftMs > 0; leftMs -= MINUTE_MS) {
    await useTokensFor(day, Math.min(leftMs, MINUTE_MS))
    for (const member of day.world.members) {
      const wrong = hasNextStep(member, day.at(member).status())
      if (wrong !== null) throw new Error(wrong)
    }
  }
}
