/**
 * Notices changes of a file or folder, also if the system has no watch left. On Linux, one editor
 * can use up all of a user's inotify watches.
 */

import { type FSWatcher, watch } from "node:fs"

const POLL_MS = 1_000

/**
 * Calls `check` whenever `path` may have changed. It polls only if the watch fails, and never keeps
 * the process alive.
 *
 * @returns a function that stops this.
 */
export function watchOrPoll(path: string, check: () => void): () => void {
  let watcher: FSWatcher | undefined
  let timer: NodeJS.Timeout | undefined
  const poll = (): void => void (timer ??= setInterval(check, POLL_MS).unref())
  try {
    watcher = watch(path, { persistent: false }, check).on("error", poll)
  } catch {
    poll()
  }
  return () => {
    watcher?.close()
    clearInterval(timer)
  }
}
