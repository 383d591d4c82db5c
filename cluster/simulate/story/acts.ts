/**
 * The actions and faults that can happen to a simulated cluster, and how likely each is. `plan.ts`
 * decides which of them a seed uses.
 */

import { randomIntBelow, randomBetween, type Random } from "../../../src/core/base/random.ts"
import { pick } from "../world/pick.ts"
import { NO_ROUTE_FAULTS } from "../world/request.ts"
import { type Garbage, type ServerFaults, NO_SERVER_FAULTS } from "../world/server.ts"
import { nameOf } from "./invariants.ts"
import type { StoryContext } from "./people.ts"
import { rollBack } from "./rollback.ts"
import type { DiskFault } from "../world/storage.ts"

export interface Act {
  readonly name: string
  /**
   * `use` is an action of a user, `repair` is an action that repairs something, and `fault` is a
   * fault.
   */
  readonly kind: "use" | "repair" | "fault"
  /** How likely it is, compared with the others. */
  readonly weight: number
  /** Returns false if it couldn't happen. */
  readonly act: (story: StoryContext) => boolean | void
}

const fault = (name: string, weight: number, act: Act["act"]): Act => ({
  name,
  kind: "fault",
  weight,
  act,
})
const repair = (name: string, weight: number, act: Act["act"]): Act => ({
  name,
  kind: "repair",
  weight,
  act,
})

const DISK_DEATHS: readonly ((random: Random) => DiskFault)[] = [
  () => ({ type: "crash", written: false }),
  () => ({ type: "crash", written: true }),
  () => ({ type: "unsynced" }),
  (random) => ({ type: "torn", share: random() }),
]
const GARBAGE: readonly Garbage[] = ["page", "empty", "cut-late", "cut-early", "prefixed"]
/**
 * How long all devices are idle, in ms. That is often long enough for the check that a leader makes
 * every ten minutes if there is no other work: which members have been away for too long.
 */
const SILENCE_MS: readonly [number, number] = [60_000, 1_500_000]
const FOUR_HOURS_MS = 4 * 3_600_000

const PROCESSES: readonly Act[] = [
  fault("crash", 3, (story) => {
    const member = story.member()
    story.note(`the application of ${nameOf(member)} dies`)
    member.crash()
    story.later(randomBetween(story.random, 100, 20_000), () => member.start())
  }),
  fault("die-in-post", 6, (story) => {
    const member = story.member()
    const who = pick(story.random, ["courier", "courier", "application", "machine"])
    story.note(`the ${who} of ${nameOf(member)} will die in a POST`)
    member.dieInNextPost(
      () => {
        story.note(`the ${who} of ${nameOf(member)} dies`)
        story.struck(`${who}-in-post`)
        if (who === "courier") return member.crashCourier()
        if (who === "machine") member.crashMachine()
        else member.crash()
        story.later(randomBetween(story.random, 100, 60_000), () => member.start())
      },
      randomBetween(story.random, 0, 250),
    )
    return false
  }),
  fault("machine", 2, (story) => {
    const member = story.member()
    story.note(`the machine of ${nameOf(member)} dies`)
    member.crashMachine()
    story.later(randomBetween(story.random, 1_000, 90_000), () => member.start())
  }),
  fault("die-at-send", 3, (story) => {
    const member = story.member()
    story.note(`${nameOf(member)} will die right after sending a message`)
    member.dieAtSend(1 + randomIntBelow(story.random, 20))
    story.later(randomBetween(story.random, 5_000, 30_000), () => member.start())
  }),
  fault("sleep", 3, (story) => {
    const member = story.member()
    const fallAsleep = (): void => {
      story.note(`${nameOf(member)} sleeps`)
      member.sleep()
      story.later(randomBetween(story.random, 500, story.random() < 0.3 ? 300_000 : 40_000), () =>
        member.wake(),
      )
    }
    const { coordinator } = member
    if (coordinator === null || story.random() < 0.5) return fallAsleep()
    // The system announces the sleep, and then waits for an unknown time.
    story.note(`${nameOf(member)} is told that its system will sleep`)
    story.world.ask(() => coordinator.suspend())
    story.later(randomBetween(story.random, 0, 5_000), fallAsleep)
  }),
]

