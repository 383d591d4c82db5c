/** For folders in which processes work that a test can't await, such as refresh workers. */

import { chmodSync, cpSync, globSync, rmSync } from "node:fs"
import { rm } from "node:fs/promises"
import { basename, join } from "node:path"

import { expect } from "vitest"

import { processesRunning } from "../../cluster/processes.ts"
import { errorCodeOrNull } from "../../src/core/base/errors.ts"
import { findProcessesWithFileOpen } from "../../src/io/machine/lock-holder.ts"
import { endUsersOf } from "./folder-users.ts"

/** Ends the processes that use a folder, and removes it. */
export function removeFolder(path: string): Promise<void> {
  endUsersOf(path)
  // Some systems don't show every such process, and one that is about to exit may create files.
  return rm(path, { recursive: true, force: true, maxRetries: 10 })
}

/** These lead to the original's primary process, whose login the copy would share. */
const NOT_COPIED = ["socket", "pipe"]

/**
 * Copies a closed profile, as a backup or a migration tool does. A refresh worker that exits
 * meanwhile deletes its SQLite log, and the copy then starts again.
 */
export function copyProfile(from: string, to: string, attemptsLeft = 5): void {
  try {
    cpSync(from, to, { recursive: true, filter: (path) => !NOT_COPIED.includes(basename(path)) })
    chmodSync(to, 0o700)
  } catch (error) {
    if (errorCodeOrNull(error) !== "ENOENT" || attemptsLeft === 1) throw error
    rmSync(to, { recursive: true, force: true })
    copyProfile(from, to, attemptsLeft - 1)
  }
}

/**
 * Waits until the refresh workers of a closed profile have exited, and the committers that they
 * have started. Both create and delete files. On Windows they can't be found, so this doesn't wait.
 */
export async function untilUnused(profile: string): Promise<void> {
  const journals = globSync("**/courier.db", { cwd: profile }).map((path) => join(profile, path))
  // A worker starts its committer before it exits, so in this order one of them is always found.
  const users = (): readonly number[] => [
    ...journals.flatMap((path) => findProcessesWithFileOpen(path)),
    ...processesRunning(profile).map(({ pid }) => pid),
  ]
  // A committer that finds no quorum stays longer than this.
  await expect.poll(users, { timeout: 120_000, interval: 50 }).toEqual([])
}
