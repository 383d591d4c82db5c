/** Runs the algorithm on Web Locks and IndexedDB, in a page or in a worker. */

import { webCipher } from "../encrypted/cipher.ts"
import { encryptedStorage, type Records } from "../encrypted/records.ts"
import { logIn, logOut, refreshOrReuseResponse } from "../shared/algorithm.ts"
import { exchange, type SendOptions } from "../shared/exchange.ts"
import { trustedNow } from "../shared/trusted-now.ts"
import type { Fetch, KeptResponse, Logout, Outcome, Refresh } from "../shared/types.ts"
import { deleteExpired, readRecord, writeRecord } from "./database.ts"

/** How long a response is handed out. After that, it only leads to the newest refresh token. */
const WINDOW_MS = 60_000
/**
 * The key of a value that changes with each logout. A logout may name only an old access token,
 * which can't be traced to its grant. So no response from before any logout is handed out.
 */
const LOGOUT = "logout"

interface BrowserResponse extends KeptResponse {
  /** The value of {@link LOGOUT} before the request was sent. */
  readonly logout?: string | null
}

/** A lock is never stolen, because its holder may have sent the token. */
function browserRecords(onWriteError?: (error: unknown) => void): Records {
  return {
    read: readRecord,
    lock: (key, seen) =>
      new Promise((resolve, reject) => {
        const hold = async (): Promise<void> => {
          if ((await readRecord(key)) !== seen) return resolve(null)
          await new Promise<void>((release) =>
            resolve((value) =>
              writeRecord(key, value).then(release, (error: unknown) =>
                release(onWriteError?.(error)),
              ),
            ),
          )
        }
        navigator.locks.request(`refresh-once ${key}`, hold).catch(reject)
      }),
  }
}

const isCurrent = (response: BrowserResponse, logout: string | null): boolean =>
  response.logout === logout && Date.now() - response.at < WINDOW_MS

/** @throws if the browser denies its storage or its locks. */
export async function refreshInBrowser(
  refresh: Refresh,
  fetch: Fetch,
  options?: SendOptions,
): Promise<Outcome> {
  const logout = await readRecord(LOGOUT)
  let unstored: Partial<Outcome> = {}
  const records = browserRecords((error) => (unstored = unlockedOutcomeFields(error)))
  const outcome = await refreshOrReuseResponse(
    refresh,
    { ...encryptedStorage(records, webCipher), accepts: (kept) => isCurrent(kept, logout) },
    async (attempt) => ({ ...(await exchange(attempt, fetch, options)), logout }),
  )
  const now = outcome.shared ? null : trustedNow(outcome.response)
  if (now !== null) await deleteExpired(now).catch(() => {})
  return { ...outcome, ...unstored }
}

export function unlockedOutcomeFields(error: unknown): Pick<Outcome, "locked" | "reason"> {
  return { locked: false, reason: `IndexedDB or Web Locks failed: ${String(error)}` }
}

/** True if there was a logout during the refresh, or if the tab was frozen after it. */
export async function isOutdated({ locked, response }: Outcome): Promise<boolean> {
  if (!locked || response.status !== 200) return false
  return readRecord(LOGOUT).then(
    (logout) => !isCurrent(response, logout),
    () => false,
  )
}

export async function logOutInBrowser(logout: Logout): Promise<void> {
  await writeRecord(LOGOUT, crypto.randomUUID())
  await logOut(logout, encryptedStorage(browserRecords(), webCipher))
}

export function logInInBrowser(token: string): Promise<void> {
  return logIn(token, encryptedStorage(browserRecords(), webCipher))
}
