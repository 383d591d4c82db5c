// Several members run on the same machine, such as one in Windows and one in its Linux. They sleep
// and lose power together.

import { expect, test } from "vitest"

import { randomIntBelow, seededRandom } from "../../src/core/base/random.ts"
import { Machines } from "../../cluster/simulate/story/machines.ts"
import type { StoryContext } from "../../cluster/simulate/story/people.ts"
import { pick } from "../../cluster/simulate/world/pick.ts"
import {
  IGNORE_ALL,
  type SimulatedMember,
  type WorldWatch,
} from "../../cluster/simulate/world/watch.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS

/** Members join one after the other, each in a container on the machine with its name. */
function joined(...machines: readonly string[]): Promise<Scenario> {
  return joinedAt(
    machines,
    machines.map(() => null),
  )
}

async function joinedAt(
  machines: readonly string[],
  starts: readonly (number | null)[],
  watch: WorldWatch = IGNORE_ALL,
): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({
    members: 1,
    machines,
    starts,
    lifetimeSeconds: 3_600,
    real: false,
    watch,
  })
  for (let at = 1; at < machines.length; at += 1) {
    await cluster.admit(0)
    await cluster.runFor(MINUTE_MS)
  }
  return cluster
}

test.each([1, 2])(
  "if a laptop with two members falls asleep, the desktop can still refresh (the laptop's second member joined as no. %i)",
  async (linux) => {
    const cluster = await joined(
      "laptop",
      ...(linux === 1 ? ["laptop", "desk"] : ["desk", "laptop"]),
    )
    await cluster.runFor(15 * MINUTE_MS)
    const desktop = 3 - linux

    await cluster.finish(cluster.at(0).suspend())
    cluster.member(0).sleep()
    cluster.member(linux).sleep()
    await cluster.runFor(2 * HOUR_MS)
    cluster.demand(desktop, true)
    await cluster.runFor(MINUTE_MS)

    expect(cluster.status(desktop)).toMatchObject({ stage: "ready", quorum: true, generation: 2 })
  },
)

test("a sleeping leader hands its vote to a member whose first messages it has missed", async () => {
  const cluster = await joined("desk", "laptop", "desk")
  const { network } = cluster.world
  await cluster.runFor(15 * MINUTE_MS)
  cluster.member(1).crash()
  await cluster.runFor(MINUTE_MS)
  network.setFaults({ loss: 1 })
  cluster.member(1).start()
  await cluster.runFor(5_000)
  network.setFaults({ loss: 0 })
  await cluster.runFor(MINUTE_MS)

  // The system warns only the desk's other member.
  await cluster.finish(cluster.at(2).suspend())
  for (const at of [0, 2]) cluster.member(at).sleep()
  cluster.demand(1, true)
  await cluster.runFor(MINUTE_MS)

  expect(cluster.status(1)).toMatchObject({ stage: "ready", quorum: true, generation: 2 })
})

/**
 * Members 0 and 3 share a laptop, and 0 leads. `successors` collects the members that a leader has
 * told to campaign.
 */
async function leaderOnLaptop() {
  const machines = ["laptop", "desk", "desk", "laptop", "phone", "server"]
  const successors: SimulatedMember[] = []
  const message: WorldWatch["message"] = (_, to, sent) => {
    if (sent.type === "raft" && sent.message.type === "timeout-now") successors.push(to)
  }
  const starts = machines.map(() => null)
  const cluster = await joinedAt(machines, starts, { ...IGNORE_ALL, message })
  await cluster.runFor(15 * MINUTE_MS)
  expect(cluster.status(0).role).toBe("leader")
  return { cluster, successors }
}

// Otherwise the next machine that sleeps may find no leader in time to hand over its votes.
test("a leader hands over its leadership if another member reports their machine's sleep", async () => {
  const { cluster } = await leaderOnLaptop()

  await cluster.finish(cluster.at(3).suspend())
  for (const at of [0, 3]) cluster.member(at).sleep()
  await cluster.runFor(100)

  expect([1, 2, 4, 5].map((at) => cluster.status(at).role)).toContain("leader")
})

test("a leader whose machine sleeps keeps the leadership until its refresh is committed", async () => {
  const { cluster } = await leaderOnLaptop()
  cluster.demand(0, true)
  while (!cluster.member(0).carrying) await cluster.world.step()

  await cluster.finish(cluster.at(3).suspend())
  for (const at of [0, 3]) cluster.member(at).sleep()
  await cluster.runFor(MINUTE_MS)

  expect(cluster.status(5).generation).toBe(2)
})

