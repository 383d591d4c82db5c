/**
 * Measures the memory of the process that keeps a profile's login. It is started from the published
 * package as `quorate up` does it, and another device is connected to it. Works only on Linux.
 */

import { type ChildProcess, spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { setTimeout as pause } from "node:timers/promises"

import { FOR_WAITING } from "../packages/cli/src/own-process.ts"
import { withCrowd } from "./crowd.ts"
import { memoryMbOf, privateMbOf } from "./meters.ts"
import { buildPackage, PACKAGE } from "./package.ts"
import { type Line, print, short } from "./table.ts"

/** In this time the process has finished its work and is at rest. */
const REST_MS = 5_000
const SERVER =
  'require("node:http").createServer((_, answer) => answer.end()).listen(0, "127.0.0.1", () => console.log())'

export async function rss(): Promise<readonly Line[]> {
  print("Memory of a process that keeps a login")
  buildPackage()
  const server = await memoryOf(["-e", SERVER])
  const keeper = await withCrowd(1, 0, async ({ options }) => {
    const own = ["--profile", `${options.profile}-second`]
    const ticket = quorate("invite", "--profile", options.profile).trim()
    quorate("join", ticket, "--key", "file", ...own)
    return memoryOf(
      [...FOR_WAITING, PACKAGE.command, "run", ...own],
      () => void quorate("token", "--force", ...own),
    )
  })
  const [kept, plain] = [keeper, server].map(textOf)
  print(`  ${kept}; a Node that answers HTTP: ${plain}`)
  return [
    {
      measured: "A connected member, after a refresh",
      result: kept ?? "",
      beside: { "Bare Node server": plain ?? "" },
    },
  ]
}

interface Memory {
  readonly all: number
  /** The part that isn't shared with other processes, as Node's program file is. */
  readonly own: number
}

function textOf({ all, own }: Memory): string {
  return `${short(all)} MB, ${short(own)} of them private`
}

async function memoryOf(args: readonly string[], use = (): void => undefined): Promise<Memory> {
  const child: ChildProcess = spawn(process.execPath, args, {
    stdio: ["ignore", "pipe", "inherit"],
  })
  const exit = once(child, "exit")
  try {
    if (child.stdout !== null) await once(child.stdout, "data")
    use()
    await pause(REST_MS)
    const { pid = null } = child
    return { all: memoryMbOf({ pid }), own: privateMbOf({ pid }) }
  } finally {
    child.kill()
    await exit
  }
}

function quorate(...args: readonly string[]): string {
  const { status, stderr, stdout } = spawnSync(process.execPath, [PACKAGE.command, ...args], {
    encoding: "utf8",
  })
  if (status !== 0) throw new Error(`${args[0] ?? ""} ended with ${status}: ${stderr}`)
  return stdout
}
