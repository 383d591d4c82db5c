/**
 * Measures the processor time of short commands and of a program that imports the library, next to
 * a Node that does nothing. Processor time is measured because other work on the machine changes it
 * least. The programs take turns all the same.
 */

import { spawnSync } from "node:child_process"
import { join } from "node:path"

import { withCrowd } from "./crowd.ts"
import { buildPackage, PACKAGE } from "./package.ts"
import { head, type Line, medianOf, print, row, short } from "./table.ts"

const ROOT = join(import.meta.dirname, "..")

export async function starts(rounds: number): Promise<readonly Line[]> {
  print(`Starting: ${rounds} times each, in turn`)
  buildPackage()
  const times = await withCrowd(1, 0, async ({ processes: [primary], options }) => {
    const token = ["token", "--profile", options.profile]
    const node = (...args: readonly string[]): readonly string[] => [process.execPath, ...args]
    const refresh = node(PACKAGE.command, ...token, "--force")
    const ipcClient = alternating(rounds, { nothing: node("-e", "0"), refreshed: refresh })
    // The primary process stores its token when it closes. The commands read it from there.
    await primary?.ask({ type: "close" })
    const alone = alternating(rounds, {
      nothing: node("-e", "0"),
      bare: node("-e", BARE, join(options.profile, "state.db")),
      valid: node(PACKAGE.command, ...token),
      refreshed: refresh,
      status: node(PACKAGE.command, "status", "--profile", options.profile),
      checkout: [join(ROOT, "node_modules/.bin/quorate"), ...token],
      imported: node("--input-type=module", "-e", `import ${JSON.stringify(PACKAGE.library)}`),
    })
    return { ...alone, guest: ipcClient }
  })
  const { guest: ipcClient } = times
  head("ms of processor time")
  row("node -e 0", times.nothing)
  row("ten lines that do the least it takes", times.bare)
  row("quorate token, as published", times.valid)
  row("the same, when it refreshes the token", times.refreshed)
  row("the same, when another process hosts the login", ipcClient.refreshed)
  row("quorate status", times.status)
  row("quorate token, of this checkout", times.checkout)
  row('import "quorate", the whole process', times.imported)
  return [
    lineOf("`quorate token` with a valid token", times.valid, times.nothing),
    lineOf("`quorate token` when it refreshes", times.refreshed, times.nothing),
    lineOf(
      "`quorate token` when a running member refreshes",
      ipcClient.refreshed,
      ipcClient.nothing,
    ),
    lineOf("`quorate status`", times.status, times.nothing),
    lineOf("`quorate token` in a checkout, with a valid token", times.checkout, times.nothing),
    lineOf('`import "quorate"`', times.imported, times.nothing),
  ]
}

function lineOf(measured: string, times: readonly number[], nothing: readonly number[]): Line {
  const ratio = (medianOf(times) / medianOf(nothing)).toFixed(2)
  return {
    measured,
    result: `${short(medianOf(times))} ms (${ratio}×)`,
    beside: { "`node -e 0`": `${short(medianOf(nothing))} ms` },
  }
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

/**
 * Runs the commands `rounds` times, one after the other.
 *
 * @returns the processor time of each, in ms. The first two rounds aren't counted: the first one
 *   stores V8's compiled code.
 */
function alternating<K extends string>(
  rounds: number,
  commands: Readonly<Record<K, readonly string[]>>,
): Record<K, number[]> {
  const names = Object.keys(commands) as K[]
  const times = Object.fromEntries(names.map((name) => [name, []])) as unknown as Record<
    K,
    number[]
  >
  for (let round = -1; round <= rounds; round += 1) {
    for (const name of names) {
      const took = cpuMs(commands[name])
      if (round > 0) times[name].push(took)
    }
  }
  return times
}

/** Doesn't count processes that the command leaves running, such as the refresh worker. */
function cpuMs([command = "", ...args]: readonly string[]): number {
  // In its second line, `times` prints the time of the processes that the shell has waited for.
  const measured = ["-c", '"$@" >/dev/null && times', "bash", command, ...args]
  const { status, stdout } = spawnSync("bash", measured, {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
  })
  if (status !== 0) throw new Error(`${command} ${args[0] ?? ""} ended with ${status}`)
  const [, children = ""] = stdout.split("\n")
  const seconds = [...children.matchAll(/(\d+)m([\d.]+)s/g)].map(
    ([, minutes, rest]) => Number(minutes) * 60 + Number(rest),
  )
  return seconds.reduce((sum, one) => sum + one, 0) * 1_000
}
