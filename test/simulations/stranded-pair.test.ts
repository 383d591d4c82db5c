// A device uses a pair that a peer has shown, and has a quorum whose log lacks that pair. It says
// who has it, whether that device holds the refresh lock or has taken over.
// @module-tag long

import { describe, expect, test } from "vitest"

import { EXPIRED_MS, type Layout, Outage } from "../../cluster/simulate/scenario/outages.ts"
import { MINUTE_MS, SETTLED_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { nextSteps } from "../../packages/cli/src/terminal/next-steps.ts"
import { describeStage } from "../../src/core/status/describe.ts"
import { STUCK_AFTER_MS } from "../../src/core/status/status.ts"

const ALL_VOTE: Layout = { devices: 3, storage: "all vote" }
const FIVE: Layout = { devices: 5 }
const LAYOUTS: Readonly<Record<string, Layout>> = {
  "three voters and a storage": ALL_VOTE,
  "a third device without a vote": { devices: 3, storage: "two vote" },
  "five voters": FIVE,
}

const statusOf = ({ peer }: Outage) => peer.application.session.status()
const previewOf = ({ home, peer }: Outage) =>
  home.finish(peer.application.session.takeOver({ preview: true }))

const expire = ({ home, peer }: Outage): Promise<void> =>
  home.runFor((peer.status().expiresAt ?? 0) - home.wallMs + SETTLED_MS)

/** Runs until the peer's token expires, and lets a caller wait for a minute. */
async function waitInVain(outage: Outage): Promise<string | undefined> {
  await expire(outage)
  const error = await outage.call(outage.peer, MINUTE_MS)
  expect(error?.code).toBe("TIMEOUT")
  return error?.hint
}

async function expectLoginOfferInTime(outage: Outage): Promise<void> {
  await outage.call(outage.peer, STUCK_AFTER_MS - 2 * MINUTE_MS)
  expect(statusOf(outage)).toMatchObject({ stage: "connecting", cause: "holder_away" })
  expect(await outage.call(outage.peer, 2 * MINUTE_MS)).toMatchObject({ code: "LOGIN_REQUIRED" })
  expect(statusOf(outage)).toMatchObject({ stage: "relogin", cause: "stuck" })
  const offered = describeStage(statusOf(outage)).actions.map(({ type }) => type)
  expect(offered.filter((type) => type !== "standby-login")).toEqual(["login"])
}

describe.for(["lock", "takeover"] as const)("a pair that was fetched by %s", (by) => {
  test.for(Object.entries(LAYOUTS))("with %s, the holder is named", async ([, layout]) => {
    const outage = await Outage.before(layout)
    const { holder, home, peer } = outage
    await outage.strandPair(by)

    expect(await waitInVain(outage)).toContain(`Open ${holder.name}.`)
    expect(statusOf(outage)).toMatchObject({ cause: "holder_away", suspects: [holder.member.id] })
    expect(nextSteps(statusOf(outage)).join()).not.toContain("takeover")
    await expectLoginOfferInTime(outage)

    await outage.start(holder)
    await home.runFor(3 * MINUTE_MS)
    expect(await outage.call(peer)).toBeNull()
    expect(statusOf(outage).suspects).toEqual([])
    home.mustHaveLogin()
  })

  test.for(["strict", "idempotent"] as const)(
    "under %s, a takeover is called risky, and sends nothing",
    async (type) => {
      const outage = await Outage.before(FIVE, { policy: { type } })
      const { holder, home, peer } = outage
      await outage.strandPair(by)
      await waitInVain(outage)
      const { posts } = home.world.server.counts

      const risk = { type: "risky", because: "open_turn", holder: holder.member.id }
      expect(await previewOf(outage)).toEqual(risk)
      await outage.takeOver(peer)

      expect(home.world.server.counts.posts).toBe(posts)
    },
  )

  test("a removed holder isn't named, and a login is offered after the same time", async () => {
    const outage = await Outage.before(FIVE)
    const { holder, home, peer } = outage
    await outage.strandPair(by)
    await home.runFor(MINUTE_MS)
    await home.remove(peer, holder)

    expect(await waitInVain(outage)).not.toContain(holder.name)
    expect(statusOf(outage)).toMatchObject({ cause: "holder_away", suspects: [] })
    expect(await previewOf(outage)).toEqual({ type: "risky", because: "open_turn", holder: null })
    await expectLoginOfferInTime(outage)

    await home.login(peer)
    expect(await outage.call(peer)).toBeNull()
  })

  test.for(["is away", "was removed"])("the standby login serves if the holder %s", async (how) => {
    const outage = await Outage.before(FIVE)
    const { holder, home, peer } = outage
    await outage.strandPair(by)
    await home.runFor(MINUTE_MS)
    await home.logInStandby(peer)
    if (how === "was removed") await home.remove(peer, holder)
    await expire(outage)

    expect(await outage.call(peer, 30_000)).toBeNull()
    expect(statusOf(outage).standby).toBe("active")
  })
})

test("without a quorum, no device is named as the holder", async () => {
  const outage = await Outage.before(FIVE)
  await outage.fetchAlone("takeover")
  await outage.showToPeer()
  await outage.shutDown(outage.holder)

  await waitInVain(outage)

  expect(statusOf(outage)).toMatchObject({ cause: "no_quorum", suspects: [] })
  expect(await previewOf(outage)).toMatchObject({ because: "no_quorum" })
})

test("a device that has refreshed the shown pair names the device that fetched that one", async () => {
  const outage = await Outage.before(FIVE)
  const { holder, home, peer } = outage
  await outage.fetchAlone("takeover")
  await outage.showToPeer()
  await outage.shutDown(holder)
  await home.runFor(EXPIRED_MS)
  await outage.takeOver(peer)
  expect(peer.status().generation).toBe(3)
  await outage.restoreQuorum()

  await waitInVain(outage)

  expect(statusOf(outage)).toMatchObject({ cause: "holder_away", suspects: [holder.member.id] })
})

test("a holder that has lost power unnoticed is named too", async () => {
  const outage = await Outage.before(FIVE)
  const { holder, home } = outage
  await outage.fetchAlone("takeover")
  await outage.showToPeer()
  home.world.network.setFaults({ silent: true })
  outage.cutPower(holder)
  await outage.restoreQuorum()

  expect(await waitInVain(outage)).toContain(`Open ${holder.name}.`)
})

test.for([1, 2, 3, 4, 5])(
  "waiting members ask a holder that returns with two pairs, and don't send the first: seed %i",
  async (seed) => {
    const outage = await Outage.before(FIVE, { seed })
    const { holder, home, others, peer } = outage
    await outage.fetchAlone("lock")
    await home.runFor(EXPIRED_MS)
    await outage.takeOver(holder)
    await outage.showToPeer()
    await outage.shutDown(holder)
    await home.runFor(EXPIRED_MS)

    await outage.start(...others, holder)
    for (const { application } of [peer, ...others])
      application.session.getToken({ timeoutMs: 10 * MINUTE_MS }).catch(() => {})
    await home.runFor(11 * MINUTE_MS)

    expect(home.world.server.isRevoked(home.family)).toBe(false)
  },
)

// These record the limits that docs/internals/invariants.md names. None of the outcomes is wanted.
describe("the login is lost", () => {
  const isRevoked = ({ home }: Outage): boolean => home.world.server.isRevoked(home.family)

  test.for(["the device restarts", "another device refreshes"])(
    "if a takeover has stranded a pair, and %s",
    async (how) => {
      const outage = await Outage.before(FIVE)
      const { home, others, peer } = outage
      await outage.strandPair("takeover")
      await waitInVain(outage)
      expect(isRevoked(outage)).toBe(false)

      if (how === "the device restarts") await outage.shutDown(peer).then(() => outage.start(peer))
      await outage.call(how === "the device restarts" ? peer : home.device(others[0] ?? peer))

      expect(isRevoked(outage)).toBe(true)
    },
  )

  test("without an override, if a follower has only the pair that a second response replaced", async () => {
    const policy = { type: "grace", windowSeconds: 60, answers: "new" } as const
    const outage = await Outage.before(ALL_VOTE, { policy })
    const { holder, home, others, peer } = outage
    const { server } = home.world
    outage.cutPower(peer, ...others)
    await home.runFor(EXPIRED_MS)
    home.world.setRoute({ slowMs: 15_000 })
    const { posts } = server.counts
    home.demand(holder)
    await home.until("the holder has sent", () => server.counts.posts > posts, 2 * MINUTE_MS)
    outage.failStorage()
    await outage.start(peer)
    await outage.call(peer)
    await home.runFor(5 * MINUTE_MS)
    home.world.setRoute({ slowMs: 0 })
    await outage.shutDown(holder)
    expect(isRevoked(outage)).toBe(false)

    home.waive(5, "the log's token was replaced at the server")
    await outage.restoreQuorum()
    await home.runFor(EXPIRED_MS)
    await outage.call(peer)

    expect(isRevoked(outage)).toBe(true)
  })
})
