/**
 * Locks in a {@link RefreshStore}. A key holds either an encrypted record or a claim,
 * `!OWNER HEARTBEAT @CONNECTION`. Locking replaces the record by a claim, and unlocking replaces
 * the claim by the next record, each in one compare-and-set.
 *
 * The holder rewrites its claim every second, and a waiter takes over a claim that has stopped
 * changing, unless the store shows that the holder is still connected. No two clocks are compared.
 */

import { CLAIM_PREFIX, type Records, type Unlock } from "../encrypted/records.ts"
import type { RefreshStore } from "../types.ts"
import {
  retryDuringOutage,
  OUTAGE_MS,
  RETRY_MS,
  type SeenKeys,
  SHORT_OUTAGE_MS,
  sleep,
  withTimeout,
} from "./outage.ts"
import { type Connections, type Reservation, RESERVE, type Store } from "./types.ts"

const HEARTBEAT_MS = 1_000
/** A claim is taken over after it was seen unchanged for this long, with the store responding. */
const TAKEOVER_MS = 5_000
/** Ends the wait for a holder that is connected, and removes claims for which nobody waits. */
export const CLAIM_TTL_MS = 60_000
const FIRST_POLL_MS = 30
const LAST_POLL_MS = 200

const isClaim = (value: string | null): value is string => value?.startsWith(CLAIM_PREFIX) === true

interface Settings {
  /** How long a record lives. */
  readonly windowMs: number
  readonly randomId: () => string
  /** Is given each write, which may go on after its caller has the response. */
  readonly track: (write: Promise<void>) => unknown
  /** Present if a refresh may be sent while the store is unreachable. */
  readonly fallback?: Fallback | undefined
  /** Present if a holder that is still connected must not be overtaken. */
  readonly connections?: Connections | undefined
}

export interface Fallback {
  readonly seen: SeenKeys
  readonly onUsed: () => void
}

/** The store's methods, with a timeout. */
type Calls = { readonly [Name in keyof RefreshStore]: RefreshStore[Name] }

interface Held {
  readonly key: string
  /** The start of each of this holder's claims. */
  readonly owner: string
  readonly firstClaim: string
  /** The end of each of this holder's claims. */
  readonly suffix: string
  readonly reservation: Reservation | undefined
}

/** Returns the records for one refresh or logout. */
export function createStoreBackedRecords(store: Store, settings: Settings): Records {
  const { connections, fallback } = settings
  /** The keys in which this run has seen a claim. */
  const claimed = new Set<string>()
  let hasSeenValue = false
  let hasGivenUp = false
  const get = async (key: string): Promise<string | null> => {
    const value = (await withTimeout(store.get(key))) ?? null
    if (isClaim(value)) claimed.add(key)
    if (value !== null) fallback?.seen.add(key)
    hasSeenValue ||= value !== null
    return value
  }
  const compareAndSet: Calls["compareAndSet"] = (...args) =>
    withTimeout(store.compareAndSet(...args))
  const calls = { get, compareAndSet }
  const isAbandoned = claimWatcher(calls, connections)

  /** Resolves with undefined if the refresh goes on without the store. */
  async function ask<T>(key: string, call: () => Promise<T>): Promise<T | undefined> {
    const mayGoOn = (): boolean => !hasSeenValue && fallback?.seen.has(key) === false
    if (hasGivenUp && mayGoOn()) return undefined
    try {
      return await retryDuringOutage(call, () => (mayGoOn() ? SHORT_OUTAGE_MS : OUTAGE_MS))
    } catch (error) {
      if (!mayGoOn()) throw error
      hasGivenUp = true
      return undefined
    }
  }

  return {
    read: async (key) => (await ask(key, () => get(key))) ?? null,
    async lock(key, seen) {
      // A store that restarts empty loses a claim. Its holder restores it with the next heartbeat.
      const mayBeHeld = isClaim(seen) || (seen === null && claimed.has(key))
      if (mayBeHeld && !(await isAbandoned(key, seen))) return null
      const owner = CLAIM_PREFIX + settings.randomId()
      const reservation = store[RESERVE]?.()
      let attempts = 0
      let claim = owner
      let suffix = ""
      let isHeld = false
      try {
        const isLocked = await ask(key, async () => {
          if (reservation) await withTimeout(reservation.ready())
          const connection = connections && (await withTimeout(connections.own()).catch(() => {}))
          suffix = connection ? ` @${connection}` : ""
          // An attempt that timed out may have succeeded. Its claim is then replaced by a new one,
          // because a waiter may be about to take it over.
          const found = attempts > 0 ? await get(key) : null
          claim = `${owner} -${(attempts += 1)}${suffix}`
          const expected = found?.startsWith(owner) ? found : seen
          if (await compareAndSet(key, expected, claim, CLAIM_TTL_MS)) return true
          // Otherwise a faulty store, or one that reads from a replica, would be asked without end.
          if ((await get(key)) === expected) throw new Error("get and compareAndSet disagree")
          return false
        })
        if (isLocked === false) return null
        // Without the store, the heartbeat writes the claim as soon as the store is back.
        if (isLocked) fallback?.seen.add(key)
        else fallback?.onUsed()
        isHeld = true
        return hold(calls, { key, owner, firstClaim: claim, suffix, reservation }, settings)
      } finally {
        if (!isHeld) reservation?.release()
      }
    },
  }
}

/**
 * Returns a function that resolves with true if the value stays as it is until it may be taken
 * over, and with false as soon as anything happens.
 */
function claimWatcher(
  { get }: Calls,
  connections: Connections | undefined,
): (key: string, value: string | null) => Promise<boolean> {
  /** Only the pauses count. If this whole machine was suspended, the holder gets time to resume. */
  let silentMs = 0
  return async (key, value) => {
    // The wait for a claim that has expired counts towards the limit.
    if (value !== null) silentMs = 0
    const holder = / @(\S+)$/.exec(value ?? "")?.[1]
    for (let dueMs = silentMs + TAKEOVER_MS, ms = FIRST_POLL_MS; silentMs < CLAIM_TTL_MS;) {
      await sleep(ms)
      const found = await get(key).catch(() => undefined)
      if (found !== value) {
        if (found !== null) silentMs = 0
        return false
      }
      silentMs += ms
      ms = Math.min(ms * 1.5, LAST_POLL_MS)
      if (silentMs < dueMs) continue
      const isConnected = holder && connections?.isOpen(holder).catch(() => false)
      // A store that doesn't respond in time hasn't shown that the holder is gone.
      if (!isConnected || !(await withTimeout(isConnected).catch(() => true))) break
      dueMs += HEARTBEAT_MS
    }
    return true
  }
}

/** Renews a claim until the returned function replaces it by a record. */
function hold(
  { compareAndSet, get }: Calls,
  { key, owner, firstClaim, suffix, reservation }: Held,
  { track, windowMs }: Settings,
): Unlock {
  let claim = firstClaim
  let beats = 0
  let isHeld = true
  const beat = async (): Promise<void> => {
    // The reserved connection may have been lost.
    reservation?.ready().catch(() => {})
    // An earlier write may have timed out and still succeeded, or the store may have restarted.
    const found = await get(key)
    if (!isHeld || !(found === null || found.startsWith(owner))) return
    claim = `${owner} ${(beats += 1)}${suffix}`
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
    const persisted = persist().finally(reservation?.release)
    track(persisted)
    // The caller gets its response even if the store doesn't: it holds the only new token.
    await withTimeout(persisted).catch(() => {})
  }
}
