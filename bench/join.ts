/**
 * Measures how long a device takes to join a cluster on the same machine: from the start of
 * `quorate join` until the device has the cluster's token. Each new device leaves again.
 */

import { spawnSync } from "node:child_process"
import { join } from "node:path"

import { withCrowd } from "./crowd.ts"
import { head, type Line, medianOf, print, row, short } from "./table.ts"

const COMMAND = join(import.meta.dirname, "../node_modules/.bin/quorate")

export async function joins(rounds: number): Promise<readonly Line[]> {
  print(`A device that joins: ${rounds} times, after one to warm up`)
  const times = await withCrowd(1, 0, async ({ options }) => {
    const taken: { joining: number; nothing: number }[] = []
    for (let round = 0; round <= rounds; round += 1) {
      const own = ["--profile", `${options.profile}-${round}`]
      const ticket = quorate("invite", "--profile", options.profile).said.trim()
      const { ms, said } = quorate("join", ticket, "--key", "file", "--json", ...own)
      if (!said.includes('"generation":1')) throw new Error("it joined without a token")
      quorate("leave", ...own)
      taken.push({ joining: ms, nothing: timed(process.execPath, "-e", "0").ms })
    }
    return taken.slice(1)
  })
  const joining = times.map((one) => one.joining)
  head()
  row("quorate join, until it has the token", joining)
  const nothing = times.map((one) => one.nothing)
  row("node -e 0", nothing)
  return [
    {
      measured: "From `quorate join` until the new member has the token",
      result: `${short(medianOf(joining))} ms`,
      beside: { "`node -e 0`": `${short(medianOf(nothing))} ms` },
    },
  ]
}

const quorate = (...args: readonly string[]): ReturnType<typeof timed> => timed(COMMAND, ...args)

function timed(
  command: string,
  ...args: readonly string[]
): { readonly ms: number; readonly said: string } {
  const startedAt = performance.now()
  const { status, stderr, stdout } = spawnSync(command, args, { encoding: "utf8" })
  if (status !== 0) throw new Error(`${args[0] ?? ""} ended with ${status}: ${stderr}`)
  return { ms: performance.now() - startedAt, said: stdout }
}