test.each([2, 4, 6])(
  "a leader also finishes a refresh that it begins %i ms after its machine's sleep was reported",
  async (afterMs) => {
    const { cluster } = await leaderOnLaptop()
    const suspended = cluster.at(3).suspend()
    await cluster.runFor(afterMs)

    cluster.demand(0, true)
    await cluster.finish(suspended)
    for (const at of [0, 3]) cluster.member(at).sleep()
    await cluster.runFor(MINUTE_MS)

    expect(cluster.status(5)).toMatchObject({ generation: 2, holder: null })
  },
)

test("a leader names one successor if it and another member both report their machine's sleep", async () => {
  const { cluster, successors } = await leaderOnLaptop()
  cluster.world.network.setFaults({ delayMs: [40, 60] })

  await cluster.finish(Promise.all([cluster.at(0).suspend(), cluster.at(3).suspend()]))

  expect(successors.length).toBe(1)
})

test("a leader goes on to select the voters after its successor was lost during the transfer", async () => {
  const { cluster, successors } = await leaderOnLaptop()
  const suspended = cluster.at(3).suspend()
  await cluster.until("there is a successor", () => successors.length > 0)

  successors[0]?.crashMachine()
  await cluster.finish(suspended)
  // The machine stays awake after all.
  cluster.at(3).resume()
  await cluster.runFor(MINUTE_MS)

  expect(cluster.status(0).members.filter(({ role }) => role === "voter")).toHaveLength(5)
})

test("a laptop can still refresh after two containers that had just joined are killed together", async () => {
  const cluster = await joined("laptop", "container", "another")
  expect(cluster.status(0).members.map(({ role }) => role)).toEqual(["voter", "learner", "learner"])
  for (const at of [1, 2]) cluster.member(at).crash()

  cluster.demand(0, true)
  await cluster.until("the laptop has a new token", () => cluster.all("1.2"))
})

test.each([
  ["containers on one host", ["host", "host", "host"], [null, null, null]],
  ["two laptops that share a name by chance, and a desktop", ["mac", "mac", "desk"], [0, 10, 20]],
])("%s all vote a minute after the last one joined", async (_, machines, starts) => {
  const cluster = await joinedAt(machines, starts)

  expect(cluster.status(0).members.map(({ role }) => role)).toEqual(["voter", "voter", "voter"])
})

// Each seed has three to six members on two to four machines. The lids of all machines but one are
// closed at about the same time.
test("if all machines but one fall asleep with all their members, the remaining one has a quorum", async () => {
  for (let seed = 1; seed <= 12; seed += 1) {
    const random = seededRandom(seed)
    const names = ["laptop", "desk", "phone", "server"].slice(0, 2 + randomIntBelow(random, 3))
    const more = Array.from({ length: randomIntBelow(random, 3) }, () => pick(random, names))
    const cluster = await joined(...names, ...more)
    await cluster.runFor(10 * MINUTE_MS)
    const on = (machine: string) =>
      cluster.members.filter(({ at }) => [...names, ...more][at] === machine)
    const [last = "", ...others] = names.toSorted(() => random() - 0.5)
    const closing = others.map(async (machine) => {
      const [told, ...untold] = on(machine).toSorted(() => random() - 0.5)
      // The system warns only one of the programs, but all of them fall asleep.
      await told?.coordinator?.suspend()
      for (const member of [told, ...untold]) member?.sleep()
    })
    await cluster.finish(Promise.all(closing))
    const [{ at } = { at: 0 }] = on(last)

    cluster.demand(at, true)
    const isNew = (): boolean => cluster.status(at).generation === 2
    await cluster.until(`${last} refreshes, seed ${seed}`, isNew)
    expect(cluster.status(at).quorum).toBe(true)
  }
})

// Found by seed 9100142. The checks that follow in a story need the members awake.
test("a story wakes its machines even if the last one has no member left that could refresh", async () => {
  const { members, world } = await Scenario.loggedIn({ real: false })
  const notes: string[] = []
  const circle = { counts: () => notes.length === 0, isFull: () => true }
  const note = (line: string): void => void notes.push(line)
  const story = { note, people: { circle }, random: seededRandom(1), world }
  // With this seed, the members share machines.
  const machines = new Machines(story as unknown as StoryContext, 1)

  expect(await machines.end()).toBe(null)

  expect(notes).toContainEqual(expect.stringContaining("sleeps, with m"))
  expect(members.filter(({ asleep }) => asleep)).toHaveLength(0)
})
