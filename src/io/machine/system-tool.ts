/**
 * Runs programs of the system. Some answer a question, and others report events as long as this
 * process lives. None of them keeps this process alive.
 */

import { execFileSync, spawn } from "node:child_process"
import { createInterface } from "node:readline"

import { logDiscarded, tryOrLog } from "./log.ts"

const TOOL_MS = 5_000

/** Runs a program and returns its output. Throws if the program fails. */
export function runTool(program: string, args: readonly string[]): string {
  return execFileSync(program, args, {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "ignore"],
    timeout: TOOL_MS,
    windowsHide: true,
  })
}

export interface Listener {
  end(): void
}

export interface ListenerOptions {
  /** The program's variables in addition to `PATH`. */
  readonly env?: Readonly<Record<string, string>>
  readonly heard: (line: string) => void
  /** Called when the program has ended, or could not be started. */
  readonly ended?: () => void
}

/** Added to `PATH`, because an ordinary user's `PATH` may lack these folders. */
const SYSTEM_PATH = "/usr/sbin:/sbin"

/**
 * Returns a script for `sh` that runs `command` until this process ends. The script notices the end
 * because its input closes then, even if this process was killed.
 *
 * A shell's background job ignores Ctrl-C and Ctrl-\, so the shell has to survive them, or nothing
 * would end the job. A job that has only just been forked still has the shell's handler for
 * SIGTERM, which discards that signal, so it gets SIGKILL.
 */
export function scriptUntilParentExits(command: string): string {
  return `trap '' INT QUIT
trap 'kill -s KILL $!' TERM HUP
${command} &
exec >&-
read -r _
kill -s KILL $!
wait`
}

export function spawnLineListener(
  program: string,
  args: readonly string[],
  { env = {}, heard, ended = () => {} }: ListenerOptions,
): Listener {
  const PATH = `${process.env["PATH"] ?? ""}:${SYSTEM_PATH}`
  // `spawn` throws if a sandbox forbids it, or if memory is short. Callers run in timers.
  const child = tryOrLog("cannot start a system tool", () =>
    spawn(program, args, { cwd: "/", env: { PATH, ...env }, stdio: ["pipe", "pipe", "ignore"] }),
  )
  if (child === null) {
    queueMicrotask(ended)
    return { end: () => {} }
  }
  // The event is "error" if the program cannot be started, and "close" otherwise.
  child.on("error", ended).on("error", (error) => logDiscarded("cannot start a system tool", error))
  child.unref()
  const listener = { end: () => void child.stdin?.end() }
  // If this process has run out of file descriptors, the streams are missing, although the types
  // don't say so.
  if ((child.stdout as unknown) === undefined) return listener
  for (const stream of [child.stdin, child.stdout]) {
    // These streams are sockets, although the types don't say so. Neither of them may keep this
    // process alive.
    if ("unref" in stream && typeof stream.unref === "function") stream.unref()
    stream.on("error", () => {})
  }
  createInterface({ input: child.stdout }).on("line", heard)
  // A shell that outlived its job could later kill another process with the same id.
  child.stdout.on("close", listener.end).on("close", ended)
  return listener
}
