/**
 * The states from which `search.ts` tries its pairs of acts. In each, the user has a desk and a
 * laptop, and at least one of them has or gets a stale view of the log.
 * Devices with a storage witness are apart.
 */

import type { Device } from "../availability/device.ts"
import {
  type DevicesOptions,
  HOUR_MS,
  MINUTE_MS,
  Scenario,
  SETTLED_MS,
} from "../scenario/scenario.ts"
import { leaveInDoubt } from "../story/returning-holder.ts"
import type { Observer } from "../story/tally.ts"

export interface Stage {
  readonly home: Scenario
  readonly desk: Device
  readonly laptop: Device
}

export interface Scene extends Pick<DevicesOptions, "fallback" | "hasStorageWitness"> {
  /** A third computer is off, unless it is needed for a quorum. @defaultValue there is none */
  readonly third?: "votes" | "has no vote" | "is the laptop, without a vote"
  /** True if the monotonic clocks go on during a sleep. @defaultValue false */
  readonly countsSleep?: boolean
  readonly prepare: (stage: Stage) => Promise<void>
}

export const SCENES: Readonly<Record<string, Scene>> = {
  "a third computer has no vote": { third: "has no vote", prepare: deskRefreshes },
  "three computers vote": { third: "votes", prepare: bothCatchUp },
  "the laptop has no vote": { third: "is the laptop, without a vote", prepare: wasOff },
  "the laptop was off": { prepare: wasOff },
  "the laptop was offline with eager": { fallback: "eager", prepare: wasOffline },
  "the laptop lacks the storage": { prepare: lacksStorage },
  "the laptop has an uncommitted pair": { prepare: hasUncommittedPair },
  "the laptop owes a revocation": { prepare: owesRevocation },
  "the laptop has the URL of a copy": { prepare: getsUrlOfCopy },
  "the holder sleeps": { prepare: holderSleeps },
  "the holder sleeps with a running clock": { countsSleep: true, prepare: holderSleeps },
  "the holder sleeps without a storage": {
    countsSleep: true,
    hasStorageWitness: false,
    third: "votes",
    prepare: holderSleeps,
  },
  "the holder lacks the storage": { prepare: holderLacksStorage },
}

/** How long a call to the storage takes. */
export const CALL_MS = 100

export async function setUp(scene: Scene, observer?: Observer): Promise<Stage> {
  const { countsSleep = false, fallback, hasStorageWitness = true, third } = scene
  const clock = { skewMs: 0, drift: 0, countsSleep }
  const home = await Scenario.withDevices({
    clocks: [clock, clock, clock],
    fallback,
    hasStorageWitness,
    invited: third === undefined ? ["full"] : ["full", "full"],
    observer,
    prepare: ({ server, storage }) => {
      server.habits = { ...server.habits, revokesFamily: false }
      if (storage === null) return
      storage.callMs = CALL_MS
      storage.wantsVote = ({ at }) => third === "votes" && at === 2
    },
  })
  const desk = home.device(0)
  const laptop = home.device(third === "is the laptop, without a vote" ? 2 : 1)
  if (hasStorageWitness) {
    home.world.network.partition([])
    for (const one of home.devices) if (one !== desk && one !== laptop) one.losePower()
  }
  await scene.prepare({ home, desk, laptop })
  return { home, desk, laptop }
}

/** The device is switched on, and has a network. A storage that it lacks stays out of its reach. */
export async function bringBack(home: Scenario, device: Device): Promise<void> {
  device.member.offline = false
  if (device.member.asleep) device.wake()
  if (!device.isOn) await home.finish(device.start())
}

async function deskRefreshes({ desk, home }: Stage): Promise<void> {
  await home.refresh(desk)
  await home.runFor(SETTLED_MS)
}

/** Only the other's act makes a view stale, so neither begins with a conflict. */
async function bothCatchUp(stage: Stage): Promise<void> {
  await deskRefreshes(stage)
  await stage.home.finish(stage.home.at(stage.laptop).readNews())
  await stage.home.runFor(SETTLED_MS)
}

async function wasOff(stage: Stage): Promise<void> {
  stage.laptop.losePower()
  await stage.home.runFor(HOUR_MS)
  await deskRefreshes(stage)
}

/**
 * It has failed for long enough to be in a backoff. The storage is slow when the laptop returns, so
 * that a request which doesn't wait for it is the faster one with any seed.
 */
async function wasOffline(stage: Stage): Promise<void> {
  const { home, laptop } = stage
  laptop.member.offline = true
  await deskRefreshes(stage)
  home.use(laptop)
  await home.runFor(3 * MINUTE_MS)
  const { scheduler, storage } = home.world
  if (storage === null) return
  storage.callMs = 3_000
  scheduler.schedule(home.nowMs + 10_000, () => (storage.callMs = CALL_MS))
}

async function lacksStorage(stage: Stage): Promise<void> {
  stage.home.world.storage?.unreachableFrom.add(stage.laptop.member)
  await deskRefreshes(stage)
}

async function hasUncommittedPair({ home, laptop }: Stage): Promise<void> {
  const { storage } = home.world
  storage?.unreachableFrom.add(laptop.member)
  await home.refresh(laptop, () => home.takeOver(laptop))
  await home.runFor(SETTLED_MS)
  laptop.losePower()
  storage?.unreachableFrom.clear()
}

/** At this server, the revocation of the old login would end the new one too. */
async function owesRevocation({ desk, home, laptop }: Stage): Promise<void> {
  const { server } = home.world
  server.habits = { ...server.habits, hasOneGrant: true, revokesFamily: true }
  laptop.member.offline = true
  await home.finish(laptop.application.session.logout({ revoke: true }))
  await home.login(desk)
}

/** The user has copied the storage, and an update of the laptop's application names the copy. */
async function getsUrlOfCopy(stage: Stage): Promise<void> {
  const { storage } = stage.home.world
  stage.laptop.losePower()
  if (storage === null) return
  storage.elsewhere = storage.object
  storage.getOtherUrl.add(stage.laptop.member)
  await deskRefreshes(stage)
}

async function holderSleeps(stage: Stage): Promise<void> {
  await leaveInDoubt(stage.home, stage.laptop.member)
  stage.laptop.sleep()
  await findAbandonedLock(stage.home, stage.desk)
}

async function holderLacksStorage(stage: Stage): Promise<void> {
  await leaveInDoubt(stage.home, stage.laptop.member)
  const { server, storage } = stage.home.world
  const { posts } = server.counts
  storage?.unreachableFrom.add(stage.laptop.member)
  await findAbandonedLock(stage.home, stage.desk)
  // The checkers would take it for the unseen resend that the takeover warns of.
  if (server.counts.posts > posts) throw new Error("the holder has resent without a quorum")
}

async function findAbandonedLock(home: Scenario, device: Device): Promise<void> {
  await home.runFor(6 * MINUTE_MS)
  home.use(device)
  await home.runFor(2 * SETTLED_MS)
  if (home.state(device).lock?.doubt == null)
    throw new Error("no in-doubt lock is left to take over")
}
