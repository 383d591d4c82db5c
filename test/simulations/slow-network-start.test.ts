// A member serves its stored token while its network loads. However long that takes, it must not
// use up its waits for peers meanwhile.

import { expect, test } from "vitest"

import { type MemberRelease, TODAY } from "../../cluster/simulate/world/member-release.ts"
import { Scenario, type ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"

const MINUTE_MS = 60_000
/** Longer than any wait for a peer. */
const LOADING_MS = MINUTE_MS
const DAY_MS = 86_400_000

/** A cluster whose members need {@link LOADING_MS} to start their network again. */
async function slowToRestart(options: ScenarioOptions): Promise<Scenario> {
  let isSlow = false
  const program: MemberRelease = {
    ...TODAY,
    coordinator: (member) => {
      if (!isSlow) return TODAY.coordinator(member)
      const { clock, transport } = member
      const start: typeof transport.start = async (handlers) => {
        await new Promise<void>((loaded) => clock.timer(clock.nowMs() + LOADING_MS, loaded))
        await transport.start(handlers)
      }
      return TODAY.coordinator({
        ...member,
        servesBeforeNetwork: true,
        transport: { ...transport, start },
      })
    },
  }
  const cluster = await Scenario.loggedIn({
    lifetimeSeconds: 3_600,
    ...options,
    programs: [program],
  })
  await cluster.runFor(MINUTE_MS)
  isSlow = true
  return cluster
}

async function voterMissesRefresh(cluster: Scenario): Promise<void> {
  cluster.member(0).crash()
  await cluster.runFor(10_000)
  await cluster.at(1).takeOver(false)
  await cluster.until("the other device has refreshed", () => cluster.all("1.2"))
}

test("a sole voter serves its token before its network runs, and replays none that a caller rejects", async () => {
  const cluster = await slowToRestart({ members: 1, learners: 1 })
  await voterMissesRefresh(cluster)

  cluster.member(0).start()
  await cluster.runFor(1)
  expect(cluster.status(0).stage).toBe("ready")
  cluster.demand(0, true)

  await cluster.until("both have the new pair", () => cluster.all("1.2"), 2 * LOADING_MS)
  expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
})

test("a sole voter whose schedule is due at its start asks its peer once the network runs", async () => {
  const cluster = await slowToRestart({ members: 1, learners: 1, idleLimitMs: 365 * DAY_MS })
  await voterMissesRefresh(cluster)
  cluster.member(1).sleep()
  await cluster.runFor(30 * DAY_MS)
  cluster.member(1).wake()

  cluster.member(0).start()
  await cluster.until("it has the lock", () => cluster.status(0).holder !== null, 1_000)
  await cluster.runFor(3 * LOADING_MS)

  expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
  expect(cluster.heads()[0]).not.toBe("1.1")
})

test("an eager member doesn't take a network that is loading for a lost quorum", async () => {
  const cluster = await slowToRestart({ fallback: "eager" })
  cluster.member(0).crash()
  cluster.demand(1, true)
  await cluster.until("the others have refreshed", () => cluster.all("1.2"))

  cluster.member(0).start()
  await cluster.runFor(1)
  cluster.demand(0, true)

  await cluster.until("all have the new pair", () => cluster.all("1.2"), 2 * LOADING_MS)
  await cluster.runFor(MINUTE_MS)
  expect(cluster.world.server.counts).toMatchObject({ posts: 1, sentTwice: 0, revoked: 0 })
})

test("a logout while the network loads is committed", async () => {
  const cluster = await slowToRestart({})
  cluster.member(0).crash()
  cluster.member(0).start()
  await cluster.runFor(1)

  const logout = cluster.at(0).logout()
  await cluster.runFor(2 * LOADING_MS)

  await logout
  expect(cluster.running.map((member) => member.token())).toEqual([null, null, null])
})
