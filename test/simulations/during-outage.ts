import { expect } from "vitest"

import { Scenario, type ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"
import { providerSettings } from "../../cluster/simulate/story/login.ts"
import type { HeadHabit, Outage } from "../../cluster/simulate/world/server.ts"
import { IGNORE_ALL } from "../../cluster/simulate/world/watch.ts"
import type { ReplayPolicy } from "../../src/core/oauth/types.ts"

export interface Story extends ScenarioOptions {
  /** What the application on member 0 says about the server. */
  readonly declared?: ReplayPolicy
  /** By default `HEAD` works, so that no probe postpones a resend. */
  readonly head?: HeadHabit
  readonly prepare?: (cluster: Scenario) => Promise<void>
}

interface DuringOutage {
  readonly cluster: Scenario
  /** The time of each refresh request after the first one's, in s. */
  readonly times: readonly number[]
  /** The same for each probe. */
  readonly probes: readonly number[]
}

/** Member 0 begins a refresh during an outage. */
export async function during(
  outage: Outage,
  { declared, head = "works", prepare, ...options }: Story = {},
): Promise<DuringOutage> {
  const [times, probes]: [number[], number[]] = [[], []]
  let firstMs: number | undefined
  const seconds = (): number => (cluster.nowMs - (firstMs ??= cluster.nowMs)) / 1_000
  const usual = { lifetimeSeconds: 3_600, lastResort: "resend", real: false } as const
  const watch = { ...IGNORE_ALL, leaves: () => void times.push(seconds()) }
  const cluster: Scenario = await Scenario.loggedIn({ ...usual, watch, ...options })
  if (declared !== undefined) {
    const provider = { settings: providerSettings(declared), clientSecret: null }
    await cluster.finish(cluster.at(0).run("introduce", { provider }))
  }
  await prepare?.(cluster)
  const { server } = cluster.world
  const respond = server.head.bind(server)
  server.head = () => (probes.push(seconds()), respond())
  server.habits = { ...server.habits, head }
  server.setFaults({ outage })
  cluster.demand(0)
  return { cluster, times, probes }
}

/** Within about a second and a half. */
export function about(times: readonly number[]): unknown[] {
  return times.map((seconds) => expect.closeTo(seconds, -0.5))
}
