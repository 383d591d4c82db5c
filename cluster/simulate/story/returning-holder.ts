/**
 * A lock holder gets a 502, and is away before it can resend. Another device takes over, and the
 * holder returns. None of the risks that the user was warned of has come true, so the login must
 * survive.
 */

import { type Random, randomBetween } from "../../../src/core/base/random.ts"
import {
  MINUTE_MS,
  REFRESHED_MS,
  type Scenario,
  type ScenarioOptions,
} from "../scenario/scenario.ts"
import { pick } from "../world/pick.ts"
import type { SimulatedMember } from "../world/watch.ts"
import { beginDay, drawScenario, endsWell, useTokensFor } from "./script.ts"
import type { Observer } from "./tally.ts"

/** @throws Error with what went wrong. */
export async function liveReturningHolder(random: Random, observer: Observer): Promise<void> {
  const day = await returningHolder(random, { hasStorageWitness: random() < 0.5, observer })
  day.world.network.heal()
  await endsWell(day, day.members)
}

/** @returns the scenario, some minutes after the holder's return. */
export async function returningHolder(random: Random, options: ScenarioOptions): Promise<Scenario> {
  const clock = { skewMs: 0, drift: 0, countsSleep: random() < 0.5 }
  const clocks = [clock, clock, clock]
  const day = drawScenario(random, { ...options, clocks, policy: { type: "strict" } })
  const { network, storage } = day.world
  // The report must be committed before the first resend is due.
  if (storage !== null) storage.callMs = 100
  await beginDay(day, storage === null ? 2 : 1)
  const holder = pick(random, day.members)
  const others = day.members.filter((one) => one !== holder)
  const other = pick(random, others)
  if (storage !== null) network.partition([])
  await leaveInDoubt(day, holder)
  holder.sleep()
  await day.runFor(randomBetween(random, 5, 20) * MINUTE_MS)
  await day.refresh(other, async () => {
    const told = await day.ask(other, (one) => one.takeOver(false))
    if (told.type !== "risky" || told.because !== "in_doubt" || told.holder !== holder.id)
      throw new Error(`no in-doubt lock was taken over: ${JSON.stringify(told)}`)
  })
  await day.runFor(randomBetween(random, 1, 20) * MINUTE_MS)
  // The holder may reach the server before it reaches a quorum.
  if (random() < 0.5) {
    storage?.unreachableFrom.add(holder)
    network.partition([others.map(({ id }) => id)])
  }
  holder.wake()
  await useTokensFor(day, REFRESHED_MS / 2)
  storage?.unreachableFrom.clear()
  return day
}

/** A proxy answers a refresh that the server never sees. Returns before the holder resends it. */
export async function leaveInDoubt(day: Scenario, holder: SimulatedMember): Promise<void> {
  const { server } = day.world
  // Another member's scheduled refresh must not get the error.
  await day.refresh(holder)
  await day.runFor(15_000)
  server.setFaults({ outage: { status: 502 } })
  day.use(holder)
  await day.until("it is in doubt", () => day.state(holder).lock?.doubt != null, MINUTE_MS)
  server.setFaults({ outage: null })
  await day.runFor(500)
}
