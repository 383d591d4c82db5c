/**
 * Loads the large parts of the package in steps. Node compiles and evaluates a module with all its
 * imports without returning to the event loop, which would freeze an application's window. So
 * callers first load what a part depends on, and the event loop runs in between.
 */

import { awaitLazyImport } from "../../../core/base/late.ts"

/** Resolves after the event loop has run all of its phases once. */
export async function yieldToEventLoop(): Promise<void> {
  // Not the global function, which an application's tests may have replaced with a fake timer.
  const { setImmediate } = process.getBuiltinModule("node:timers/promises")
  // The first call may only reach the end of the current iteration.
  await setImmediate()
  await setImmediate()
}

/**
 * @param load calls `import()`.
 * @throws QuorateError `RESTART_NEEDED`.
 */
export async function loadStep<T>(
  load: () => Promise<T>,
  pause: () => Promise<void> = yieldToEventLoop,
): Promise<T> {
  await pause()
  return awaitLazyImport(load())
}
