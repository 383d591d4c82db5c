/**
 * A separate server for a test. It can be killed, and started again with the same port and
 * directory. It is only ended by its process ID.
 */

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { setTimeout as pause } from "node:timers/promises"

const PATIENCE_MS = 90_000

export interface Daemon {
  /** Resolves when the server answers. */
  start(): Promise<void>
  /** Resolves when the server has ended. */
  stop(signal?: NodeJS.Signals): Promise<void>
  /** A stopped server accepts connections but doesn't answer. */
  signal(signal: "SIGSTOP" | "SIGCONT"): void
}

export interface DaemonOptions {
  readonly command: string
  readonly args: readonly string[]
  readonly cwd: string
  /** Rejects until the server answers. */
  readonly ready: () => Promise<unknown>
  /** The user to run the server as, if the current user may not run it. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined
}

export function daemon({ args, command, cwd, ready, user }: DaemonOptions): Daemon {
  let child: ChildProcess | null = null
  const stop = async (signal: NodeJS.Signals = "SIGKILL"): Promise<void> => {
    const own = child
    child = null
    if (own === null || own.exitCode !== null || own.signalCode !== null) return
    const ended = once(own, "exit")
    own.kill(signal)
    own.kill("SIGCONT")
    await ended
  }
  return {
    stop,
    async start() {
      const own = spawn(command, args, { cwd, stdio: ["ignore", "pipe", "pipe"], ...user })
      child = own
      let said = ""
      for (const stream of [own.stdout, own.stderr]) {
        stream
          ?.setEncoding("utf8")
          .on("data", (more: string) => (said = (said + more).slice(-2_000)))
      }
      own.on("error", (error) => (said += error.message))
      const endMs = performance.now() + PATIENCE_MS
      for (;;) {
        if (own.exitCode !== null) throw new Error(said)
        try {
          await ready()
          return
        } catch (error) {
          if (performance.now() > endMs) {
            await stop()
            throw error
          }
        }
        await pause(20)
      }
    },
    signal: (signal) => void child?.kill(signal),
  }
}
