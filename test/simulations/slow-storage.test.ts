// A storage whose calls outlast the election timeout.

import { expect, test } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { HOUR_MS, MINUTE_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { StorageError } from "../../src/core/ports/witness-storage.ts"
import { Apart } from "./storage-household.ts"

interface Household {
  readonly home: Scenario
  readonly leader: Device
  readonly others: readonly Device[]
}

/** Three connected devices vote beside the storage. */
async function withSlowStorage(callMs: number, seed: number): Promise<Household> {
  const home = await Scenario.withDevices({
    invited: ["full", "full"],
    hasStorageWitness: true,
    seed,
    prepare: ({ storage }) => {
      if (storage) storage.wantsVote = ({ at }) => at >= 2
    },
  })
  await home.getToken(0, { mode: "force" })
  await home.runFor(5_000)
  Object.assign(home.world.storage ?? {}, { callMs })
  const leader = home.device(home.members.findIndex(({ id }) => id === home.status(0).leader))
  return { home, leader, others: home.devices.filter((one) => one !== leader) }
}

async function expectNewTokens({ home, others }: Household): Promise<void> {
  home.connect()
  const { generation } = home.status(others[0]!)
  const options = { mode: "force", timeoutMs: MINUTE_MS } as const
  const calls = others.map(({ application }) => application.session.getToken(options))
  for (const token of await home.finish(Promise.all(calls)))
    expect(token.generation).toBeGreaterThan(generation)
}

const EXITS = {
  leaves: (leader: Device) => leader.application.session.leave(),
  quits: (leader: Device) => leader.shutDown(),
  "loses power": async (leader: Device) => leader.losePower(),
}

test.for(Object.entries(EXITS))(
  "with calls of 4 s, a token follows within a minute after the leader %s",
  { tags: ["long"] },
  async ([, exit]) => {
    for (const seed of [1, 2]) {
      const household = await withSlowStorage(4_000, seed)
      const { home, leader } = household
      const fromMs = home.nowMs

      await home.finish(exit(leader))

      await expectNewTokens(household)
      expect(home.nowMs - fromMs).toBeLessThan(MINUTE_MS)
    }
  },
)

test("a leave that runs out of time at a slower storage can be repeated", async () => {
  const household = await withSlowStorage(6_000, 1)
  const { home, leader } = household
  await expect(home.finish(EXITS.leaves(leader))).rejects.toMatchObject({ code: "NO_QUORUM" })

  // Depending on the election timeouts, it takes one or two more calls.
  await home.finish(EXITS.leaves(leader).catch(() => EXITS.leaves(leader)))

  expect(leader.status().cause).toBe("removed")
  await expectNewTokens(household)
})

/** Two devices that are off. */
async function eagerPair(): Promise<Apart> {
  const options = { invited: ["full"], hasStorageWitness: true, fallback: "eager" } as const
  return new Apart(await Scenario.withDevices(options))
}

test.for([8_000, 9_000])(
  "with calls of %i ms, an eager device waits for the election that shows it another's request",
  { tags: ["long"] },
  async (callMs) => {
    const apart = await eagerPair()
    const { desk, home, laptop } = apart
    await apart.meetUnderDesk()
    apart.off(laptop)
    home.world.server.setFaults({ failsAfterCommit: true })
    desk.application.session.getToken({ mode: "force" }).catch(() => {})
    await home.runUntil(() => desk.status().inDoubtSince !== null, home.nowMs + MINUTE_MS)
    apart.part()
    await home.runFor(2 * HOUR_MS)
    apart.storage.callMs = callMs
    await apart.on(laptop)
    const causes = new Set()
    const { session } = laptop.application
    session.subscribe(() => causes.add(session.status().cause))

    expect(await apart.getsToken(laptop, 2 * MINUTE_MS)).toBe(false)

    expect(apart.harm).toEqual([])
    expect(laptop.status().inDoubtSince).not.toBeNull()
    expect(causes).toContain("token_pending")
    expect(causes).not.toContain("too_late")
  },
)

test.for<readonly [string, (apart: Apart) => unknown]>([
  [
    "can only be read",
    ({ storage }) =>
      (storage.refusal = (call) => (call === "write" ? new StorageError("denied") : null)),
  ],
  [
    "was removed while it was off",
    (apart) =>
      apart.run(apart.desk, "remove", { member: apart.witnessOf(apart.desk), holderIsGone: false }),
  ],
])("an eager device refreshes alone if the storage %s", async ([, change]) => {
  const apart = await eagerPair()
  await apart.meetUnderDesk()
  apart.off(apart.laptop)
  await apart.home.runFor(MINUTE_MS)
  await change(apart)
  await apart.home.runFor(MINUTE_MS)
  apart.part()
  await apart.home.runFor(2 * HOUR_MS)
  await apart.on(apart.laptop)

  expect(await apart.getsToken(apart.laptop)).toBe(true)
})
