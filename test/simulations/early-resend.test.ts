// When the lock holder resends after an error response, and what that saves.

import { expect, test } from "vitest"

import { writtenLog } from "../../cluster/simulate/scenario/disk-state.ts"
import { beginDay, drawScenario } from "../../cluster/simulate/story/script.ts"
import { observerWith } from "../../cluster/simulate/story/tally.ts"
import { memberClock } from "../../cluster/simulate/world/clock.ts"
import type { Outage } from "../../cluster/simulate/world/server.ts"
import { seededRandom } from "../../src/core/base/random.ts"
import type { ReplayPolicy } from "../../src/core/oauth/types.ts"
import { lastIndexOf } from "../../src/core/raft/durability.ts"
import { TokenSession } from "../../src/session/features/tokens/tokens.ts"
import { about, during, type Story } from "./during-outage.ts"

const PAGE = { headers: [["content-type", "text/html"]], body: "<html>No</html>" } as const
const STRICT: ReplayPolicy = { type: "strict" }
const grace = (windowSeconds: number, answers: "new" | "same"): ReplayPolicy => ({
  type: "grace",
  windowSeconds,
  answers,
})

test.for<[string, Outage, Story, number[]]>([
  ["a 502", { status: 502 }, {}, [0, 2, 20, 150]],
  ["a 503", { status: 503 }, {}, [0, 2, 20, 150]],
  ["a 500 with invalid_grant", { status: 500, error: "invalid_grant" }, {}, [0, 2, 20, 150]],
  ["a 404 page", { status: 404, ...PAGE }, {}, [0, 2, 20, 150]],
  ["a portal", { status: 200, ...PAGE }, {}, [0, 2, 20, 150]],
  ["a 504", { status: 504, error: "server_error" }, {}, [0, 2, 150]],
  ["a 502 with Retry-After", { status: 502, retryAfterSeconds: 20 }, {}, [0, 60, 150]],
  ["a 400 page", { status: 400, ...PAGE }, {}, [0]],
  ["a 407 page", { status: 407, ...PAGE }, {}, [0]],
  ["an expiry", { status: 502 }, { lifetimeSeconds: 60 }, [0, 2, 20, 150, 300]],
  ["a declared strict", { status: 502 }, { declared: STRICT }, [0]],
  ["confirm on this device", { status: 502 }, { declared: { type: "confirm" } }, [0]],
  ["confirm", { status: 502 }, { policy: { type: "confirm" } }, [0, 150, 300]],
  ["a long grace period", { status: 502 }, { policy: grace(600, "new") }, [0, 150, 300]],
  ["a short grace period", { status: 502 }, { policy: grace(30, "new") }, [0, 7.5, 20, 150]],
  ["ask", { status: 502 }, { lastResort: "ask" }, [0]],
  ["ask and grace", { status: 502 }, { lastResort: "ask", policy: grace(30, "same") }, [0, 2, 20]],
])("the times of the requests with %s", async ([, outage, story, expected]) => {
  const { cluster, times } = await during(outage, story)

  await cluster.runFor(400_000)

  expect(times).toEqual(about(expected))
})

test("with a declared strict, the early resend waits only for the expiry", async () => {
  const { cluster, times } = await during(
    { status: 502 },
    { declared: STRICT, lifetimeSeconds: 60 },
  )

  await cluster.runFor(100_000)

  expect(times).toEqual([0, expect.closeTo(60, -1)])
})

test("resends that were missed without a quorum aren't sent in a burst", async () => {
  const { cluster, times } = await during({ status: 502 })
  await cluster.runFor(1_000)
  cluster.world.network.partition([])
  await cluster.runFor(200_000)
  expect(times).toHaveLength(1)

  cluster.world.network.heal()
  await cluster.runFor(400_000)

  expect(times).toHaveLength(2)
})

test("a resend that was never answered is not followed by an early one", async () => {
  const { cluster, times } = await during({ status: 500 })
  await cluster.runFor(1_000)
  cluster.world.setRoute({ requestLost: 1 })
  await cluster.runFor(3_000)
  cluster.member(0).crashMachine()
  cluster.member(0).start()
  await cluster.runFor(5_000)
  cluster.demand(0)

  await cluster.runFor(140_000)

  expect(times).toEqual(about([0, 2]))
})

