/** How the scripted stories begin and end. A seed chooses whatever a script leaves open. */

import { randomBetween, type Random } from "../../../src/core/base/random.ts"
import type { ReplayPolicy } from "../../../src/core/oauth/types.ts"
import {
  MINUTE_MS,
  REFRESHED_MS,
  Scenario,
  type ScenarioOptions,
  SETTLED_MS,
} from "../scenario/scenario.ts"
import { pick } from "../world/pick.ts"
import type { SimulatedMember } from "../world/watch.ts"
import { followAdvice } from "./advice.ts"

const POLICIES: readonly ReplayPolicy[] = [
  { type: "strict" },
  { type: "strict" },
  { type: "confirm" },
  { type: "reject" },
  { type: "grace", windowSeconds: 30, answers: "new" },
]
/** A device that can't reach another one tries again after a minute at most. */
export const FOUND_MS: number = 3 * MINUTE_MS

/** A scenario with one founder. The server and the kind of refresh worker are drawn at random. */
export function drawScenario(random: Random, options: ScenarioOptions = {}): Scenario {
  return new Scenario({
    random,
    members: 1,
    real: false,
    patienceMs: MINUTE_MS,
    checksNextSteps: true,
    ...options,
    policy: options.policy ?? pick(random, POLICIES),
    lifetimeSeconds: options.lifetimeSeconds ?? pick(random, [120, 600, 3_600]),
    courierSurvives: options.courierSurvives ?? random() < 0.5,
  })
}

/** The first device logs in and admits this many others. */
export async function beginDay(day: Scenario, others: number): Promise<void> {
  await day.start()
  for (let count = 0; count < others; count += 1) await day.join(0)
  if (day.random() < 0.5) day.use(0)
  await day.runFor(randomBetween(day.random, REFRESHED_MS, 2 * REFRESHED_MS))
}

/** Applications on all devices use their tokens, and ask for a new one when it has expired. */
export async function useTokensFor(day: Scenario, ms: number): Promise<void> {
  const endMs = day.nowMs + ms
  while (day.nowMs < endMs) {
    for (const member of day.members) {
      const token = member.coordinator?.token()
      if (token == null) continue
      if (token.endsAtUptimeMs <= member.uptimeMs()) day.demand(member)
      else day.at(member).used()
    }
    await day.runFor(Math.min(SETTLED_MS, endMs - day.nowMs))
  }
}

/**
 * Starts all devices. Within a few minutes they must have the same token and be able to refresh
 * it, and the server must not have ended their login.
 */
export async function endsWell(day: Scenario, devices: readonly SimulatedMember[]): Promise<void> {
  for (const device of devices) device.start()
  const tokens = (): ReadonlySet<string> =>
    new Set(devices.map(({ coordinator }) => coordinator?.token()?.accessToken ?? "none"))
  const agree = (): boolean => tokens().size === 1 && !tokens().has("none")
  await day.until("all have one token", agree, FOUND_MS)
  await day.runFor(SETTLED_MS)
  const before = tokens()
  const isRenewed = (): boolean => agree() && ![...tokens()].some((token) => before.has(token))
  const endMs = day.nowMs + REFRESHED_MS
  while (!isRenewed() && day.nowMs < endMs) {
    day.use(pick(day.random, devices))
    await day.runFor(SETTLED_MS)
  }
  if (!isRenewed()) throw new Error(`no new token; ${day.summary()}`)
  day.mustHaveLogin()
  day.record.pairs.checkAllKept()
  await day.runFor(0)
}

/** The devices need the user, who does what their status says. */
export async function endsByAdvice(
  day: Scenario,
  devices: readonly SimulatedMember[],
): Promise<void> {
  const { note, record, world } = day
  const login = (member: SimulatedMember): void =>
    world.ask(async () => {
      await day.startLogin(member).catch((error) => record.failed("login", error))
    })
  const wrong = await followAdvice({ world, record, devices, login, note })
  await day.runFor(0)
  if (wrong !== null) throw new Error(wrong)
}
