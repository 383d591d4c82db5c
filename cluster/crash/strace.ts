/**
 * Runs a command under `strace` (Debian's package), and returns the calls with which it writes.
 * With a fault, one of them fails, or the command is killed after it. Follows the command's main
 * thread, where SQLite works. With `all` it also follows the refresh workers.
 */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"

/** The calls that change a disk, or send data to another process. */
const CHANGING = "openat,pwrite64,write,writev,fsync,fdatasync,ftruncate,rename,unlink"

/** One system call that succeeded. */
export interface Call {
  readonly name: string
  /** The file that the call was about, or what else its descriptor refers to. */
  readonly path: string
  /** The new path, for a rename. */
  readonly to: string | null
  readonly bytes: Buffer
  /** Where the bytes were written, or how long the file became. Null for other calls. */
  readonly at: number | null
  /** True for an `openat` that may create the file or empty it. */
  readonly creates: boolean
}

/**
 * A fault at the nth call of a kind. `signal=KILL` comes after the call, and `error=EIO` replaces
 * it.
 */
export interface Fault {
  readonly call: string
  readonly nth: number
  readonly what: "signal=KILL" | "error=EIO" | "error=ENOSPC"
}

export interface ProgramResult {
  /** Null if a signal ended the program. */
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
  /** In the order in which they returned. */
  readonly calls: readonly Call[]
  /** The file whose call failed. Null if no call on an open file did. */
  readonly struck: string | null
}

export interface TraceOptions {
  readonly all?: boolean
  readonly fault?: Fault | null
  /** @defaultValue the environment of this process */
  readonly env?: NodeJS.ProcessEnv | undefined
  /** What the program reads from its stdin. */
  readonly input?: string
}

/** Runs a Node program until it ends. */
export async function runTraced(
  program: readonly string[],
  { all = false, env, fault = null, input = "" }: TraceOptions,
): Promise<ProgramResult> {
  const directory = mkdtempSync(join(tmpdir(), "quorate-trace-"))
  const how = fault === null ? [] : ["-e", `inject=${fault.call}:${fault.what}:when=${fault.nth}`]
  const follow = all ? ["-ff"] : []
  const format = ["-ttt", "-T", "-y", "-xx", "-s", "1048576", "-o", join(directory, "log")]
  const args = [...follow, ...format, "-e", `trace=${CHANGING}`, ...how, process.execPath]
  try {
    const child = spawn("strace", [...args, ...program], { env })
    // A killed program doesn't read its input.
    child.stdin.on("error", () => {}).end(input)
    const said = Promise.all([text(child.stdout), text(child.stderr)])
    const [code] = (await once(child, "close")) as [number | null]
    const [stdout, stderr] = await said
    const logs = readdirSync(directory).map((name) => readFileSync(join(directory, name), "latin1"))
    return { code, stdout, stderr, calls: callsOf(logs), struck: struckIn(logs) }
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

function struckIn(logs: readonly string[]): string | null {
  const line = logs.flatMap((log) => log.split("\n")).find((one) => one.includes("(INJECTED)"))
  const path = /^\S+ \w+\(\d+<([^>]*)>/.exec(line ?? "")?.[1]
  return path === undefined ? null : bytesOf(path).toString()
}

const LINE = /^(\d+\.\d+) (\w+)\((.*)\) += \d+(?:<([^>]*)>)? <(\d+\.\d+)>$/

function callsOf(logs: readonly string[]): readonly Call[] {
  const timed = logs
    .flatMap((log) => log.split("\n"))
    .flatMap((line) => {
      const [, began, name = "", args = "", opened, took] = LINE.exec(line) ?? []
      if (began === undefined) return []
      return [{ ended: Number(began) + Number(took), call: callOf(name, args, opened ?? "") }]
    })
  return timed.toSorted((a, b) => a.ended - b.ended).map(({ call }) => call)
}

function callOf(name: string, args: string, opened: string): Call {
  const strings = [...args.matchAll(/"((?:\\x[0-9a-f]{2})*)"/g)].map(([, hex = ""]) => bytesOf(hex))
  const numbers = args.split(", ").map(Number)
  const descriptorPath = bytesOf(/^\d+<([^>]*)>/.exec(args)?.[1] ?? "").toString()
  const isNamed = name === "rename" || name === "unlink"
  return {
    name,
    path: isNamed
      ? String(strings[0])
      : name === "openat"
        ? bytesOf(opened).toString()
        : descriptorPath,
    to: name === "rename" ? String(strings[1]) : null,
    bytes: isNamed ? Buffer.alloc(0) : (strings[0] ?? Buffer.alloc(0)),
    at: name === "pwrite64" || name === "ftruncate" ? (numbers.at(-1) ?? null) : null,
    creates: name === "openat" && /O_CREAT|O_TRUNC/.test(args),
  }
}

function bytesOf(escaped: string): Buffer {
  return Buffer.from(escaped.replaceAll("\\x", ""), "hex")
}
