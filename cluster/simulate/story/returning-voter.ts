/**
 * The sole voter of two devices is away while the other one refreshes without it. Then the voter
 * returns, can reach the other device, and is asked for a token at once. It must not replay its old
 * refresh token.
 */

import { randomIntBelow, randomBetween, type Random } from "../../../src/core/base/random.ts"
import { pick } from "../world/pick.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { World } from "../world/world.ts"
import { MINUTE_MS } from "../scenario/scenario.ts"
import { beginDay, drawScenario, endsWell } from "./script.ts"
import type { Observer } from "./tally.ts"

export const ALL_ABSENCES = [
  "its application is killed",
  "its machine loses power",
  "it sleeps",
  "its packets are dropped",
] as const
type Absence = (typeof ALL_ABSENCES)[number]

/** Each function makes the voter leave, and returns what brings it back. */
const ABSENCES: Record<Absence, (voter: SimulatedMember, world: World) => () => void> = {
  "its application is killed": (voter) => (voter.crash(), () => voter.start()),
  "its machine loses power": (voter) => (voter.crashMachine(), () => voter.start()),
  "it sleeps": (voter) => (voter.sleep(), () => voter.wake()),
  "its packets are dropped": (_, { members, network }) => {
    network.setFaults({ silent: true })
    network.partition(members.map(({ id }) => [id]))
    return () => network.heal()
  },
}

export interface ReturnPlan {
  readonly absence: Absence
  readonly by: "takeover" | "eager"
  readonly refreshes: number
  /** The one-way delay between the devices. */
  readonly delayMs: number
}

/** @throws Error with what went wrong. */
export async function liveReturningVoter(random: Random, observer: Observer): Promise<void> {
  const plan: ReturnPlan = {
    absence: pick(random, ALL_ABSENCES),
    by: pick(random, ["takeover", "eager"] as const),
    refreshes: 1 + randomIntBelow(random, 3),
    delayMs: pick(random, [2, 2, 50, 600]),
  }
  observer.note(JSON.stringify(plan))
  await returningVoter(random, plan, observer)
}

/** @throws Error if a refresh token is sent twice, or the devices don't share the login again. */
export async function returningVoter(
  random: Random,
  plan: ReturnPlan,
  observer?: Observer,
): Promise<void> {
  const clock = { skewMs: 0, drift: 0, countsSleep: random() < 0.5 }
  const fallback = plan.by === "eager" ? "eager" : "proof"
  const day = drawScenario(random, { observer, clocks: [clock], fallback, lifetimeSeconds: 3_600 })
  const { members, network, server } = day.world
  // A connection takes three round trips.
  const connectMs = 6 * plan.delayMs
  network.setFaults({ delayMs: [plan.delayMs, plan.delayMs], noticeMs: [connectMs, connectMs] })
  await beginDay(day, 1)
  const [voter, other] = members
  if (voter === undefined || other === undefined) return
  const bringBack = ABSENCES[plan.absence](voter, day.world)
  for (let count = 0; count < plan.refreshes; count += 1)
    await day.refresh(other, async () => (plan.by === "takeover" ? day.takeOver(other) : undefined))
  await day.runFor(randomBetween(random, MINUTE_MS, 90 * MINUTE_MS))
  bringBack()
  day.use(voter)
  await endsWell(day, members)
  if (server.counts.sentTwice > 0) throw new Error("a refresh token was sent twice")
}
