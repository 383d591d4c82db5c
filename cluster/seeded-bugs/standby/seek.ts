/**
 * Runs simulated stories with standby logins until one breaks a rule, and prints the rule as one
 * line of JSON. ../run.ts starts this in a copy with a bug.
 */

import { liveStandbyFaults } from "../../simulate/availability/standby-faults.ts"

const last = Number(process.argv[2] ?? 200)
const first = Number(process.argv[3] ?? 1)
let found: { seed: number | null; rule: string } = { seed: null, rule: "" }
for (let seed = first; seed <= last && found.seed === null; seed += 1) {
  const rule = await liveStandbyFaults(seed)
  if (rule !== null) found = { seed, rule }
}
process.stdout.write(`${JSON.stringify(found)}\n`)
