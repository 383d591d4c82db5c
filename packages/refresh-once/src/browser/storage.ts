/** Runs the algorithm on Web Locks and IndexedDB, in a page or in the service worker. */

import { webCipher } from "../encrypted/cipher.ts"
import { type ReadRecord, readEncrypted, storedText } from "../encrypted/records.ts"
import { logIn, logOut, refreshOrReuseResponse } from "../shared/algorithm.ts"
import { trustedNow } from "../shared/trusted-now.ts"
import type { Logout, Outcome, Refresh, Send, Storage } from "../shared/types.ts"
import { deleteExpired, ifUnchanged, readRecord, writeRecord } from "./database.ts"
import type { BrowserResponse, Job, JobResult } from "./job.ts"

/** How long a response is handed out. After that, it only leads to the newest refresh token. */
const WINDOW_MS = 60_000
/**
 * The key of a value that changes with each logout. A logout may name only an old access token,
 * which can't be traced to its grant. So no response from before any logout is handed out.
 */
const LOGOUT = "logout"

/** With these claims, a logout or a login changes a record. */
const storage: Storage<ReadRecord> = {
  digest: (text) => webCipher.digest(text),
  read: (token) => readEncrypted(token, webCipher, readRecord),
  claim: (_, { cipher, revoked, value }) =>
    new Promise((resolve, reject) => {
      const hold = (): Promise<void> =>
        new Promise((release) =>
          resolve({
            async finish(record = {}) {
              const stored = await cipher.encrypt(storedText(record, revoked))
              await writeRecord(cipher.key, stored).then(release, release)
            },
          }),
        )
      ifUnchanged(cipher.key, value, hold).then(() => resolve(null), reject)
    }),
}

const isCurrent = (response: BrowserResponse, logout: string | null): boolean =>
  response.logout === logout && Date.now() - response.at < WINDOW_MS

/**
 * @param run runs a job, which takes the lock itself. So a frozen tab holds none.
 * @param send sends a request that can't be protected.
 * @throws if the browser denies its storage or its locks.
 */
export async function refreshInBrowser(
  refresh: Refresh,
  run: (job: Job) => Promise<JobResult>,
  send: Send,
): Promise<Outcome> {
  const logout = await readRecord(LOGOUT)
  let protection: Partial<Outcome> = {}
  const claim: Storage<ReadRecord>["claim"] = async (_, { revoked = false, value }) => ({
    async send(attempt) {
      const { response, ...how } = await run({ ...attempt, logout, revoked, seen: value })
      if (response) protection = how
      return response
    },
    async finish() {},
  })
  const accepts = (kept: BrowserResponse): boolean => isCurrent(kept, logout)
  const outcome = await refreshOrReuseResponse(refresh, { ...storage, accepts, claim }, send)
  const now = outcome.shared ? null : trustedNow(outcome.response)
  if (now !== null) await deleteExpired(now).catch(() => {})
  return { ...outcome, ...protection }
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
  await logOut(logout, storage)
}

export function logInInBrowser(token: string): Promise<void> {
  return logIn(token, storage)
}