test("the one resend after a takeover isn't used up early", async () => {
  const { cluster, times } = await during({ status: 502 })
  await cluster.runFor(1_000)
  cluster.member(0).crashMachine()
  await cluster.finish(cluster.at(1).takeOver(false))

  await cluster.runFor(140_000)

  expect(cluster.status(1).holder).toBe(cluster.member(1).id)
  expect(times).toHaveLength(2)
})

test("callers on all members wait through a 503 of ten seconds", async () => {
  const { cluster } = await during({ status: 503 })
  cluster.world.setRoute({ slowMs: 1_500 })
  await cluster.runFor(500)
  const clock = memberClock(cluster.world.scheduler)
  const calls = cluster.running.map((coordinator) =>
    new TokenSession({ clock, coordinator })
      .getToken({ rejected: coordinator.token()?.accessToken })
      .then(({ generation }) => generation, String),
  )
  await cluster.runFor(10_000)

  cluster.world.server.setFaults({ outage: null })
  await cluster.runFor(25_000)

  expect(await Promise.all(calls)).toEqual([2, 2, 2])
})

test("a 403 page releases the lock, unless an earlier request is in doubt", async () => {
  const outage = { status: 403, ...PAGE }
  const { cluster: denied } = await during(outage)
  await denied.runFor(5_000)
  expect(denied.status(1)).toMatchObject({
    holder: null,
    cause: "refused_place_http_403_elsewhere",
  })

  const { cluster, times } = await during({ status: 502 })
  await cluster.runFor(1_000)
  cluster.world.server.setFaults({ outage })
  await cluster.runFor(100_000)
  expect(times).toEqual(about([0, 2]))
  expect(cluster.status(1).holder).toBe(cluster.member(0).id)
})

test.for([600, 7 * 86_400])(
  "a caller that a 403 page keeps waiting gets an attempt each hour (tokens of %i s)",
  async (lifetimeSeconds) => {
    const { cluster, times } = await during(
      { status: 403, ...PAGE },
      { lifetimeSeconds, members: 1 },
    )

    await cluster.runFor(12 * 3_600_000)

    const pauses = times.map((time, at) => (times[at + 1] ?? 12 * 3_600) - time)
    expect(Math.max(...pauses)).toBeCloseTo(3_600, -1)
  },
)

test.for([
  ["strict", { revoked: 1, excused: 2 }],
  ["confirm", { revoked: 0, excused: undefined }],
] as const)("a %s server processes a request long after its 502", async ([type, expected]) => {
  const observer = observerWith()
  const options = {
    observer,
    policy: { type },
    lastResort: "resend",
    lifetimeSeconds: 3_600,
  } as const
  const day = drawScenario(seededRandom(1), options)
  await beginDay(day, 0)
  const { members, server } = day.world
  day.world.setRoute({ lateAfterError: 1 })
  day.use(members[0]!)
  await day.runFor(1_000)
  day.world.setRoute({ lateAfterError: 0 })

  await day.runFor(200_000)

  // The exception covers the resend, and then the revocation.
  const excused = observer.exceptions["early resend"]
  expect({ revoked: server.counts.revoked, excused }).toEqual(expected)
  expect(day.at(members[0]!).status().generation).toBe(2)
})

test("a resend that can't connect costs no log entries", async () => {
  const { cluster } = await during({ status: 502 })
  await cluster.runFor(1_000)
  cluster.world.setRoute({ refused: 1 })
  const lastIndex = (): number => lastIndexOf(writtenLog(cluster.member(0)))
  const before = lastIndex()

  await cluster.runFor(120_000)

  expect(lastIndex()).toBe(before)
  cluster.world.setRoute({ refused: 0 })
  cluster.world.server.setFaults({ outage: null })
  await cluster.until("all have the next token", () => cluster.all("1.2"), 70_000)
})

test("a takeover that is shown as safe waits until the failed request can't arrive", async () => {
  const { cluster, times } = await during({ status: 502 }, { policy: grace(600, "same") })
  await cluster.runFor(1_000)
  cluster.world.server.setFaults({ outage: null })
  await cluster.runFor(5_000)

  expect(await cluster.finish(cluster.at(0).takeOver(false))).toEqual({ type: "safe" })
  await cluster.runFor(200_000)

  expect(times).toEqual(about([0, 2, 152]))
})
