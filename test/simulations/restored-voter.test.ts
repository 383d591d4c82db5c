// The first device is restored from a backup in which it was the only voter. Whatever that backup
// knows, the advice in the status must bring the devices back to one login.

import { describe, expect, test } from "vitest"

import { MINUTE_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { drawScenario, endsByAdvice } from "../../cluster/simulate/story/script.ts"
import { seededRandom } from "../../src/core/base/random.ts"
import type { Capability } from "../../src/core/refresh/types.ts"
import type { BlobReader } from "../../src/core/ports/storage.ts"
import { hasMovedMark, wasMovedWith } from "../../src/member/membership/moved-mark.ts"

interface Case {
  readonly policy: "strict" | "reject" | "multi-use"
  readonly sign: "detected" | "moved"
  /** The state of the login in the backup. */
  readonly login: "none" | "valid" | "logged out"
  /** The members that joined before and after the backup. */
  readonly before: readonly Capability[]
  readonly after: readonly Capability[]
  /** True if those that the backup knows have all been removed. */
  readonly areReplaced?: boolean
}

const CLUSTERS: readonly Pick<Case, "before" | "after" | "areReplaced">[] = [
  { before: [], after: ["full"] },
  { before: [], after: ["witness"] },
  { before: [], after: ["owner-only"] },
  { before: [], after: ["witness", "full"] },
  { before: ["full"], after: [] },
  { before: ["witness"], after: [] },
  { before: ["owner-only"], after: [] },
  { before: ["witness"], after: ["full"] },
  { before: ["owner-only"], after: ["witness"] },
  { before: ["full"], after: ["full"], areReplaced: true },
  { before: ["full"], after: ["witness", "full"], areReplaced: true },
]

async function restore({ after, areReplaced, before, login, policy, sign }: Case) {
  const day = drawScenario(seededRandom(1), { policy: { type: policy }, lifetimeSeconds: 600 })
  const first = day.member(0)
  const admit = async (capability: Capability) => {
    const member = day.member(await day.admit(first, capability))
    await day.runFor(MINUTE_MS)
    return { capability, member }
  }
  first.start()
  await day.runFor(5_000)
  if (login !== "none") await day.login(first)
  const known = []
  for (const capability of before) known.push(await admit(capability))
  if (login === "logged out") await day.ask(first, (one) => one.run("logout", {}))
  await day.runFor(MINUTE_MS)
  const backup = first.disk.image()

  if (login !== "valid") await day.login(first)
  const unknown = []
  for (const capability of after) unknown.push(await admit(capability))
  if (areReplaced) for (const { member } of known.splice(0)) await day.remove(first, member)
  await day.refresh(first)
  await day.runFor(15 * MINUTE_MS)
  day.record.restore(first, backup, sign)
  await day.runFor(1_000)
  first.start()

  // Without another full member, those that the backup lacks have to be invited again.
  const all = [...known, ...unknown]
  const hasFullPeer = all.some(({ capability }) => capability === "full")
  const users = (hasFullPeer ? all : known).filter(({ capability }) => capability !== "witness")
  await endsByAdvice(day, [first, ...users.map(({ member }) => member)])
  return day.world.server.counts
}

describe.each(["strict", "reject", "multi-use"] as const)(
  "under %s",
  { tags: "full" },
  (policy) => {
    describe.each(["detected", "moved"] as const)("a %s backup", (sign) => {
      describe.each(["none", "valid", "logged out"] as const)("whose login is %s", (login) => {
        test.each(CLUSTERS)("knows $before and lacks $after", async (cluster) => {
          expect(await restore({ policy, sign, login, ...cluster })).toMatchObject({ revoked: 0 })
        })
      })
    })
  },
)

test.each(["knows", "lacks"])(
  "recover names the full member with the newer log, which the backup %s",
  async (what) => {
    const cluster = await Scenario.loggedIn({ members: 1 })
    const alone = cluster.member(0).disk.image()
    const peer = await cluster.admit(0)
    const backup = what === "knows" ? cluster.member(0).disk.image() : alone
    await cluster.runFor(MINUTE_MS)
    cluster.demand(0, true)
    await cluster.runFor(MINUTE_MS)
    cluster.member(0).restore(backup, true)
    cluster.member(0).start()
    await cluster.runFor(10 * MINUTE_MS)

    const preview = cluster.at(0).run("recover", { preview: true })
    await cluster.finish(preview)

    expect(await preview).toMatchObject({ type: "elsewhere", best: cluster.member(peer).id })
  },
)

test.each([true, false])(
  "a backup of a login for several APIs needs consent at an idempotent server (detected: %s)",
  async (isDetected) => {
    const cluster = await Scenario.loggedIn({ members: 1, policy: { type: "idempotent" } })
    await cluster.login(0, { targets: [{ resource: "https://notes.example" }] })
    await cluster.runFor(MINUTE_MS)
    const backup = cluster.member(0).disk.image()
    await cluster.login(0)
    await cluster.runFor(MINUTE_MS)
    cluster.member(0).restore(backup, isDetected, !isDetected)
    cluster.member(0).start()
    await cluster.runFor(MINUTE_MS)

    cluster.demand(0, true)
    await cluster.runFor(20 * MINUTE_MS)
    expect([cluster.world.server.counts.posts, cluster.status(0).cause]).toEqual([0, "restored"])

    await cluster.finish(cluster.at(0).takeOver(false))
    await cluster.until("it has refreshed", () => cluster.all("2.2"))
  },
)

test("an image without any sign sends nothing beside a peer that has only followed others since", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1, lifetimeSeconds: 7_200 })
  await cluster.runFor(MINUTE_MS)
  const image = cluster.member(0).disk.image()
  cluster.member(1).crashMachine()
  const later = [await cluster.admit(0), await cluster.admit(0)]
  await cluster.runFor(15 * MINUTE_MS)
  cluster.member(0).crashMachine()
  cluster.member(1).start()
  cluster.demand(later[0]!, true)
  await cluster.runFor(5 * MINUTE_MS)
  expect(cluster.status(1).generation).toBe(2)

  cluster.member(0).restore(image)
  cluster.member(0).start()
  cluster.demand(0, true)
  await cluster.runFor(5 * MINUTE_MS)

  expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
  expect(cluster.heads()).toEqual(["1.2", "1.2", "1.2", "1.2"])
})

