/**
 * The exit codes of commands. Scripts rely on them, so they never change; `quorate help all` lists
 * them.
 */

import { type ErrorKind, isQuorateError } from "#base/errors"

/**
 * The signals after which a command finishes properly. SIGHUP means that the terminal was closed;
 * Windows then ends the process within seconds. SIGBREAK is Ctrl-Break on Windows.
 */
export const ENDING_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGBREAK"] as const
export type EndingSignal = (typeof ENDING_SIGNALS)[number]

/** The label of each launch agent on macOS begins with this. */
export const LAUNCH_AGENT_PREFIX = "dev.quorate."

/** Thrown by a command that was ended by a signal. */
export class Interrupted extends Error {
  override readonly name: string = "Interrupted"
  readonly signal: EndingSignal

  constructor(signal: EndingSignal) {
    // The user who pressed Ctrl-C knows why.
    super(signal === "SIGINT" ? "stopped" : `interrupted by ${signal}`)
    this.signal = signal
  }
}

const CODE_OF_KIND: Readonly<Record<ErrorKind, number>> = {
  internal: 1,
  usage: 2,
  login: 3,
  retryable: 4,
  store: 5,
  refused: 6,
}

/** The kind of the error that another `quorate` process has ended with. */
export function kindOfExitCode(code: number | null): ErrorKind {
  const kinds = Object.keys(CODE_OF_KIND) as readonly ErrorKind[]
  // Any other code means that the process was interrupted.
  return kinds.find((kind) => CODE_OF_KIND[kind] === code) ?? "retryable"
}

/** 128 plus the signal's number, as shells report it. */
const CODE_OF_SIGNAL: Readonly<Record<EndingSignal, number>> = {
  SIGINT: 130,
  SIGTERM: 143,
  SIGHUP: 129,
  SIGBREAK: 149,
}

/**
 * Errors that would only happen again after a restart, so the service isn't restarted after them.
 * The systemd unit lists their exit codes for that.
 */
const ERRORS_AFTER_RESTART: ReadonlySet<ErrorKind> = new Set(["usage", "login"])

export function failsAgainAfterRestart(error: unknown): boolean {
  return isQuorateError(error) && ERRORS_AFTER_RESTART.has(error.kind)
}

/** The exit code of a process that failed with `error`. */
export function exitCodeOf(error: unknown): number {
  if (error instanceof Interrupted) return CODE_OF_SIGNAL[error.signal]
  if (!isQuorateError(error)) return CODE_OF_KIND.internal
  // launchd restarts every program that doesn't end with 0. It gives an agent its label in this
  // variable.
  const isAgent = process.env["XPC_SERVICE_NAME"]?.startsWith(LAUNCH_AGENT_PREFIX) === true
  return isAgent && failsAgainAfterRestart(error) ? 0 : CODE_OF_KIND[error.kind]
}
