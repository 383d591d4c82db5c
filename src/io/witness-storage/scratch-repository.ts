/** The temporary repositories in which git runs, and the removal of abandoned temporary folders. */

import { lstat, mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { errorCodeOrNull } from "../../core/base/errors.ts"
import { StorageError } from "../../core/ports/witness-storage.ts"

export const SCRATCH_PREFIX = "quorate-git-scratch-"
/** Far longer than the deadline of a call. */
const ABANDONED_MS = 3_600_000

/** Each call has its own repository, so nothing piles up, and a killed git blocks no later one. */
export async function inScratchRepository<T>(work: (path: string) => Promise<T>): Promise<T> {
  const path = await mkdtemp(join(tmpdir(), SCRATCH_PREFIX)).catch(failHere)
  try {
    await Promise.all([
      mkdir(join(path, "objects", "pack"), { recursive: true }),
      mkdir(join(path, "refs")),
      writeFile(join(path, "HEAD"), "ref: refs/heads/main\n"),
    ]).catch(failHere)
    return await work(path)
  } finally {
    await remove(path)
  }
}

/**
 * Removes the repositories that this user's killed processes left behind. It never rejects.
 *
 * It goes by age, because git outlives a killed parent, and a process ID means nothing in another
 * container. A call that loses its repository after a sleep fails like one that has timed out.
 */
export async function removeAbandonedRepositories(): Promise<void> {
  const parent = tmpdir()
  for (const name of await readdir(parent).catch(() => [])) {
    if (!name.startsWith(SCRATCH_PREFIX)) continue
    const path = join(parent, name)
    const found = await lstat(path).catch(() => null)
    if (!found?.isDirectory() || found.uid !== (process.geteuid?.() ?? found.uid)) continue
    if (Date.now() - found.mtimeMs > ABANDONED_MS) await remove(path)
  }
}

function failHere(error: unknown): never {
  const detail = `the temporary folder can't be written: ${errorCodeOrNull(error) ?? "no reason"}`
  throw new StorageError(errorCodeOrNull(error) === "ENOSPC" ? "disk_full" : "failed_here", detail)
}

function remove(path: string): Promise<void> {
  return rm(path, { force: true, maxRetries: 3, recursive: true }).catch(() => {})
}
