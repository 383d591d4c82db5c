/**
 * Runs one command and prints how it ended. Decides what signals do, and keeps the process alive
 * until the command is done.
 */

import { closeSync, openSync } from "node:fs"

import { tryOrNull } from "#base/errors"
import { restartNeeded } from "#base/late"
import { followProxyVariables } from "#http/proxy"
import { ENDING_SIGNALS, type EndingSignal, exitCodeOf, Interrupted } from "./exit.ts"
import { asTooManyFilesError } from "./failure.ts"
import { Output } from "./terminal/output.ts"

/**
 * @param isJson - whether the command ends with a JSON object, on failure too.
 * @returns the exit code. Never throws.
 */
export async function runCommand(
  isJson: boolean,
  command: (output: Output, signal: AbortSignal) => Promise<void>,
): Promise<number> {
  const output = new Output(isJson)
  followProxyVariables()
  const controller = new AbortController()
  const { signal } = controller
  // The first signal asks the command to finish. The second one ends the process at once.
  const end = (name: EndingSignal): void => {
    // Other files, such as the gateway's certificate, are looked at whenever they are needed.
    if (name === "SIGHUP" && isService)
      return void import("#http/authorities").then((file) => file.readAuthorities())
    const reason = new Interrupted(name)
    if (signal.aborted) process.exit(exitCodeOf(reason))
    controller.abort(reason)
  }
  for (const name of ENDING_SIGNALS) process.on(name, end)
  // The library's timers don't keep a process alive, but a command that waits for one has to go on.
  const alive = setInterval(() => {}, 2 ** 30)
  try {
    await command(output, signal)
    // `run` and `status --watch` return normally when a signal ends them.
    if (signal.aborted) return exitCodeOf(signal.reason)
    return (await output.flushed()) ? 0 : 1
  } catch (error) {
    // An interrupted command may end with any error. The signal is the reason.
    const reported: unknown = signal.aborted
      ? signal.reason
      : (restartNeeded(error) ?? asTooManyFilesError(error) ?? error)
    output.fail(reported)
    return exitCodeOf(reported)
  } finally {
    output.explainHiddenUrl()
    clearInterval(alive)
    for (const name of ENDING_SIGNALS) process.off(name, end)
  }
}

let isService = false

/**
 * Called by commands that run until they are stopped. Without a terminal, SIGHUP can't mean that
 * the terminal was closed. It asks a service to read its files again.
 */
export function reloadAtHangup(): void {
  const hasTerminal = tryOrNull(() => closeSync(openSync("/dev/tty", "r"))) !== null
  isService = !hasTerminal && process.platform !== "win32"
}
