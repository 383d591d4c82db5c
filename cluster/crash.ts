/**
 * `npm run crash`: runs a real refresh at a strict server many times, and kills it at each of its
 * changes to the disk.
 */

import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseArgs } from "node:util"

import { seededRandom } from "../src/core/base/random.ts"
import { Lab } from "./crash/lab.ts"
import { pointsOf, runSeries, SERIES, type Tally } from "./crash/points.ts"
import { losePower, recordRefresh } from "./crash/power.ts"

const USAGE = `usage: npm run crash -- [--sample N] [--seed S]

A refresh is killed, its worker with it, its disk fails or is full, at every write, sync, rename and unlink in turn; and the power
fails after each, with any part of what was not synced lost. Needs strace. Exits 1 when something was lost.

  --sample N   so many points of each kind, by chance, instead of all
  --seed S     draws them, a positive integer (by chance; printed)`

const PROGRESS_MS = 5_000
const SEEDS = 1_000_000_000

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

function lineOf(name: string, { doubts, hit, points, violations }: Tally): string {
  const doubt = doubts === 0 ? "" : `, ${doubts} in doubt, as they must be`
  return `  ${name}: ${points} points, ${hit} hit, ${violations.length} violations${doubt}`
}

async function run(sample: number | null, seed: number): Promise<number> {
  print(`seed ${seed}`)
  const random = seededRandom(seed)
  const lab = await Lab.make()
  const violations: string[] = []
  try {
    const points = await pointsOf(lab)
    print(`a refresh changes the disk ${points.length} times`)
    for (const series of SERIES) {
      let toldAt = performance.now()
      const tally = await runSeries(lab, series, points, random, sample, (so) => {
        if (performance.now() - toldAt < PROGRESS_MS) return
        toldAt = performance.now()
        print(`  ... ${lineOf(series.name, so).trim()}`)
      })
      print(lineOf(series.name, tally))
      violations.push(...tally.violations)
    }
    const root = mkdtempSync(join(tmpdir(), "quorate-power-"))
    try {
      const lost = losePower(await recordRefresh(lab, root), random, sample ?? undefined)
      print(`  the power fails: ${lost.disks} disks, ${lost.violations.length} violations`)
      violations.push(...lost.violations)
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  } finally {
    await lab.close()
  }
  for (const violation of violations) print(`VIOLATION ${violation}`)
  print(violations.length === 0 ? "nothing was lost" : "something was lost")
  return violations.length === 0 ? 0 : 1
}

function misused(problem: string): number {
  process.stderr.write(`crash: ${problem}\n${USAGE}\n`)
  return 2
}

async function main(): Promise<number> {
  const text = { type: "string" } as const
  const options = { sample: text, seed: text, help: { type: "boolean" } } as const
  const { help, sample, seed } = parseArgs({ options }).values
  if (help === true) {
    print(USAGE)
    return 0
  }
  for (const [name, value] of Object.entries({ sample, seed })) {
    if (value !== undefined && !(Number.isSafeInteger(Number(value)) && Number(value) > 0)) {
      return misused(`--${name} must be a positive integer, not ${JSON.stringify(value)}`)
    }
  }
  return run(
    sample === undefined ? null : Number(sample),
    seed === undefined ? 1 + Math.floor(Math.random() * SEEDS) : Number(seed),
  )
}

try {
  process.exitCode = await main()
} catch (error) {
  process.stderr.write(`broken off: ${error instanceof Error ? error.message : String(error)}\n`)
  process.exitCode = 1
}
