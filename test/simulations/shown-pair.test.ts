// A member without a quorum uses a pair that a peer has shown. Only the holder proposes that pair,
// and it goes away. Then the others form a quorum whose log lacks the pair.
// @module-tag long

import { describe, expect, test } from "vitest"

import { MINUTE_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"

async function leftWithShownPair(shownBy: "holder" | "follower", fallback: "proof" | "eager") {
  const policy = { type: "idempotent" } as const
  const cluster = await Scenario.loggedIn({ members: 5, real: false, policy, fallback })
  await cluster.runFor(MINUTE_MS)
  const holder = cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
  const after = (steps: number): number => (holder + steps) % 5
  const [follower, asker, other] = [after(1), after(2), after(3)]
  const absent = [other, after(4)]
  const peer = shownBy === "holder" ? holder : follower
  cluster.member(asker).crash()
  cluster.demand(holder)
  await cluster.until("the holder has sent", () => cluster.world.server.counts.posts === 1)
  for (const at of absent) cluster.member(at).crash()
  if (peer === holder) cluster.member(follower).crash()
  await cluster.until("the peer has the entry", () => cluster.state(peer).pair?.generation === 2)
  if (peer === follower) cluster.member(holder).crash()
  // Nobody leads any more, so the asker doesn't get the entry.
  await cluster.runFor(30_000)

  cluster.member(asker).start()
  for (const pauseMs of [MINUTE_MS, 12 * MINUTE_MS]) {
    await cluster.runFor(pauseMs)
    cluster.demand(asker)
  }
  await cluster.runFor(MINUTE_MS)
  expect(cluster.at(asker).token()?.generation).toBe(fallback === "eager" ? 3 : 2)

  cluster.member(peer).crash()
  for (const at of absent) cluster.member(at).start()
  await cluster.runFor(20 * MINUTE_MS)
  cluster.demand(asker)
  await cluster.runFor(MINUTE_MS)
  return { asker, cluster, holder, other }
}

type Story = Awaited<ReturnType<typeof leftWithShownPair>>

async function stageAfterCall({ asker, cluster }: Story): Promise<string> {
  await cluster.runFor(MINUTE_MS)
  cluster.demand(asker)
  await cluster.runFor(MINUTE_MS)
  return cluster.status(asker).stage
}

async function expectAgreementOnceAllReturn({ asker, cluster }: Story): Promise<void> {
  for (const member of cluster.members) member.start()
  await cluster.runFor(MINUTE_MS)
  expect(cluster.stages()).toEqual(Array(5).fill("ready"))
  // Versions aren't enough: two members may have refreshed the same generation.
  expect(new Set(cluster.running.map((one) => one.token()?.accessToken)).size).toBe(1)
  await cluster.refresh(asker)
}

describe.each(["holder", "follower"] as const)(
  "at an idempotent server, from the %s",
  (shownBy) => {
    test.for<readonly [string, (story: Story) => void]>([
      ["the holder returns", ({ cluster, holder }) => cluster.member(holder).start()],
      ["another member refreshes", ({ cluster, other }) => cluster.demand(other)],
      [
        "it restarts",
        ({ asker, cluster }) => {
          cluster.member(asker).crash()
          cluster.member(asker).start()
        },
      ],
    ])("the member waits until %s", async ([, remedy]) => {
      const story = await leftWithShownPair(shownBy, "proof")
      expect(story.cluster.status(story.asker)).toMatchObject({
        cause: "holder_away",
        quorum: true,
      })

      remedy(story)

      expect(await stageAfterCall(story)).toBe("ready")
      await expectAgreementOnceAllReturn(story)
    })

    test("after an eager refresh of that pair, the login works again when the holder returns", async () => {
      const story = await leftWithShownPair(shownBy, "eager")
      const { cluster, holder, other } = story
      cluster.demand(other)
      expect(await stageAfterCall(story)).toBe("relogin")

      cluster.member(holder).start()

      expect(await stageAfterCall(story)).toBe("ready")
      await expectAgreementOnceAllReturn(story)
    })
  },
)
