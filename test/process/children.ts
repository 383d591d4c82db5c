/**
 * Starts child processes with this Node for tests that kill or stop them. The tests read their
 * output line by line, and they are killed after the test.
 */

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { createInterface } from "node:readline"

import { onTestFinished } from "vitest"

/** A running child. */
export interface Child {
  readonly process: ChildProcess
  /** The next line of its stdout, or null when the child has ended. */
  line(): Promise<string | null>
  /** All lines from here until the child ends. */
  rest(): Promise<readonly string[]>
  /** Sends SIGKILL and waits until the child has ended. */
  kill(): Promise<void>
}

/** Runs TypeScript source as a module. @param limit an option of `ulimit`, such as `-n 100`. */
export function child(source: string, limit?: string): Child {
  const run = [process.execPath, "--input-type=module-typescript", "--eval", source]
  const [command = "", ...args] =
    limit === undefined ? run : ["/bin/sh", "-c", `ulimit ${limit}; exec "$@"`, "sh", ...run]
  const started = spawn(command, args, { stdio: ["ignore", "pipe", "inherit"] })
  const exit = once(started, "exit")
  const lines = createInterface({ input: started.stdout })[Symbol.asyncIterator]()
  const line = async (): Promise<string | null> => {
    const next = await lines.next()
    return next.done === true ? null : next.value
  }
  const kill = async (): Promise<void> => {
    started.kill("SIGKILL")
    await exit
  }
  onTestFinished(kill)
  return {
    process: started,
    line,
    rest: async () => {
      const rest: string[] = []
      for (let next = await line(); next !== null; next = await line()) rest.push(next)
      return rest
    },
    kill,
  }
}

/**
 * The URL of a source file, to import it in {@link child}: `moduleUrl("src/io/machine/lock.ts")`.
 */
export function moduleUrl(path: string): string {
  return JSON.stringify(new URL(`../../${path}`, import.meta.url).href)
}
