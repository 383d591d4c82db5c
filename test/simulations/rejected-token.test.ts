// What the status and the errors say while a caller waits to replace a token that hasn't expired.

import { describe, expect, test } from "vitest"

import { providerSettings } from "../../cluster/simulate/story/login.ts"
import { memberClock } from "../../cluster/simulate/world/clock.ts"
import { advise } from "../../src/core/status/advice.ts"
import { describeStage } from "../../src/core/status/describe.ts"
import { TokenSession } from "../../src/session/features/tokens/tokens.ts"
import type { GetTokenOptions } from "../../src/session/contracts/types.ts"
import { Scenario, type ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"

const MINUTE = 60_000
const HOURLY: ScenarioOptions = { lifetimeSeconds: 3_600, lastResort: "resend", real: false }

/** Starts a call at member 0. `ended` has its token or its error afterwards. */
function call(cluster: Scenario, options: GetTokenOptions): { ended?: unknown } {
  const clock = memberClock(cluster.world.scheduler)
  const result: { ended?: unknown } = {}
  const note = (ended: unknown) => (result.ended = ended)
  new TokenSession({ clock, coordinator: cluster.at(0) }).getToken(options).then(note, note)
  return result
}

/** With a declared `strict`, a refresh stays in doubt for as long as the token is valid. */
async function strictCluster(): Promise<Scenario> {
  const cluster = await Scenario.loggedIn(HOURLY)
  const provider = { settings: providerSettings({ type: "strict" }), clientSecret: null }
  for (const one of cluster.running) await cluster.finish(one.run("introduce", { provider }))
  return cluster
}

const rejecting = (cluster: Scenario) => ({ rejected: cluster.at(0).token()?.accessToken })
const banner = (cluster: Scenario) => describeStage(cluster.status(0))
const offersTakeover = (cluster: Scenario) =>
  advise(cluster.status(0)).steps.some(({ type }) => type === "take-over")

describe.each([500, 502, 503, 504])("after a 401 and a single %i from a proxy", (status) => {
  async function failedOnce(): Promise<Scenario> {
    const cluster = await strictCluster()
    cluster.world.server.setFaults({ outage: { status } })
    call(cluster, rejecting(cluster))
    await cluster.runFor(2_000)
    cluster.world.server.setFaults({ outage: null })
    return cluster
  }

  test("the status says so at once, and advises a takeover when the request is gone", async () => {
    const cluster = await failedOnce()
    const advised: number[] = []
    cluster.at(0).subscribe((event) => {
      if (event.type === "status" && event.status.takeoverAdvised) advised.push(cluster.nowMs)
    })
    await cluster.runFor(2 * MINUTE)
    expect(banner(cluster)).toMatchObject({ silent: false, title: "Connecting...", action: null })
    expect([advised, offersTakeover(cluster)]).toEqual([[], false])

    await cluster.runFor(31_000)
    expect(advised).toHaveLength(1)
    const waiting = call(cluster, rejecting(cluster))
    await cluster.runFor(31_000)
    expect(offersTakeover(cluster)).toBe(true)
    expect(banner(cluster).action).toMatch(/take over.*logs all your devices out/)
    expect(waiting.ended).toMatchObject({ hint: expect.stringMatching(/out.*`takeOver\(\)`/) })
    // The other devices still use their token.
    expect(cluster.status(1).stage).toBe("ready")

    cluster.world.setRoute({ slowMs: 5_000 })
    await cluster.finish(cluster.at(0).takeOver(false))
    await cluster.runFor(1_000)
    expect(cluster.status(0).takeoverAdvised).toBeUndefined()
    await cluster.until("all have the next token", () => cluster.all("1.2"))
    expect(banner(cluster)).toMatchObject({ silent: true, title: "Ready" })
  })

  test("the resend keeps its time, and a spurious 401 is forgotten", async () => {
    const cluster = await failedOnce()
    await cluster.runFor(30 * MINUTE)
    expect(banner(cluster).silent).toBe(false)

    call(cluster, {})
    await cluster.runFor(20_000)
    expect(cluster.status(0)).toMatchObject({ stage: "ready", generation: 1 })
    expect(cluster.status(0).takeoverAdvised).toBeUndefined()
  })
})

describe("after a single 502 and no 401", () => {
  async function failedOnce(cause: (cluster: Scenario) => unknown): Promise<Scenario> {
    const cluster = await strictCluster()
    await cluster.runFor(10 * MINUTE)
    cluster.world.server.setFaults({ outage: { status: 502 } })
    cause(cluster)
    await cluster.runFor(5_000)
    cluster.world.server.setFaults({ outage: null })
    return cluster
  }

  test.each<[string, (cluster: Scenario) => unknown]>([
    ["a wish for a longer life", (cluster) => call(cluster, { minTtlMs: 55 * MINUTE })],
    ["a removal", (cluster) => cluster.at(0).remove(cluster.member(2).id, false)],
  ])("%s leaves the token usable", async (_, cause) => {
    const cluster = await failedOnce(cause)
    await cluster.runFor(5 * MINUTE)

    expect(cluster.status(0)).toMatchObject({ stage: "ready", cause: "in_doubt" })
  })

  test("a 401 counts although a forced call came first", async () => {
    const cluster = await failedOnce((one) => call(one, { mode: "force", timeoutMs: 3_000 }))
    call(cluster, { ...rejecting(cluster), timeoutMs: 5_000 })
    await cluster.runFor(5 * MINUTE)

    expect(cluster.status(0).takeoverAdvised).toBe(true)
  })
})

test("no takeover is advised while the lock holder is away", async () => {
  const cluster = await strictCluster()
  cluster.world.server.setFaults({ outage: { status: 502 } })
  cluster.demand(1)
  await cluster.runFor(2_000)
  cluster.member(1).crashMachine()
  call(cluster, rejecting(cluster))
  await cluster.runFor(5 * MINUTE)

  expect(cluster.status(0).takeoverAdvised).toBeUndefined()
  expect(banner(cluster)).toMatchObject({ silent: false, action: expect.stringMatching(/^Open/) })
})

const OBSTACLES: Record<string, (cluster: Scenario) => void> = {
  "no quorum": (cluster) => cluster.world.network.partition([]),
  "a slow server": (cluster) => cluster.world.setRoute({ slowMs: 100_000 }),
  "slow connections that fail": (cluster) =>
    cluster.world.setRoute({ connectMs: 14_000, refused: 1 }),
}

describe.each(Object.keys(OBSTACLES))("with %s", (obstacle) => {
  test.each(["rejected", "force", "minTtlMs"])(
    "a wait for %s is shown within 15 s",
    async (why) => {
      const cluster = await Scenario.loggedIn(HOURLY)
      await cluster.runFor(10 * MINUTE)
      OBSTACLES[obstacle]?.(cluster)
      const options = { rejected: rejecting(cluster), force: { mode: "force" } as const }[why]
      const waiting = call(cluster, {
        ...(options ?? { minTtlMs: 55 * MINUTE }),
        timeoutMs: MINUTE,
      })

      for (const ms of [14_500, 20_000, 20_000]) {
        await cluster.runFor(ms)
        expect([waiting.ended, banner(cluster).silent]).toEqual([undefined, false])
      }
    },
  )
})

test("a forced refresh that its caller has given up leaves the token usable", async () => {
  const cluster = await Scenario.loggedIn(HOURLY)
  cluster.world.network.partition([])
  call(cluster, { mode: "force" })
  await cluster.runFor(MINUTE)

  expect(banner(cluster)).toMatchObject({ silent: true, title: expect.stringMatching(/^Works/) })
})

test.each([
  [{ policy: { type: "multi-use" } }, 2],
  [{ fallback: "eager" }, 1],
] as const)("without a quorum and with %o, a 401 leads to generation %i", async (options, next) => {
  const cluster = await Scenario.loggedIn({ ...HOURLY, ...options })
  cluster.world.network.partition([])
  call(cluster, rejecting(cluster))
  await cluster.runFor(25_000)

  expect(cluster.status(0).generation).toBe(next)
})
