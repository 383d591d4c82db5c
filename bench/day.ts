/**
 * A model of a working day: 60 commands in eight bursts of ten minutes, within nine hours. The day
 * begins with an expired token. The model decides in which state each command finds its token.
 */

import { seededRandom } from "../src/core/base/random.ts"
import { ASK_EVERY_MS } from "../src/core/refresh/ask-notes.ts"

const MINUTE_MS = 60_000
export const HOUR_MS = 3_600_000
const [DAYS, COMMANDS, BURSTS] = [500, 60, 8]
const BURST_MS = 10 * MINUTE_MS
/** A token is old after this share of its life. */
const OLD_SHARE = 0.6

/** What a command costs in each state. Only a paired device asks. */
export interface Costs {
  readonly young: number
  readonly old: number
  readonly refresh: number
  readonly ask?: number | undefined
}

/** A command refreshes if its token has less time left, in ms. */
export const MARGIN_MS = { quorate: 60_000, msal: 300_000 }

/** Returns the mean cost of a command, over the same 500 days for every caller. */
export function meanOfDay(costs: Costs, lifetimeMs: number, marginMs: number): number {
  const random = seededRandom(1)
  let sum = 0
  for (let day = 0; day < DAYS; day += 1) {
    let [issuedAt, askedAt] = [-Infinity, -Infinity]
    for (const now of commandTimes(random)) {
      if (now - issuedAt >= lifetimeMs - marginMs) {
        sum += costs.refresh
        issuedAt = askedAt = now
      } else if (costs.ask !== undefined && now - askedAt >= ASK_EVERY_MS) {
        sum += costs.ask
        askedAt = now
      } else sum += now - issuedAt < OLD_SHARE * lifetimeMs ? costs.young : costs.old
    }
  }
  return sum / (DAYS * COMMANDS)
}

function commandTimes(random: () => number): readonly number[] {
  const bursts = Array.from({ length: BURSTS }, () => random() * (9 * HOUR_MS - BURST_MS))
  const timeOf = (index: number): number => bursts[index % BURSTS]! + random() * BURST_MS
  return Array.from({ length: COMMANDS }, (_, index) => timeOf(index)).toSorted((a, b) => a - b)
}