const DISKS: readonly Act[] = [
  fault("die-at-write", 4, (story) => {
    const member = story.member()
    const death = pick(story.random, DISK_DEATHS)(story.random)
    story.note(`${nameOf(member)} will die at a write (${death.type})`)
    member.disk.plan(1 + randomIntBelow(story.random, 8), death)
    story.later(randomBetween(story.random, 5_000, 30_000), () => {
      // An unsynced write is only lost if the machine dies too.
      if (!member.running && story.random() < 0.5) member.crashMachine()
      member.start()
    })
  }),
  fault("disk-error", 1, (story) => {
    const member = story.member()
    story.note(`the disk of ${nameOf(member)} fails once`)
    const written = story.random() < 0.5
    member.disk.plan(1 + randomIntBelow(story.random, 8), { type: "io-error", written })
  }),
  fault("disk-full", 1, (story) => {
    const member = story.member()
    story.note(`the disk of ${nameOf(member)} is full`)
    member.disk.fill(true)
    story.later(randomBetween(story.random, 2_000, 60_000), () => member.disk.fill(false))
  }),
  fault("rollback", 2, (story) => rollBack(story, "settled")),
  fault("rollback-with-lock", 1, (story) => rollBack(story, "with-lock")),
]

const CLOCKS: readonly Act[] = [
  fault("clock-jump", 1, (story) => {
    const member = story.member()
    const ms = (story.random() < 0.5 ? 1 : -1) * FOUR_HOURS_MS
    story.note(`the clock of ${nameOf(member)} jumps by ${ms} ms`)
    member.jumpClock(ms)
    story.later(randomBetween(story.random, 5_000, 120_000), () => member.rightClock())
  }),
]

const NETWORK: readonly Act[] = [
  fault("partition", 3, (story) => {
    const { members } = story.world
    const cut = randomIntBelow(story.random, members.length) + 1
    const groups = [members.slice(0, cut), members.slice(cut)].map((group) =>
      group.map(({ id }) => id),
    )
    story.note(`partition after m${cut - 1}`)
    story.world.network.partition(groups)
  }),
  fault("one-way", 3, (story) => {
    const [from, to] = [story.member(), story.member()]
    if (from === to) return false
    story.note(`${nameOf(from)} cannot reach ${nameOf(to)}`)
    story.world.network.cut(from.id, to.id)
    return true
  }),
  repair("heal", 9, (story) => {
    story.note("the network heals")
    story.world.network.heal()
  }),
  fault("lossy", 2, (story) => {
    story.note("the network misbehaves")
    story.world.network.setFaults({
      loss: randomBetween(story.random, 0, 0.3),
      duplication: randomBetween(story.random, 0, 0.3),
      reorder: randomBetween(story.random, 0, 0.3),
      delayMs: [1, randomBetween(story.random, 5, 400)],
      silent: story.random() < 0.3,
    })
  }),
  repair("orderly", 4, (story) => {
    story.note("the network behaves")
    orderly(story)
  }),
]

