/**
 * Handles the terminal's stop signal (SIGTSTP, Ctrl-Z). The process first releases the locks that
 * others wait for, and then stops as usual. A process that is stopped in another way keeps its
 * locks.
 */

import { setTimeout as pause } from "node:timers/promises"

export interface StopWatcher {
  /** Called when the process is about to stop. The process waits for it. */
  readonly stop: () => Promise<void>
  /** Called when the process continues. */
  readonly resume: () => void
}

/**
 * If the application handles the signal itself, the process counts as running again after this time
 * (ms). Its handler may or may not stop the process, and no event says when the process continues.
 */
const OWN_HANDLER_MS = 1_000

const watchers = new Set<StopWatcher>()
let isStopping = false

/**
 * Calls `watcher` once, at the next stop signal. The process stops when all watchers have finished.
 *
 * @returns a function that ends the watch.
 */
export function watchStopSignal(watcher: StopWatcher): () => void {
  // Windows has no such signal. Worker threads don't receive it, so there this does nothing.
  if (process.platform === "win32") return () => {}
  // All watchers share one listener, because Node warns if there are more than ten.
  if (watchers.size === 0) process.on("SIGTSTP", onStop)
  watchers.add(watcher)
  return () => removeWatcher(watcher)
}

function removeWatcher(watcher: StopWatcher): void {
  if (watchers.delete(watcher) && watchers.size === 0) process.off("SIGTSTP", onStop)
}

function onStop(): void {
  // The user pressed the keys again, but the process is already about to stop.
  if (!isStopping) void stop()
}

async function stop(): Promise<void> {
  isStopping = true
  const notified = [...watchers]
  await Promise.allSettled(notified.map((watcher) => watcher.stop()))
  for (const watcher of notified) removeWatcher(watcher)
  // Without a listener the signal has its normal effect: the process stops in this call until it is
  // continued.
  if (process.listenerCount("SIGTSTP") === 0) process.kill(process.pid, "SIGTSTP")
  else await pause(OWN_HANDLER_MS, undefined, { ref: false })
  isStopping = false
  for (const watcher of notified) watcher.resume()
}
