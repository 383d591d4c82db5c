/**
 * Collects the complete logs of simulated clusters. A release and today's source must compute the
 * same states from them.
 */

import type { AppEntry, Entry, Write } from "../../src/core/raft/types.ts"
import { firstIdOf } from "../../src/core/refresh/state/members.ts"
import type { Plan } from "../../cluster/simulate/story/plan.ts"
import { type Listener, runSeed } from "../../cluster/simulate/story/story.ts"
import { IGNORE_ALL } from "../../cluster/simulate/world/watch.ts"
import { CLUSTER, foundersOf } from "../../cluster/simulate/world/world.ts"
import { startOf, type Story } from "../../test/released/program.ts"

/**
 * Everything that one member wrote, as one log. Entries stay in it even if a snapshot has replaced
 * them.
 */
class Log {
  readonly #entries: Entry[] = []
  /**
   * False if another member's snapshot replaced the log, because the entries before it aren't
   * known.
   */
  #isWhole = true

  write({ append = [], snapshot, truncateFrom }: Write): void {
    if (truncateFrom !== undefined) this.#entries.length = truncateFrom - 1
    if (snapshot !== undefined && snapshot.value.index > this.#entries.length) this.#isWhole = false
    for (const entry of append) {
      if (entry.index !== this.#entries.length + 1) this.#isWhole = false
      this.#entries.push(entry)
    }
  }

  get entries(): readonly AppEntry[] {
    if (!this.#isWhole) return []
    return this.#entries.filter((entry): entry is AppEntry => entry.type === "app")
  }
}

/**
 * Runs a seed until its faults end, and returns the longest log of a member. Null if no member has
 * a complete one.
 */
export async function storyOf(seed: number): Promise<Story | null> {
  const logs = new Map<number, Log>()
  let plan: Plan | undefined
  const listener: Listener = {
    listen(drawn) {
      plan = drawn
      return {
        ...IGNORE_ALL,
        wrote(member, write) {
          const log = logs.get(member.at) ?? new Log()
          logs.set(member.at, log.write(write) ?? log)
        },
      }
    },
  }
  await runSeed(seed, listener)
  const [longest = []] = [...logs.values()]
    .map(({ entries }) => entries)
    .toSorted((a, b) => b.length - a.length)
  if (plan === undefined || longest.length === 0) return null
  const founders = foundersOf(plan).members.map(({ capability, encryptionKey, key, name }) => ({
    id: firstIdOf(key),
    name,
    capability,
    encryptionKey,
  }))
  return {
    clusterId: CLUSTER,
    start: startOf(CLUSTER, founders),
    isReal: plan.real,
    entries: longest,
  }
}