const SERVER: readonly Act[] = [
  fault("route", 3, (story) => {
    story.note("the way to the server misbehaves")
    const some = (share: number): number => (story.random() < 0.4 ? share : 0)
    // A laptop is often offline. Then an attempt that directly follows a failed one fails too.
    const luck = story.random()
    story.world.setRoute({
      refused: luck < 0.2 ? 1 : luck < 0.4 ? 0.5 : 0,
      requestLost: some(0.4),
      replyLost: some(0.4),
      late: some(0.4),
      lateAfterError: luck > 0.75 ? 0.5 : 0,
      long: some(0.4),
    })
  }),
  fault("throttle", 2, (story) => serve(story, { throttled: true })),
  fault("outage", 2, (story) => serve(story, { unavailable: true })),
  fault("fails-after-commit", 1, (story) => serve(story, { failsAfterCommit: true })),
  fault("garbage", 1, (story) => serve(story, { garbage: pick(story.random, GARBAGE) })),
  fault("terse", 1, (story) => serve(story, { terse: true })),
  fault("narrowed", 1, (story) => serve(story, { narrows: true })),
  fault("not-rotated", 1, (story) => serve(story, { keepsToken: true })),
  fault("revoked", 0.4, (story) => {
    const family = story.people.family()
    if (family === null) return false
    story.note(`the provider revokes family ${family}`)
    story.people.providerRevokes(family)
    return true
  }),
  repair("server-heals", 9, (story) => {
    story.note("the server and the way to it work again")
    story.world.setRoute(NO_ROUTE_FAULTS)
    story.world.server.setFaults(NO_SERVER_FAULTS)
  }),
]

const PEOPLE: readonly Act[] = [
  {
    name: "use",
    kind: "use",
    weight: 30,
    act: (story) => story.people.use(story.member(), story.random() < 0.2),
  },
  repair("restart", 10, (story) => {
    for (const member of story.world.members) {
      if (member.broken) member.crash()
      if (story.random() < 0.7) member.start()
    }
  }),
  fault("login", 1, (story) => story.people.login(story.member())),
  fault("two-logins", 0.5, (story) => {
    story.people.login(story.member())
    story.people.login(story.member())
  }),
  fault("takeover", 0.5, (story) => story.people.takeOver(story.member())),
  fault("invitation", 2, (story) => story.people.circle.invite(story.member())),
  fault("leaving", 0.7, (story) => story.people.circle.leave(story.member())),
  fault("removal", 0.7, (story) => {
    const { people, random, world } = story
    const [by, other] = [story.member(), story.member()]
    if (random() < 0.5) return people.circle.remove(by, other, false)
    // Remove the member that refreshes, while it waits for the server. Only that member can then
    // hand in the response.
    world.setRoute({ slowMs: 5_000 })
    people.use(other, true)
    story.later(randomBetween(random, 500, 2_000), () => {
      world.setRoute({ slowMs: 0 })
      people.circle.remove(by, world.members.find(({ carrying }) => carrying) ?? other, true)
    })
    return true
  }),
  fault("silence", 0.4, (story) => {
    story.note("all devices are idle for a while")
    story.rest(randomBetween(story.random, ...SILENCE_MS))
  }),
  fault("logout", 0.7, (story) => story.people.logout(story.member())),
]

/** The acts in which the user accepts a risk, or restores a disk. */
const RISKY = ["takeover", "rollback", "rollback-with-lock"]

/** Leaves out those acts. A user who removes a member then never declares it lost. */
export function withoutRisks(acts: readonly Act[]): readonly Act[] {
  const remove: Act["act"] = (story) =>
    story.people.circle.remove(story.member(), story.member(), false)
  return acts.flatMap((one) => {
    if (one.name === "removal") return [{ ...one, act: remove }]
    return RISKY.includes(one.name) ? [] : [one]
  })
}

export const ACTS: readonly Act[] = [
  ...PEOPLE,
  ...PROCESSES,
  ...DISKS,
  ...CLOCKS,
  ...NETWORK,
  ...SERVER,
]

/** A network with a small delay and no faults. */
export function orderly(story: StoryContext): void {
  story.world.network.setFaults({
    loss: 0,
    duplication: 0,
    reorder: 0,
    delayMs: [1, 5],
    silent: false,
  })
}

function serve(story: StoryContext, faults: Partial<ServerFaults>): void {
  const retryAfterSeconds = 1 + randomIntBelow(story.random, 30)
  story.note(`the server: ${JSON.stringify(faults)}`)
  story.world.server.setFaults({ ...faults, retryAfterSeconds })
}
