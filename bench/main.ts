/**
 * `npm run bench`: runs the measurements, of which each has a file in this folder. Prints each
 * result when it is there, and at the end all of them as tables like those in
 * docs/reference/benchmarks.md.
 */

import { availableParallelism, cpus } from "node:os"
import { basename } from "node:path"

import { toolArguments } from "../cluster/tool-arguments.ts"
import packageJson from "../package.json" with { type: "json" }
import { coldRefreshes } from "./cold.ts"
import { shortCommands } from "./command.ts"
import { compareEvents } from "./events/compare.ts"
import { compareFailures } from "./failures/compare.ts"
import { gateways } from "./gateway.ts"
import { idle } from "./idle.ts"
import { kills } from "./killed.ts"
import { leaders } from "./leader.ts"
import { mcp } from "./mcp.ts"
import { refreshesOnce } from "./once.ts"
import { openings } from "./open.ts"
import { unpacked } from "./package.ts"
import { measureRefresh } from "./refresh.ts"
import { report } from "./report.ts"
import { rss } from "./rss.ts"
import { stampedes } from "./stampede.ts"
import { starts } from "./starts.ts"
import { storageWitness } from "./storage.ts"
import { intoManual, type Line, print, tableOf } from "./table.ts"
import { trace } from "./trace.ts"
import { webServers } from "./web-servers.ts"

const USAGE = `usage: npm run bench -- [OPTION]... [ROW]...

Rows:            refresh cold stampede trace killed storage once web start rss gateway
Only if named:   command open leader idle mcp events failures

  --rounds N        how often to measure (default: 100, and fewer for slow rows)
  --warm-ups N      refresh: rounds that aren't counted (default: 10)
  --gap MS          refresh: the pause between rounds (default: 120)
  --minutes N       idle: how long to watch (default: 1)
  --processes N     stampede: measure only 2, 8 or 32 processes
  --beside TARBALL  events, failures, open, start, rss: compare with another packed release
  --write           put the results into the manual; of failures, only a selection`

const { positionals, tokens, values } = toolArguments(USAGE, {
  allowPositionals: true,
  tokens: true,
  options: {
    rounds: { type: "string" },
    "warm-ups": { type: "string", default: "10" },
    gap: { type: "string", default: "120" },
    minutes: { type: "string", default: "1" },
    processes: { type: "string" },
    beside: { type: "string" },
    write: { type: "boolean", default: false },
  },
})
const rounds = Number(values.rounds ?? 100)
const fewer = Number(values.rounds ?? 30)
const beside = values.beside === undefined ? null : unpacked(values.beside)

async function refreshOfThree(): Promise<readonly Line[]> {
  const options = { rounds, warmUps: Number(values["warm-ups"]), gapMs: Number(values.gap) }
  print(
    `A refresh that three processes agree on: ${rounds} times, each member asks in turn, after ${options.warmUps} to warm up`,
  )
  const { rounds: measured, posts, spentTwice } = await measureRefresh(options)
  const lines = report(measured)
  print(`  ${posts} POSTs in all, ${spentTwice} tokens spent twice`)
  if (spentTwice > 0) throw new Error("a token was spent twice")
  return lines
}

/**
 * The measurements by name. Each throws when it finds that quorate did something wrong, however
 * fast that was.
 */
const ROWS: Readonly<Record<string, () => Promise<readonly Line[]> | readonly Line[]>> = {
  refresh: refreshOfThree,
  cold: () => coldRefreshes(fewer),
  stampede: () =>
    stampedes(fewer, values.processes === undefined ? null : Number(values.processes)),
  trace: () => trace(fewer),
  killed: kills,
  storage: () => storageWitness(Number(values.rounds ?? 10)),
  once: () => refreshesOnce(fewer),
  web: () => webServers(100 * rounds),
  command: () => shortCommands(Number(values.rounds ?? 15)),
  open: () => openings(Number(values.rounds ?? 10), beside),
  start: () => starts(fewer, beside),
  rss: () => rss(beside),
  gateway: () => gateways(fewer),
  leader: () => leaders(fewer),
  idle: () => idle(Number(values.minutes)),
  mcp,
  events: () => compareEvents(Number(values.rounds ?? 5), beside),
  failures: () => compareFailures(beside),
}
/** These take minutes or need the npm registry, so they run only when they are named. */
const LONG = ["command", "open", "leader", "idle", "mcp", "events", "failures"]

async function run(): Promise<number> {
  const names =
    positionals.length > 0 ? positionals : Object.keys(ROWS).filter((name) => !LONG.includes(name))
  const unknown = names.find((name) => ROWS[name] === undefined)
  if (unknown !== undefined) {
    process.stderr.write(`no row ${unknown}; there are: ${Object.keys(ROWS).join(", ")}\n`)
    return 2
  }
  const machine = `Node ${process.versions.node} on ${process.platform}, ${availableParallelism()} cores of ${cpus()[0]?.model.trim()}`
  print(machine)
  const flags = tokens.flatMap((one) =>
    one.kind === "option" && one.value !== undefined
      ? [` ${one.rawName} ${basename(one.value)}`]
      : [],
  )
  const parts: string[] = []
  let code = 0
  for (const name of names) {
    try {
      const lines = (await ROWS[name]?.()) ?? []
      const caption = `\`npm run bench -- ${name}${flags.join("")}\` (quorate ${packageJson.version}, ${machine})`
      parts.push(`${caption}\n\n${tableOf(lines)}`)
      if (values.write) intoManual({ name, caption, lines })
    } catch (error) {
      print(`  BROKEN: ${error instanceof Error ? error.message : String(error)}`)
      code = 1
    }
  }
  print(`\n${parts.join("\n\n")}`)
  if (positionals.length === 0) print(`\nNot measured, since they weren't named: ${LONG.join(" ")}`)
  return code
}

// Builds the programs, because after an edit the members would otherwise run from their TypeScript
// sources, which takes twice as long.
await import("../scripts/build.ts")
process.exitCode = await run()
