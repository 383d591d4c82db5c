/**
 * `npm run search`: looks for new faults, with seeds and sequences that no tier of the tests has.
 * It goes on after a failure, so that one run lists them all.
 */

import { spawnSync } from "node:child_process"
import { createHash } from "node:crypto"
import { join } from "node:path"

import { ROOT } from "../cluster/programs.ts"
import { toolArguments } from "../cluster/tool-arguments.ts"
import manifest from "../package.json" with { type: "json" }

const USAGE = `usage: npm run search -- [--label TEXT]

Runs 1,600 fresh seeds of the simulator, every sequence and day of up to four steps, every
pair of remedies, and the search of an account's life cycle.
Exits with 1 after a failure of safety or progress.

  --label TEXT  derive the seeds from this text (default: the package's version)`

const SEEDS = [
  "--seeds 1000",
  "--seeds 200 --mixed",
  "--seeds 200 --storage",
  "--seeds 200 --votes",
  "--life-seeds 300",
]
const ENUMERATIONS = ["--sequences 4", "--days 4", "--pairs 13", "--life-cycles 2"]

/** Nobody chooses the seeds of a release, so a second run can't avoid a failure of the first. */
function firstSeed(text: string): number {
  return 1 + (createHash("sha256").update(text).digest().readUInt32BE() % 2 ** 30)
}

const { values } = toolArguments(USAGE, { options: { label: { type: "string" } } })
const { label = manifest.version } = values
const fresh = SEEDS.map((seeds) => `${seeds} --from ${firstSeed(label + seeds)} --keep-going`)
const failed: string[] = []
for (const search of [...fresh, ...ENUMERATIONS]) {
  const command = `npm run simulate -- ${search}`
  process.stdout.write(`\n${command}\n`)
  const args = [join(ROOT, "cluster/simulate.ts"), ...search.split(" ")]
  if (spawnSync(process.execPath, args, { stdio: "inherit" }).status !== 0) failed.push(command)
}
const lines = failed.map((command) => `failed: ${command}`)
process.stdout.write(`\n${lines.join("\n") || "no failure of safety or progress"}\n`)
process.exitCode = failed.length === 0 ? 0 : 1
