/**
 * A device is off while its cluster is hardened, and comes back with a release that can't read the
 * log. Random restarts almost never produce this.
 */

import { seededRandom } from "../../../src/core/base/random.ts"
import { type MemberRelease, TODAY } from "../world/member-release.ts"
import { MINUTE_MS } from "../scenario/scenario.ts"
import { beginDay, drawScenario, endsWell } from "./script.ts"
import type { Observer } from "./tally.ts"

/** @returns what went wrong, or null if nothing did. */
export async function liveDowngrade(
  seed: number,
  observer: Observer,
  releases: readonly MemberRelease[],
): Promise<string | null> {
  const old = releases.find(({ level }) => level < TODAY.level)
  if (old === undefined) return null
  try {
    await downgrade(seed, observer, old)
    return null
  } catch (error) {
    return `story "downgrade": ${error instanceof Error ? error.message : String(error)}`
  }
}

async function downgrade(seed: number, observer: Observer, old: MemberRelease): Promise<void> {
  const programs = [TODAY]
  const day = drawScenario(seededRandom(seed), { observer, programs })
  await beginDay(day, 2)
  const [first, absent] = [day.member(0), day.member(2)]
  absent.crash()
  await day.runFor(MINUTE_MS)
  await day.ask(first, (one) => one.run("harden", { preview: false }))
  await day.runFor(MINUTE_MS)

  programs[0] = old
  absent.start()
  await day.runFor(MINUTE_MS)
  await day.refresh(first)
  await day.runFor(MINUTE_MS)
  if (day.at(absent).status().leaderSeenAt !== null)
    throw new Error("a release that can't read the log takes part in Raft")

  absent.crash()
  programs[0] = TODAY
  await endsWell(day, day.world.members)
}
