/**
 * Sends a refresh under its lock, and stores the response. This is the only step that must outlive
 * a tab, so it is all that the shared worker contains.
 */

import { deriveKeys, encrypt } from "../encrypted/cipher.ts"
import { storedText } from "../encrypted/records.ts"
import { exchange, type SendOptions } from "../shared/exchange.ts"
import type { Fetch, KeptResponse, Outcome, Refresh, TokenRecord } from "../shared/types.ts"
import { ifUnchanged, writeRecord } from "./database.ts"

export interface Job extends Refresh, Pick<TokenRecord, "revoked"> {
  /** The value of the token's record when the algorithm decided to send. */
  readonly seen: string | null
  /** Identifies the last logout before the request. */
  readonly logout: string | null
}

export interface BrowserResponse extends KeptResponse, Partial<Pick<Job, "logout">> {}

export interface JobResult extends Pick<Outcome, "crashSafe" | "locked" | "reason"> {
  /** Absent if the record has changed. Nothing was sent then. */
  readonly response?: KeptResponse
}

/** @throws if the browser denies its storage or its locks. Nothing was sent then. */
export async function runJob(job: Job, fetch: Fetch, options?: SendOptions): Promise<JobResult> {
  const { logout, revoked, seen, token } = job
  const { key, secret } = await deriveKeys(token)
  const result = await ifUnchanged(key, seen, async () => {
    const response = { ...(await exchange(job, fetch, options)), logout }
    try {
      const record = { response, ...(response.next && { spent: true }) }
      await writeRecord(key, await encrypt(secret, storedText(record, revoked)))
      return { response }
    } catch (error) {
      return { response, ...unlockedOutcomeFields(error) }
    }
  })
  return { locked: true, ...result }
}

export function unlockedOutcomeFields(error: unknown): Pick<Outcome, "locked" | "reason"> {
  return { locked: false, reason: `IndexedDB or Web Locks failed: ${String(error)}` }
}
