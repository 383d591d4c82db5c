/**
 * Locks in a {@link RefreshStore}. A key holds either an encrypted record or a claim,
 * `!OWNER HEARTBEAT`. Locking replaces the record by a claim, and unlocking replaces the claim by
 * the next record, each in one compare-and-set.
 *
 * A store can't tell whether an instance has died, so the holder rewrites its claim every second,
 * and a waiter takes over a claim that has stopped changing. No two clocks are compared.
 */

import { CLAIM_PREFIX, type Records, type Unlock } from "../encrypted/records.ts"
import type { RefreshStore } from "../types.ts"

const HEARTBEAT_MS = 1_000
/** A claim is taken over after it was seen unchanged for this long, with the store responding. */
const TAKEOVER_MS = 5_000
/** Only removes the claims of dead instances for which nobody waits. */
const CLAIM_TTL_MS = 60_000
const FIRST_POLL_MS = 30
const LAST_POLL_MS = 200
const CALL_TIMEOUT_MS = 2_000
/** How long a refresh waits for a store that is unreachable. */
const OUTAGE_MS = 10_000
const RETRY_MS = 200

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))
const isClaim = (value: string | null): value is string => value?.startsWith(CLAIM_PREFIX) === true

interface Settings {
  /** How long a record lives. */
  readonly windowMs: number
  readonly randomId: () => string
  /** Is given each write, which may go on after its caller has the response. */
  readonly track: (write: Promise<void>) => unknown
}

/** The store's methods, with a timeout. */
type Calls = { readonly [Name in keyof RefreshStore]: RefreshStore[Name] }

interface Held {
  readonly key: string
  /** The start of each of this holder's claims. */
  readonly owner: string
  readonly firstClaim: string
}

export function storeRecords(store: RefreshStore, settings: Settings): Records {
  const get = async (key: string): Promise<string | null> =>
    (await withTimeout(store.get(key))) ?? null
  const compareAndSet: Calls["compareAndSet"] = (...args) =>
    withTimeout(store.compareAndSet(...args))
  const calls = { get, compareAndSet }

  return {
    read: (key) => duringOutage(() => get(key)),
    async lock(key, seen) {
      if (isClaim(seen) && !(await isAbandoned(calls, key, seen))) return null
      const owner = CLAIM_PREFIX + settings.randomId()
      let attempts = 0
      let claim = owner
      const isLocked = await duringOutage(async () => {
        // An attempt that timed out may have succeeded. Its claim is then replaced by a new one,
        // because a waiter may be about to take it over.
        const found = attempts > 0 ? await get(key) : null
        claim = `${owner} -${(attempts += 1)}`
        const expected = found?.startsWith(owner) ? found : seen
        if (await compareAndSet(key, expected, claim, CLAIM_TTL_MS)) return true
        // Otherwise a faulty store, or one that reads from a replica, would be asked without end.
        if ((await get(key)) === expected) throw new Error("get and compareAndSet disagree")
        return false
      })
      return isLocked ? hold(calls, { key, owner, firstClaim: claim }, settings) : null
    },
  }
}

/** Resolves with true if the claim is abandoned, and with false as soon as anything happens. */
async function isAbandoned({ get }: Calls, key: string, claim: string): Promise<boolean> {
  // Only the pauses count. If this whole machine was suspended, the holder gets time to resume.
  for (let waited = 0, ms = FIRST_POLL_MS; waited < TAKEOVER_MS; waited += ms) {
    await sleep(ms)
    if ((await get(key).catch(() => null)) !== claim) return false
    ms = Math.min(ms * 1.5, LAST_POLL_MS)
  }
  return true
}

/** Renews a claim until the returned function replaces it by a record. */
function hold(
  { compareAndSet, get }: Calls,
  { key, owner, firstClaim }: Held,
  { track, windowMs }: Settings,
): Unlock {
  let claim = firstClaim
  let beats = 0
  let isHeld = true
  const beat = async (): Promise<void> => {
    // An earlier write may have timed out and still succeeded, or the store may have restarted.
    const found = await get(key)
    if (!isHeld || !(found === null || found.startsWith(owner))) return
    claim = `${owner} ${(beats += 1)}`
    await compareAndSet(key, found, claim, CLAIM_TTL_MS)
  }
  const heartbeat = setInterval(() => void beat().catch(() => {}), HEARTBEAT_MS)

  return async (value, merge) => {
    isHeld = false
    clearInterval(heartbeat)
    // The window starts now, however late the write succeeds.
    const endsAt = performance.now() + windowMs
    const write = async (expected: string | null, next: string): Promise<boolean> =>
      compareAndSet(key, expected, next, Math.max(1, Math.ceil(endsAt - performance.now())))
    const writeAgain = async (): Promise<boolean> => {
      const found = await get(key)
      if (found === value) return true
      const next = found === null || found.startsWith(owner) ? value : await merge(found)
      return next === null || write(found, next)
    }
    const persist = async (): Promise<void> => {
      if (await write(claim, value).catch(() => false)) return
      while (performance.now() < endsAt && !(await writeAgain().catch(() => false)))
        await sleep(RETRY_MS)
    }
    const persisted = persist()
    track(persisted)
    // The caller gets its response even if the store doesn't: it holds the only new token.
    await withTimeout(persisted).catch(() => {})
  }
}

/** Redis clients queue commands while they are disconnected, so a call may never settle. */
function withTimeout<T>(call: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error("no response")), CALL_TIMEOUT_MS)
    void Promise.resolve(call)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer))
  })
}

async function duringOutage<T>(call: () => Promise<T>): Promise<T> {
  const endsAt = performance.now() + OUTAGE_MS
  for (;;) {
    try {
      return await call()
    } catch (cause) {
      if (performance.now() >= endsAt) {
        const reason = cause instanceof Error ? cause.message || cause.name : String(cause)
        const message = `nothing was sent, because the store failed: ${reason}`
        throw Object.assign(new Error(message), { code: "REFRESH_ONCE_STORE_FAILED" })
      }
      await sleep(RETRY_MS)
    }
  }
}
