/**
 * Loads the primary process's code and runs it once with a profile in memory, in an IPC client that
 * will be the next primary. This makes a takeover fast. The first run of that code takes five times
 * longer than later ones, and ten IPC clients may be waiting for it. It also lets the client take
 * over after an update has replaced the package's files.
 */

import { existsSync, lstatSync, mkdtempSync, readdirSync } from "node:fs"
import { rm } from "node:fs/promises"
import { setTimeout as pause } from "node:timers/promises"

import type { TokenResponse } from "../../../core/oauth/types.ts"
import type { ClusterStatus } from "../../../core/ports/coordinator.ts"
import type { SessionOptions } from "../../../io/wire/options/session.ts"
import { hasUnixPaths } from "../../../io/machine/system-files.ts"
import type { Session } from "../../contracts/types.ts"
import { loadPrimaryCode } from "../primary/load-primary.ts"
import { WARM_UP_PREFIX } from "../member/restored-store.ts"

/**
 * A file system in memory. On a disk the run would sync about eighty times. Systems without this
 * directory skip the run.
 */
const STAGE = "/dev/shm"

/** No request is ever sent to this address. */
const PROVIDER = { tokenEndpoint: "http://127.0.0.1:9/", clientId: "rehearsal" }

/** The pause between two steps, in ms, in which the application can continue. */
const PAUSE_FOR_APPLICATION_MS = 20

/** A warm-up whose directory hasn't changed for this long (ms) is over. */
const LEFT_BEHIND_MS = 600_000

const TOKENS: TokenResponse = {
  accessToken: "rehearsal",
  tokenType: "bearer",
  refreshToken: "rehearsal",
  expiresInSeconds: 3_600,
  scope: null,
  refreshExpiresInSeconds: null,
  subject: null,
}

/** Opens a session that is short-lived and writes no log. */
type OpenUnlogged = (options: SessionOptions) => Promise<Session>

let prepared: Promise<void> | null = null

/** Loads what a primary process needs and runs it once. Further calls do nothing. */
export function prepare(open: OpenUnlogged, status: ClusterStatus): Promise<void> {
  return (prepared ??= loadAndWarmUp(open, status))
}

async function loadAndWarmUp(open: OpenUnlogged, status: ClusterStatus): Promise<void> {
  const { loadCodeFor } = await loadPrimaryCode(() => pause(PAUSE_FOR_APPLICATION_MS))
  await loadCodeFor(status)
  if (hasUnixPaths() && existsSync(STAGE)) await warmUp(open)
}

/** Leaves no timer, file or packet behind. */
export async function warmUp(openUnlogged: OpenUnlogged): Promise<void> {
  const profile = mkdtempSync(`${STAGE}/${WARM_UP_PREFIX}${process.pid}-`)
  try {
    for (const name of readdirSync(STAGE))
      if (isLeftBehind(name)) await removeDirectory(`${STAGE}/${name}`)
    const primary = await openUnlogged({ profile, provider: PROVIDER, key: "file" })
    await pause(PAUSE_FOR_APPLICATION_MS)
    await primary.login(TOKENS, Date.now())
    await pause(PAUSE_FOR_APPLICATION_MS)
    await primary.close()
    await pause(PAUSE_FOR_APPLICATION_MS)
    // A second primary process reads what the first one wrote, and serves an IPC client.
    const next = await openUnlogged({ profile })
    await pause(PAUSE_FOR_APPLICATION_MS)
    const ipcClient = await openUnlogged({ profile })
    await ipcClient.close()
    await next.close()
  } finally {
    await removeDirectory(profile)
  }
}

/**
 * True for the directory of a process that was killed during its warm-up. Its process ID can't
 * tell, because containers may share the file system without seeing each other's processes.
 */
function isLeftBehind(name: string): boolean {
  if (!name.startsWith(WARM_UP_PREFIX)) return false
  const stats = lstatSync(`${STAGE}/${name}`, { throwIfNoEntry: false })
  return stats !== undefined && Date.now() - stats.mtimeMs > LEFT_BEHIND_MS
}

/** Leaves directories of other users alone. */
async function removeDirectory(path: string): Promise<void> {
  try {
    await rm(path, { recursive: true, force: true })
  } catch {
    // Leftover files do no harm.
  }
}