test.each([false, true])(
  "a witness that joined after the backup doesn't block recover (hardened: %s)",
  async (isHardened) => {
    const cluster = await Scenario.loggedIn({
      members: 1,
      learners: 1,
      hasAbsentFounder: !isHardened,
    })
    await cluster.runFor(MINUTE_MS)
    const backup = cluster.member(0).disk.image()
    await cluster.admit(0, "witness")
    await cluster.runFor(MINUTE_MS)
    cluster.member(1).crashMachine()
    cluster.member(0).restore(backup, true)
    cluster.member(0).start()
    await cluster.runFor(MINUTE_MS)

    const preview = cluster.at(0).run("recover", { preview: true })
    await cluster.finish(preview)

    expect((await preview).type).toBe("possible")
  },
)

test.for(["multi-use", "strict"] as const)(
  "a moved backup doesn't harden itself against members that joined at level 1 (%s)",
  async (type) => {
    const cluster = await Scenario.loggedIn({
      members: 1,
      learners: 1,
      hasAbsentFounder: true,
      policy: { type },
    })
    const first = cluster.member(0)
    await cluster.runFor(MINUTE_MS)
    const backup = first.disk.image()
    const later = [await cluster.admit(0), await cluster.admit(0)].map((at) => cluster.member(at))
    await cluster.remove(first, cluster.member(1))
    await cluster.runFor(MINUTE_MS)
    await cluster.refresh(first)
    await cluster.runFor(MINUTE_MS)
    for (const one of [cluster.member(1), ...later]) one.crashMachine()

    first.restore(backup, false, true)
    first.start(false, (options) => ({ ...options, delaysHardening: () => false }))
    await cluster.runFor(2 * MINUTE_MS)
    for (const one of later) one.start()
    await cluster.runFor(5 * MINUTE_MS)

    expect(cluster.status(0)).toMatchObject({ stage: "ready", generation: 3 })
  },
)

test("a moved device at a tolerant server listens for forgotten devices for a week", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, policy: { type: "multi-use" } })
  const member = cluster.member(0)
  const disk: BlobReader = { readBlob: (name) => member.disk.content.blobs.get(name) ?? null }
  const listensAfter = async (days: number): Promise<boolean> => {
    member.crash()
    await cluster.runFor(days * 24 * 60 * MINUTE_MS)
    member.start()
    cluster.demand(0, true)
    await cluster.runFor(MINUTE_MS)
    return hasMovedMark(disk)
  }
  await cluster.runFor(MINUTE_MS)
  member.restore(member.disk.image(), false, true)

  expect([await listensAfter(0), await listensAfter(6), await listensAfter(2)]).toEqual([
    true,
    true,
    false,
  ])
  expect(cluster.heads()).toEqual(["1.4"])
  // Its original may use the login for longer than that.
  expect([wasMovedWith(disk, 1), wasMovedWith(disk, 2)]).toEqual([true, false])
})

test("a moved backup still believes a read-only member after a restart", async () => {
  const cluster = await Scenario.loggedIn({ members: 1, policy: { type: "idempotent" } })
  const voter = cluster.member(0)
  const reader = cluster.member(await cluster.admit(0, "owner-only"))
  await cluster.runFor(60_000)
  const backup = voter.disk.image()
  for (let refreshes = 0; refreshes < 3; refreshes += 1) {
    cluster.demand(0, true)
    await cluster.runFor(60_000)
  }
  reader.crash()
  voter.restore(backup, false, true)
  voter.start()
  await cluster.runFor(10_000)

  voter.crash()
  voter.start()
  reader.start()
  await cluster.runFor(60_000)
  cluster.demand(0, true)
  await cluster.runFor(60_000)

  expect(cluster.status(0).cause).toBe("restored")
  expect(cluster.world.server.counts.sentTwice).toBe(0)
})
