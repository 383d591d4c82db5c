/**
 * Loads a part of the package when it is needed. If that fails because the package on the disk was
 * replaced since the program started, tells the user to restart the program.
 *
 * Such parts have fixed file names in the package. So if the package is updated while a program
 * runs, that program loads the parts of the new release. That is why a new release can add
 * parameters and results to a part, but can't change or remove any. If a part must change in
 * another way, its file gets a new name, and an older program asks for a restart.
 */

import { errorCodeOrNull, QuorateError } from "./errors.ts"

/**
 * @param part the promise of an `import()`.
 * @throws QuorateError `RESTART_NEEDED` (retryable).
 */
export async function awaitLazyImport<T>(part: Promise<T>): Promise<T> {
  try {
    return await part
  } catch (error) {
    throw restartNeeded(error) ?? error
  }
}

/** The error to report for a failed `import()`. Null if a restart wouldn't help. */
export function restartNeeded(error: unknown): QuorateError | null {
  if (!(error instanceof Error)) return null
  // A replaced package lacks only some parts. If a whole package is missing ("Cannot find
  // package"), it was never installed.
  const isGone =
    errorCodeOrNull(error) === "ERR_MODULE_NOT_FOUND" &&
    error.message.startsWith("Cannot find module")
  const isOther =
    error instanceof SyntaxError && error.message.includes("does not provide an export")
  if (!isGone && !isOther) return null
  const message = "quorate was updated while this program was running: restart this program"
  return new QuorateError("RESTART_NEEDED", "retryable", message, { cause: error })
}
