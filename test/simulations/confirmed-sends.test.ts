// A device tries to reach a quorum before it sends a token from a state that may be old.
// @module-tag long

import { describe, expect, test } from "vitest"

import { type DevicesOptions, HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { CONFIRM_OPTIONAL_MS, CONFIRM_REQUIRED_MS } from "../../src/core/refresh/timings.ts"
import { advise } from "../../src/core/status/advice.ts"
import { describeStage } from "../../src/core/status/describe.ts"
import { Apart } from "./storage-household.ts"

const MINUTE_MS = 60_000
const GRACE = { type: "grace", windowSeconds: 30, answers: "same" } as const

/** The laptop is on, and its token has expired. */
async function expired(options: Partial<DevicesOptions> = {}): Promise<Apart> {
  const home = await Scenario.withDevices({
    invited: ["full"],
    hasStorageWitness: true,
    ...options,
  })
  const apart = new Apart(home)
  await home.runFor(2 * HOUR_MS)
  await apart.on(apart.laptop)
  return apart
}

/** A proxy responds to the laptop with a 502, and the laptop loses the storage before any resend. */
async function failAndCutOff(apart: Apart, report: "committed" | "uncommitted"): Promise<void> {
  const { home, laptop, storage } = apart
  const { server } = home.world
  const { posts } = server.counts
  server.setFaults({ outage: { status: 502 } })
  laptop.application.session.getToken().catch(() => {})
  const isDue = (): boolean =>
    report === "committed" ? laptop.status().inDoubtSince !== null : server.counts.posts > posts
  await home.runUntil(isDue, home.nowMs + MINUTE_MS)
  storage.unreachableFrom.add(laptop.member)
  server.setFaults({ outage: null })
  await home.runFor(1_000)
  expect(server.counts.posts).toBe(posts + 1)
  expect(laptop.status().inDoubtSince !== null).toBe(report === "committed")
}

test.each(["offline", "without the storage"])(
  "a holder that was %s doesn't resend after a takeover",
  async (away) => {
    const apart = await expired()
    const { desk, home, laptop, storage } = apart
    await failAndCutOff(apart, "committed")
    laptop.member.offline = away === "offline"
    await apart.open(desk)
    await home.runFor(7 * MINUTE_MS)

    expect(await apart.run(desk, "take-over", { preview: false })).toEqual({
      type: "risky",
      because: "in_doubt",
      holder: laptop.member.id,
    })
    expect(await apart.getsToken(desk)).toBe(true)
    apart.off(desk)
    laptop.member.offline = false
    storage.unreachableFrom.clear()

    expect(await apart.getsToken(laptop)).toBe(true)
    await home.runFor(5 * MINUTE_MS)
    expect(home.world.server.counts.revoked).toBe(0)
  },
)

describe.each(["committed", "uncommitted"] as const)("a holder whose report is %s", (report) => {
  test("resends only once it has a quorum again", async () => {
    const apart = await expired()
    await failAndCutOff(apart, report)

    expect(await apart.getsToken(apart.laptop, 5 * MINUTE_MS)).toBe(false)
    apart.storage.unreachableFrom.clear()

    expect(await apart.getsToken(apart.laptop)).toBe(true)
  })

  test("is offered a takeover after the safe steps, which works without a quorum", async () => {
    const apart = await expired()
    const { desk, home, laptop, storage } = apart
    await failAndCutOff(apart, report)
    await home.runFor(140_000)
    expect(laptop.status().takeoverAdvised).toBeUndefined()

    await home.runFor(15_000)
    for (let seconds = 0; seconds < 90; seconds += 1) {
      expect(laptop.status()).toMatchObject({ cause: "no_quorum", takeoverAdvised: true })
      await home.runFor(1_000)
    }
    const steps = advise(laptop.status()).steps.map(({ type }) => type)
    expect([steps[0], steps.at(-1)]).toEqual(["fix-storage", "take-over"])
    const offer = describeStage(laptop.status()).actions.find(({ type }) => type === "take-over")
    expect(offer?.warning).toMatch(/processed a lost request.*resent it/)

    for (const because of ["in_doubt", "no_quorum"]) {
      expect(await apart.run(laptop, "take-over", { preview: false })).toMatchObject({ because })
      expect(await apart.getsToken(laptop)).toBe(true)
      await home.runFor(HOUR_MS)
    }
    storage.unreachableFrom.clear()
    expect(await apart.visits(laptop, desk)).toEqual([true, true])
    expect(home.world.server.counts.revoked).toBe(0)
  })

  test("can still take over after a restart without a quorum", async () => {
    const apart = await expired()
    const { laptop } = apart
    await failAndCutOff(apart, report)
    apart.off(laptop)
    await apart.open(laptop)
    expect(await apart.getsToken(laptop, 3 * MINUTE_MS)).toBe(false)

    const risk = await apart.run(laptop, "take-over", { preview: false })

    expect(risk).toMatchObject({ type: "risky" })
    expect(await apart.getsToken(laptop)).toBe(true)
  })

  test("resends within a grace period without a quorum", async () => {
    const apart = await expired({ policy: GRACE })
    const { desk, laptop, storage } = apart
    await failAndCutOff(apart, report)

    expect(await apart.getsToken(laptop, 20_000)).toBe(true)

    storage.unreachableFrom.clear()
    expect(await apart.visits(laptop, desk)).toEqual([true, true])
  })
})

test("a takeover that is shown as safe allows no resend", async () => {
  const apart = await expired()
  const { home, laptop } = apart
  const { server } = home.world
  const { posts } = server.counts
  home.world.setRoute({ replyLost: 1 })
  await apart.getsToken(laptop, 10_000)

  expect(await apart.run(laptop, "take-over", { preview: false })).toEqual({ type: "safe" })
  await home.runFor(3 * MINUTE_MS)

  expect(laptop.status().inDoubtSince).not.toBeNull()
  expect(server.counts.posts).toBe(posts + 1)
})

test("an eager device whose network returns reads the storage before it sends", async () => {
  const apart = await expired({ fallback: "eager" })
  const { desk, home, laptop } = apart
  laptop.member.offline = true
  await apart.open(desk)
  expect(await apart.getsToken(desk)).toBe(true)
  apart.off(desk)
  expect(await apart.getsToken(laptop)).toBe(false)
  await home.runFor(10 * MINUTE_MS)

  laptop.member.offline = false

  expect(await apart.getsToken(laptop)).toBe(true)
  await home.runFor(MINUTE_MS)
  expect(apart.harm).toEqual([])
})

test.for([3_000, 5_500, 11_000])("so does one whose caller has waited for %i ms", async (ms) => {
  const apart = await expired({ fallback: "eager" })
  const { desk, laptop, storage } = apart
  storage.callMs = 100
  laptop.member.offline = true
  await apart.open(desk)
  expect(await apart.getsToken(desk)).toBe(true)
  apart.off(desk)
  expect(await apart.getsToken(laptop, ms)).toBe(false)

  laptop.member.offline = false

  expect(await apart.getsToken(laptop)).toBe(true)
  expect(apart.harm).toEqual([])
})

test("an eager device waits for an election that a slow storage is still serving", async () => {
  const apart = await expired({ fallback: "eager" })
  const { desk, home, laptop, storage } = apart
  await apart.meetUnderDesk()
  home.world.setRoute({ requestLost: 1 })
  desk.application.session.getToken({ mode: "force" }).catch(() => {})
  await home.runFor(15_000)
  apart.off(desk)
  home.world.setRoute({ requestLost: 0 })
  const { posts } = home.world.server.counts
  storage.writeMs = 8_000

  laptop.application.session.getToken({ mode: "force", timeoutMs: 2 * MINUTE_MS }).catch(() => {})
  await home.runFor(2 * MINUTE_MS)

  expect(home.world.server.counts.posts).toBe(posts)
  expect(laptop.status()).toMatchObject({ cause: "holder_away", holder: desk.member.id })
})

test("the failure of a read from before the network's return doesn't count", async () => {
  const apart = await expired({ fallback: "eager" })
  const { desk, home, laptop, storage } = apart
  apart.off(laptop)
  await apart.open(desk)
  expect(await apart.getsToken(desk)).toBe(true)
  apart.off(desk)
  storage.callMs = 7_000
  storage.fault = () => "request lost"
  await apart.on(laptop)
  laptop.application.session.getToken().catch(() => {})
  await home.runFor(3_900)

  storage.callMs = 100
  storage.fault = () => null

  expect(await apart.getsToken(laptop)).toBe(true)
  expect(apart.harm).toEqual([])
})

describe("an eager device that has read entries which it lacks", () => {
  const paired = async (): Promise<Apart> =>
    new Apart(
      await Scenario.withDevices({ fallback: "eager", hasStorageWitness: true, invited: ["full"] }),
    )

  test("waits for them if the storage's writes are slow", async () => {
    const apart = await paired()
    await apart.leaveLaptopBehind()
    apart.storage.writeMs = 12_000
    await apart.on(apart.laptop)

    expect(await apart.getsToken(apart.laptop, 2 * MINUTE_MS)).toBe(true)
    expect(apart.harm).toEqual([])
  })

  test("goes on after 25 s if they show only another member's lock", async () => {
    const apart = await paired()
    const { desk, home, laptop, storage } = apart
    const { counts } = home.world.server
    await apart.meetUnderDesk()
    apart.off(laptop)
    home.world.setRoute({ requestLost: 1 })
    desk.application.session.getToken({ mode: "force" }).catch(() => {})
    await home.runFor(10_000)
    expect(desk.status().holder).toBe(desk.member.id)
    apart.off(desk)
    home.world.setRoute({ requestLost: 0 })
    await home.runFor(2 * HOUR_MS)
    const { posts } = counts
    storage.writeMs = HOUR_MS
    await apart.on(laptop)
    laptop.application.session.getToken({ timeoutMs: 2 * MINUTE_MS }).catch(() => {})

    await home.runFor(CONFIRM_REQUIRED_MS)
    expect(counts.posts).toBe(posts)
    await home.runFor(CONFIRM_OPTIONAL_MS)
    expect(counts.posts).toBe(posts + 1)
  })

  test("waits for the election in which the storage hands over to a device", async () => {
    const home = await Scenario.withDevices({
      fallback: "eager",
      hasStorageWitness: true,
      invited: ["full", "full"],
      prepare: ({ storage }) => void (storage!.wantsVote = ({ at }) => at === 2),
    })
    const apart = new Apart(home)
    const { desk, laptop, storage } = apart
    const third = home.devices[2]!
    await apart.meet()
    apart.off(laptop)
    apart.off(third)
    await home.runFor(MINUTE_MS)
    home.world.setRoute({ requestLost: 1 })
    desk.application.session.getToken({ mode: "force" }).catch(() => {})
    await home.runFor(15_000)
    apart.off(desk)
    home.world.setRoute({ requestLost: 0 })
    await home.runFor(2 * HOUR_MS)
    const { posts } = home.world.server.counts
    storage.writeMs = 4_000

    await apart.on(laptop)
    laptop.application.session.getToken({ timeoutMs: 2 * MINUTE_MS }).catch(() => {})
    // Other devices can't reach the witness, so it stops leading when one connects.
    await home.runFor(8_000)
    await apart.on(third)
    await home.runFor(2 * MINUTE_MS)

    expect(home.world.server.counts.posts).toBe(posts)
    expect(laptop.status()).toMatchObject({ cause: "holder_away", holder: desk.member.id })
  })
})

test.each([
  ["confirm", "never"],
  ["confirm", "before"],
  ["confirm", "afterwards"],
  ["strict", "never"],
] as const)(
  "a %s resend waits for the holder's takeover without a quorum (reboot: %s)",
  async (type, reboot) => {
    const cluster = await Scenario.loggedIn({ policy: { type } })
    const { network, server } = cluster.world
    const holder = cluster.member(1)
    await cluster.runFor(5_000)
    server.setFaults({ outage: { status: 502 } })
    cluster.demand(1)
    await cluster.runFor(1_000)
    network.partition([])
    if (reboot === "before") holder.crashMachine()
    else holder.crash()
    await cluster.runFor(70 * MINUTE_MS)
    holder.start()
    await cluster.runFor(10_000)
    await cluster.finish(cluster.at(1).takeOver(false))
    await cluster.until("the takeover has left", () => server.counts.posts === 2)
    await cluster.runFor(1_000)
    server.setFaults({ outage: null })
    if (reboot === "afterwards") {
      holder.crashMachine()
      holder.start()
      await cluster.runFor(1_000)
    }

    network.heal()
    cluster.demand(1)
    await cluster.runFor(2 * MINUTE_MS)
    expect(server.counts.posts).toBe(2)

    await cluster.until("the resend has brought a pair", () => cluster.all("1.2"), 2 * MINUTE_MS)
  },
)
