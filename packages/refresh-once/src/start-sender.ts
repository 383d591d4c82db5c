/** Starts the separate process that sends a refresh, and gives it its program. */

import { type ChildProcess, spawn } from "node:child_process"
import type { Socket } from "node:net"
import { basename } from "node:path"

import { certificateOptions } from "../../../src/io/machine/program-environment.ts"
import { type Job, type Kept, Sender } from "./sender.ts"
import type { RefreshOnceOptions } from "./types.ts"

/**
 * Starts a process that waits for its program. That takes longer than everything else, so it starts
 * before the request is ready.
 *
 * @param locks the descriptors of the locked files, the record first. The process keeps the locks
 *   until it ends.
 * @returns null if this program can't start one.
 */
export function startSender(
  locks: readonly number[],
  command: RefreshOnceOptions["sender"],
): ChildProcess | null {
  const [program, ...args] = typeof command === "object" ? command : ownCommand()
  if (program === undefined || command === false) return null
  const child = spawn(program, args, {
    // Ctrl-C ends all processes of a terminal's group. This one isn't in it.
    detached: true,
    windowsHide: true,
    cwd: process.platform === "win32" ? undefined : "/",
    env: {
      ...process.env,
      NODE_OPTIONS: certificateOptions(process.env, process.execArgv),
      BUN_BE_BUN: "1",
      ELECTRON_RUN_AS_NODE: "1",
    },
    stdio: ["pipe", "pipe", "ignore", ...locks],
  })
  child.on("error", () => {})
  child.stdin?.on("error", () => {})
  child.stdout?.resume()
  return child.pid === undefined ? null : child
}

/**
 * The command that runs a JavaScript program from standard input. Empty if this executable was
 * packed together with Node: started again, it would open a second window. Bun's executables can
 * run any program if `BUN_BE_BUN` is set.
 */
function ownCommand(): readonly string[] {
  const { execPath, versions } = process
  // Electron ignores the last two arguments when it runs as Node. If a fuse prevents that, they
  // keep it from opening a second window.
  if (versions["electron"] !== undefined)
    return [execPath, "-", "--type=relauncher", "--no-sandbox"]
  const isNode = /^node(?:js)?[\d.-]*(?:\.exe)?$/i.test(basename(execPath)) && !("pkg" in process)
  return isNode || versions["bun"] !== undefined ? [execPath, "-"] : []
}

/**
 * Gives the process its program. Resolves when the process has ended, with all that it has started.
 *
 * @param signal aborted when no caller waits for the result any more. Then this program may end.
 */
export function runJob(
  child: ChildProcess,
  job: Job,
  kept: Kept | undefined,
  signal: AbortSignal,
): Promise<void> {
  // Some compilers add calls of `__name`, which only they define.
  const program = `const __name = (one) => one
for (const signal of ["SIGINT", "SIGHUP", "SIGQUIT", "SIGPIPE", "SIGTERM"]) process.on(signal, () => {})
new (${String(Sender)})(require)
  .refresh(3, ${JSON.stringify(job)}, undefined, ${String(kept)})
  .finally(() => process.exit())`
  const leave = (): void => {
    child.unref()
    ;(child.stdout as Socket | null)?.unref()
  }
  return new Promise((resolve) => {
    if (signal.aborted) leave()
    signal.addEventListener("abort", leave, { once: true })
    child.once("close", () => {
      signal.removeEventListener("abort", leave)
      resolve()
    })
    child.stdin?.end(program)
  })
}
