/**
 * Measures the processor time of short commands and of a program that imports the library, next to
 * a Node that does nothing. Processor time is measured because other work on the machine changes it
 * least. The programs take turns all the same.
 */

import { spawnSync } from "node:child_process"
import { join } from "node:path"

import { withCrowd } from "./crowd.ts"
import { buildPackage, type Package, PACKAGE, quorate, secondDevice } from "./package.ts"
import { head, type Line, medianOf, print, row, short } from "./table.ts"

const ROOT = join(import.meta.dirname, "..")

/** A row of the table. */
interface Command {
  readonly measured: string
  /** The command line for a package. Null if the row doesn't apply to that package. */
  readonly line: (one: Package) => readonly string[] | null
}

const node = (...args: readonly string[]): readonly string[] => [process.execPath, ...args]

export async function starts(rounds: number, other: Package | null): Promise<readonly Line[]> {
  print(`Starting: ${rounds} times each, in turn`)
  buildPackage()
  head("ms of processor time")
  return withCrowd(1, 0, async ({ processes: [primary], options: { profile } }) => {
    const token = ["token", "--profile", profile]
    const refresh: Command["line"] = ({ command }) => node(command, ...token, "--force")
    const asIpcClient = inTurn(rounds, other, [
      { measured: "`quorate token` when a running member refreshes", line: refresh },
    ])
    // The primary process stores its token when it closes. The commands read it from there.
    await primary?.ask({ type: "close" })
    const alone = inTurn(rounds, other, [
      {
        measured: "`quorate token` with a valid token",
        line: ({ command }) => node(command, ...token),
      },
      { measured: "`quorate token` when it refreshes", line: refresh },
      {
        measured: "`quorate status`",
        line: ({ command }) => node(command, "status", "--profile", profile),
      },
      {
        measured: "`quorate token` in a checkout, with a valid token",
        line: (one) =>
          one === PACKAGE ? [join(ROOT, "node_modules/.bin/quorate"), ...token] : null,
      },
      {
        measured: "The least that reads an encrypted token from SQLite",
        line: (one) => (one === PACKAGE ? node("-e", BARE, join(profile, "state.db")) : null),
      },
      {
        measured: '`import "quorate"`',
        line: ({ library }) =>
          node("--input-type=module", "-e", `import ${JSON.stringify(library)}`),
      },
    ])
    const paired = await pairedRefresh(rounds, other)
    return [...alone.slice(0, 2), ...paired, ...asIpcClient, ...alone.slice(2)]
  })
}

/** The cluster is hardened, and the other device is off. */
function pairedRefresh(rounds: number, other: Package | null): Promise<readonly Line[]> {
  return withCrowd(1, 0, async ({ processes: [primary], options: { profile } }) => {
    quorate("token", "--force", "--profile", secondDevice(profile))
    await primary?.ask({ type: "close" })
    const line: Command["line"] = ({ command }) =>
      node(command, "token", "--force", "--profile", profile)
    return inTurn(rounds, other, [{ measured: "The same on a paired device", line }])
  })
}

/**
 * Runs the commands and an empty Node `rounds` times, one after the other. Two more rounds before
 * those aren't counted: the first one stores V8's compiled code.
 */
function inTurn(
  rounds: number,
  other: Package | null,
  commands: readonly Command[],
): readonly Line[] {
  const timed = (line: readonly string[] | null, { caches } = PACKAGE) => ({
    caches,
    line,
    times: [] as number[],
  })
  const nothing = timed(node("-e", "0"))
  const rows = commands.map(({ line, measured }) => ({
    measured,
    own: timed(line(PACKAGE)),
    others: other === null ? timed(null) : timed(line(other), other),
  }))
  for (let round = -1; round <= rounds; round += 1) {
    for (const { caches, line, times } of [
      nothing,
      ...rows.flatMap(({ others, own }) => [own, others]),
    ]) {
      const took = line && cpuMs(line, { ...process.env, XDG_CACHE_HOME: caches })
      if (took !== null && round > 0) times.push(took)
    }
  }
  const nothingMs = medianOf(nothing.times)
  const cell = (times: readonly number[]): string =>
    times.length === 0
      ? ""
      : `${short(medianOf(times))} ms (${(medianOf(times) / nothingMs).toFixed(2)}×)`
  return rows.map(({ measured, others, own }) => {
    row(measured, own.times)
    const release = other && { [other.name]: cell(others.times) }
    return {
      measured,
      result: cell(own.times),
      beside: { ...release, "`node -e 0`": `${short(nothingMs)} ms` },
    }
  })
}

/** The least that a program can do which reads an encrypted token from a SQLite file. */
const BARE = `
  const { createDecipheriv } = require("node:crypto")
  const { writeSync } = require("node:fs")
  const { DatabaseSync } = require("node:sqlite")
  const database = new DatabaseSync(process.argv[1], { readOnly: true })
  const { tables } = database.prepare("SELECT count(*) AS tables FROM sqlite_schema").get()
  const cipher = createDecipheriv("aes-256-gcm", Buffer.alloc(32), Buffer.alloc(12))
  writeSync(1, cipher.update(String(tables)))
`

/** Doesn't count processes that the command leaves running, such as the refresh worker. */
function cpuMs([command = "", ...args]: readonly string[], env: NodeJS.ProcessEnv): number {
  // In its second line, `times` prints the time of the processes that the shell has waited for.
  const measured = ["-c", '"$@" >/dev/null && times', "bash", command, ...args]
  const { status, stdout } = spawnSync("bash", measured, {
    encoding: "utf8",
    env,
    stdio: ["ignore", "pipe", "inherit"],
  })
  if (status !== 0) throw new Error(`${command} ${args[0] ?? ""} ended with ${status}`)
  const [, children = ""] = stdout.split("\n")
  const seconds = [...children.matchAll(/(\d+)m([\d.]+)s/g)].map(
    ([, minutes, rest]) => Number(minutes) * 60 + Number(rest),
  )
  return seconds.reduce((sum, one) => sum + one, 0) * 1_000
}
