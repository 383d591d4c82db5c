/**
 * Runs generated days until the judge finds a broken rule, and prints the rule as one line of JSON.
 * The first numbers stand for the gate's searches of short days, and the others for seeds.
 * ../run.ts starts this in a copy with a bug.
 */

import "../../simulate/speed.ts"
import { liveDay } from "../../simulate/days/live-day.ts"
import { seededDay } from "../../simulate/days/seeded-day.ts"
import { liveBranch, searchesOf, searchShortDays } from "../../simulate/days/short-days.ts"

const SEARCHES = searchesOf(2)

async function violationOf(seed: number): Promise<string | null> {
  const search = SEARCHES[seed - 1]
  if (search === undefined) return (await liveDay(seededDay(seed))).violation
  const violations: string[] = []
  await searchShortDays(search, {
    live: liveBranch,
    workers: 1,
    failed: (one) => violations.push(one),
  })
  return violations[0] ?? null
}

const last = Number(process.argv[2] ?? 500)
const first = Number(process.argv[3] ?? 1)
let found: { seed: number | null; rule: string } = { seed: null, rule: "" }
for (let seed = first; seed <= last && found.seed === null; seed += 1) {
  const rule = await violationOf(seed)
  if (rule !== null) found = { seed, rule }
}
process.stdout.write(`${JSON.stringify(found)}\n`)
