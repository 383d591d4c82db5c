// The token endpoint fails for a while. When the trouble is over, everybody must have a token
// again. `npm run simulate` tries many more such stories, one at the end of each seed.

import { expect, test } from "vitest"

import { surviveOutage } from "../../cluster/simulate/story/outage.ts"
import { Scenario, type ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"

const STRICT = { policy: { type: "strict" }, lifetimeSeconds: 120 } as const

test.each([
  [1, 502, undefined],
  [5, 500, undefined],
  [5, 503, undefined],
  [5, 503, 30],
  [60, 504, undefined],
  [5, 401, undefined],
  [60, 404, undefined],
])(
  "after an outage of %i min with the status %i (Retry-After: %s) everybody has a token again, or knows the next attempt",
  async (minutes, status, retryAfterSeconds) => {
    for (const seed of [1, 2]) {
      const story = { ...STRICT, minutes, status, retryAfterSeconds }
      await expect(surviveOutage(story, seed)).resolves.toBeUndefined()
    }
  },
)

test.each([
  { type: "confirm" },
  { type: "grace", windowSeconds: 30, answers: "new" },
  { type: "grace", windowSeconds: 1_800, answers: "same" },
] as const)(
  "at a server that accepts some second uses, the login comes back without a user, too: %o",
  async (policy) => {
    for (const minutes of [5, 60]) {
      const story = { policy, lifetimeSeconds: 120, minutes, status: 502 }
      await expect(surviveOutage(story, minutes)).resolves.toBeUndefined()
    }
  },
)

// The server has renewed the token, and only the responses are lost. A later request gets the
// newest pair, as long as the server still accepts the old token.
test.each([{ type: "confirm" }, { type: "grace", windowSeconds: 1_800, answers: "new" }] as const)(
  "answers that are lost for five minutes cost no login if the server accepts the token again: %o",
  async (policy) => {
    const cluster = await Scenario.loggedIn({
      policy,
      lastResort: "resend",
      lifetimeSeconds: 3_600,
    })
    cluster.world.setRoute({ replyLost: 1 })
    cluster.demand(0)
    await cluster.runFor(300_000)
    cluster.world.setRoute({ replyLost: 0 })

    await cluster.until("all have the next token", () => cluster.all("1.2"), 600_000)

    expect(cluster.world.server.counts).toMatchObject({ revoked: 0 })
  },
)

test("if a response was lost permanently, one login brings everybody back", async () => {
  const story = { ...STRICT, minutes: 5, status: 200, isProcessed: true }

  for (const seed of [1, 2]) await expect(surviveOutage(story, seed)).resolves.toBeUndefined()
})

// Only the holder of the refresh lock may send again, and it has no callers of its own after a
// restart.
test("a device that needs a token wakes the one that may send again", async () => {
  const cluster = await Scenario.loggedIn({ lastResort: "resend", lifetimeSeconds: 300 })
  cluster.world.setRoute({ requestLost: 1 })
  cluster.demand(0)
  await cluster.runFor(1_000)
  cluster.member(0).crashMachine()
  cluster.member(0).start()
  cluster.world.setRoute({ requestLost: 0 })
  cluster.demand(1)

  await cluster.until("all have the next token", () => cluster.all("1.2"), 300_000)

  expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
})

/** Member 0 gets no response to a refresh. Then the server refuses all connections for an hour. */
async function serverGoesDown(options: ScenarioOptions): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ ...options, lifetimeSeconds: 300 })
  cluster.world.setRoute({ requestLost: 1 })
  cluster.demand(0)
  await cluster.until("in doubt", () => cluster.status(0).inDoubtSince !== null, 300_000)
  cluster.world.setRoute({ requestLost: 0, refused: 1 })
  await cluster.runFor(3_600_000)
  return cluster
}

test.each([
  [1, "resend", { type: "strict" }],
  [3, "resend", { type: "strict" }],
  [3, "resend", { type: "grace", windowSeconds: 1_800, answers: "same" }],
  // A second use is no risk here, so the holder doesn't ask.
  [3, "ask", { type: "confirm" }],
] as const)(
  "none of %i devices asks for a login while the holder keeps trying at a server that is down: %s, %o",
  async (members, lastResort, policy) => {
    const cluster = await serverGoesDown({ lastResort, members, policy })

    const waiting = { stage: "connecting", cause: "in_doubt", nextAttemptAt: expect.any(Number) }
    for (let at = 0; at < members; at += 1) expect(cluster.status(at)).toMatchObject(waiting)
    cluster.world.setRoute({ refused: 0 })
    cluster.demand(members - 1)
    await cluster.until("all have the next token", () => cluster.all("1.2"), 180_000)
    expect(cluster.world.server.counts).toMatchObject({ posts: 1, revoked: 0 })
  },
)

test("all devices ask for a login if the holder leaves a lost response to its user", async () => {
  const cluster = await serverGoesDown({ lastResort: "ask" })

  for (const at of [0, 1, 2]) expect(cluster.status(at)).toMatchObject({ cause: "stuck" })
})
