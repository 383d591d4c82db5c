/** Removes responses and records that are no longer needed. It touches no other file. */

import { ftruncateSync, lstatSync, readdirSync, truncateSync, unlinkSync } from "node:fs"
import { dirname, join } from "node:path"

import { tryOrNull } from "../../../../src/core/base/errors.ts"
import { lockFile } from "./file-lock.ts"
import { type Folder, isTrusted } from "./folders.ts"
import { linkOnlyText, parseTokenState, readFileText, recordName, writeLocked } from "./record.ts"
import { SOCKET_NAME } from "./socket-lock.ts"

const DAY_MS = 86_400_000
/** A response makes an old refresh token worth something, so it is removed if nobody uses it. */
const RESPONSE_MS = 14 * DAY_MS
/** Without its record a spent token would be sent again. Its grant may be valid this long. */
const RECORD_MS = 90 * DAY_MS
/** How many files one clean-up looks at, and for how many it takes a lock. */
const FILES_MAX = 500
const LOCKS_MAX = 3
const LOCK_MS = 500
const RECORD_NAME = /^[0-9a-f]{40}$/
/** A smaller record has no response, in bytes. */
const STATE_MAX = 240

/**
 * Does a bounded part of the clean-up, from a random file on. Each refresh calls this when it has
 * its response. Never rejects.
 *
 * @param now epoch ms
 */
export async function cleanUp(folder: string, now: number): Promise<void> {
  const names = tryOrNull(() => readdirSync(folder)) ?? []
  const first = Math.floor(Math.random() * names.length)
  const inUse: string[] = []
  for (let count = 0; count < Math.min(FILES_MAX, names.length); count += 1) {
    const name = names[(first + count) % names.length]!
    const path = join(folder, name)
    tryOrNull(() => {
      if (SOCKET_NAME.test(name) && now - lstatSync(path).mtimeMs > RECORD_MS) unlinkSync(path)
      const step = RECORD_NAME.test(name) ? stepFor(path, now) : null
      const text = step === null ? "" : readFileText({ path })
      const state = parseTokenState(text)
      if (state === null) return
      // Nobody sends a spent token, so its record needs no lock.
      if (state.spent !== true) inUse.push(path)
      else if (step === "remove") unlinkSync(path)
      else truncateSync(path, text.indexOf("\n") + 1)
    })
  }
  for (const path of inUse.slice(0, LOCKS_MAX)) await changeLocked(path, () => stepFor(path, now))
}

type Step = "remove" | "erase" | "keep link" | null

function stepFor(path: string, now: number): Step {
  const stats = lstatSync(path)
  const unusedMs = now - stats.mtimeMs
  if (!stats.isFile()) return null
  if (unusedMs > RECORD_MS) return "remove"
  return unusedMs > RESPONSE_MS && stats.size > STATE_MAX ? "erase" : null
}

/** @param decide is asked under the lock, because another process may have used the record. */
async function changeLocked(path: string, decide: (text: string) => Step): Promise<void> {
  const lock = await lockFile(path, dirname(path), AbortSignal.timeout(LOCK_MS)).catch(() => null)
  if (lock === null) return
  const { descriptor } = lock
  const text = readFileText({ path, descriptor })
  const step = tryOrNull(() => decide(text))
  if (step === "erase") tryOrNull(() => ftruncateSync(descriptor, text.indexOf("\n") + 1))
  const linkOnly = step === "keep link" ? linkOnlyText(text) : null
  if (linkOnly !== null) tryOrNull(() => writeLocked(descriptor, linkOnly))
  // Windows removes no file that is locked, by this process or by another.
  const isWindows = process.platform === "win32"
  if (isWindows) lock.release()
  if (step === "remove") tryOrNull(() => unlinkSync(path))
  if (!isWindows) lock.release()
}

/**
 * Erases the response that issued a token, and all earlier responses of its chain.
 *
 * @param keepsLinks true if rotated tokens must still lead to their successors. A record without
 *   a separate link then keeps its response.
 */
export async function eraseChain(
  folders: readonly Folder[],
  token: string,
  keepsLinks: boolean,
): Promise<void> {
  const records = folders.filter(isTrusted).flatMap((folder) =>
    readdirSync(folder.path).flatMap((name) => {
      const path = join(folder.path, name)
      const size = RECORD_NAME.test(name) ? (tryOrNull(() => lstatSync(path).size) ?? 0) : 0
      const text = size > STATE_MAX ? readFileText({ path }) : ""
      return size > STATE_MAX
        ? [{ ...parseTokenState(text), name, path, length: text.indexOf("\n") + 1 }]
        : []
    }),
  )
  const chain = new Set([recordName(token)])
  // This loop also visits the names that are added during it.
  for (const later of chain)
    for (const { at, issued, length, name, path, spent } of records) {
      if (!issued?.includes(later)) continue
      chain.add(name)
      if (spent && keepsLinks) await changeLocked(path, () => "keep link")
      else if (spent) tryOrNull(() => truncateSync(path, length))
      else await changeLocked(path, (text) => (parseTokenState(text)?.at === at ? "erase" : null))
    }
}
