// The transport refuses a member whose quorate is too old. That member may go on refreshing with a
// majority of its own, so it isn't merely absent.

import { expect, test } from "vitest"

import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"
import { type MemberRelease, TODAY } from "../../../cluster/simulate/world/member-release.ts"
import type { TransportHandlers } from "../../../src/core/ports/transport.ts"
import { publicKeyFromMemberId } from "../../../src/core/refresh/state/member-id.ts"
import { describeAction } from "../../../src/core/status/describe-actions.ts"
import { stageTexts } from "../../../src/core/status/texts.ts"

/** m0 is `eager`, and has just refused m1 and m2, which have the majority. */
async function refusing() {
  const handlers = new Map<string, TransportHandlers>()
  const program: MemberRelease = {
    ...TODAY,
    coordinator(options) {
      const { self, transport } = options
      const start = transport.start.bind(transport)
      transport.start = (own) => (handlers.set(self, own), start(own))
      return TODAY.coordinator(options)
    },
  }
  const cluster = await Scenario.loggedIn({ fallback: "eager", programs: [program] })
  const [own, ...others] = cluster.members.map(({ id }) => id)
  await cluster.runFor(5_000)
  cluster.world.network.partition([[own!], others])
  await cluster.runFor(30_000)
  for (const id of others) handlers.get(own!)?.refused?.("wrong-version", publicKeyFromMemberId(id))
  await cluster.runFor(1_000)
  return { cluster, others }
}

async function restart(cluster: Scenario): Promise<void> {
  cluster.member(0).crash()
  cluster.member(0).start()
  await cluster.runFor(5_000)
}

test.for(["while it runs", "after a restart"])(
  "`eager` doesn't send the token that refused members have used, %s",
  async (when) => {
    const { cluster, others } = await refusing()
    await cluster.refresh(1)
    if (when === "after a restart") await restart(cluster)

    cluster.demand(0, true)
    await cluster.runFor(120_000)

    expect(cluster.world.server.counts.posts).toBe(1)
    expect(cluster.status(0)).toMatchObject({ cause: "outdated_member", outdated: others })
  },
)

test("once the members are updated, they count as before, also after a restart", async () => {
  const { cluster } = await refusing()
  cluster.world.network.heal()
  await cluster.runFor(60_000)
  await cluster.refresh(0)
  expect(cluster.status(0).members.map(({ role }) => role)).toEqual(["voter", "voter", "voter"])

  for (const at of [1, 2]) cluster.member(at).crashMachine()
  await restart(cluster)

  expect(cluster.status(0).outdated).toBeUndefined()
  cluster.demand(0, true)
  await cluster.runFor(120_000)
  expect(cluster.world.server.counts.posts).toBe(2)
})

test.for(["take-over", "recover"] as const)(
  "the warning of `%s` names the refused members and the risk",
  async (type) => {
    const { cluster } = await refusing()

    expect(describeAction(type, cluster.status(0), stageTexts()).warning).toMatch(
      /quorate on "m1" and "m2" is too old .* sent twice\.$/,
    )
  },
)
