/**
 * Measures the memory of a member that another device is connected to: `quorate run` as typed by
 * hand, and a member inside an application. Both use the published package. Works only on Linux.
 */

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { setTimeout as pause } from "node:timers/promises"

import { withCrowd } from "./crowd.ts"
import { memoryMbOf, privateMbOf } from "./meters.ts"
import { buildPackage, type Package, PACKAGE, quorate, secondDevice } from "./package.ts"
import { type Line, print, short } from "./table.ts"

/** In this time the process has finished its work and is at rest. */
const REST_MS = 5_000
const SERVER =
  'require("node:http").createServer((_, answer) => answer.end()).listen(0, "127.0.0.1", () => console.log())'
const APPLICATION = `
  const { openSession } = await import(process.argv[1])
  await openSession({ profile: process.argv[2] })
  setInterval(() => {}, 2 ** 30)
  console.log()`

export async function rss(other: Package | null): Promise<readonly Line[]> {
  print("Memory of a connected member, after a refresh")
  buildPackage()
  const server = textOf(await memoryOf(["-e", SERVER]))
  return withCrowd(1, 0, async ({ options }) => {
    const profile = secondDevice(options.profile)
    const refresh = (): void => void quorate("token", "--force", "--profile", profile)
    const lineOf = async (
      measured: string,
      argsOf: (one: Package) => readonly string[],
    ): Promise<Line> => {
      const result = textOf(await memoryOf(argsOf(PACKAGE), refresh))
      print(`  ${measured}: ${result}`)
      const release = other && { [other.name]: textOf(await memoryOf(argsOf(other), refresh)) }
      return { measured, result, beside: { ...release, "Bare Node server": server } }
    }
    const application = ["--input-type=module", "-e", APPLICATION]
    return [
      await lineOf("`quorate run`", ({ command }) => [command, "run", "--profile", profile]),
      await lineOf("A Node application that is a member", ({ library }) => [
        ...application,
        library,
        profile,
      ]),
    ]
  })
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
