/**
 * The slots from which a process of a fleet sends, one request at a time from each. They limit how
 * many requests reach the authorization server at once. After an outage thousands of logins may be
 * due together. Then the login whose access token expires first goes first.
 */

import { expiresAtMs, type TokenKey, type TokenPair } from "#internal/core/refresh/types"
import type { RefreshWorker } from "#internal/core/ports/refresh-worker"

export interface WorkerSlot {
  readonly worker: RefreshWorker
  /**
   * Names the directory with the journal, for the process that opens it next. Null if the journal
   * ends with the process.
   */
  readonly spool: string | null
}

/** The request that a claim in a login's record stands for. */
export interface ClaimedRequest {
  readonly login: string
  readonly lock: number
  readonly attempt: number
}

export interface WorkerSlots {
  readonly kind: RefreshWorker["kind"]
  readonly opened: readonly WorkerSlot[]
  /** Waits for a free slot, or for a certain one. */
  take(pair: TokenPair | null, wanted: WorkerSlot | null): Promise<WorkerSlot>
  leave(slot: WorkerSlot): void
  /**
   * A refresh will probably follow soon. This starts a refresh worker, but takes no slot away from
   * other processes.
   */
  standBy(): void
  /**
   * Returns true if this process has the slot of that name, or has just taken it over because no
   * process used it.
   */
  has(spool: string, claimed?: ClaimedRequest): boolean
  /** Gives the slot up for other processes. Returns false if a request uses it or waits for it. */
  drop(slot: WorkerSlot): boolean
  /** Gives up a taken slot whose journal has failed. Returns false if nothing can replace it. */
  discard(slot: WorkerSlot, error: unknown): boolean
}

interface SlotsOptions {
  /** The kind of a slot that isn't open yet. */
  readonly kind: RefreshWorker["kind"]
  /** How many requests this process sends at once, at most. */
  readonly most: number
  /**
   * Opens a new slot, or one that no process uses and that holds no response. Returns null if this
   * machine sends enough already.
   *
   * @param idle open slots that are free but not preferred. One of them may be returned.
   */
  readonly open: (idle: readonly WorkerSlot[]) => WorkerSlot | null
  /** False if a new slot is better than this open one. @defaultValue always true */
  readonly isPreferred?: ((slot: WorkerSlot) => boolean) | undefined
  /** Called for a slot of the spool that was discarded. */
  readonly failed?: ((slot: WorkerSlot, error: unknown) => void) | undefined
  /**
   * Called when {@link SlotsOptions.open} returned null and a login is waiting. Calls `again` when
   * there may be a slot.
   */
  readonly later?: ((again: () => void) => void) | undefined
  /** Called when no login uses the slot any more. */
  readonly unused?: ((slot: WorkerSlot) => void) | undefined
  /**
   * Takes over the slot of that name if its process has ended. Returns null if it hasn't, or if
   * there is no such slot here.
   */
  readonly takeOver: (spool: string, claimed?: ClaimedRequest) => WorkerSlot | null
}

interface WaitingLogin {
  readonly endsMs: number
  readonly wanted: WorkerSlot | null
  readonly take: (slot: WorkerSlot) => void
}

/** A key that belongs to no attempt. With it a slot is asked whether its refresh worker is busy. */
export const NO_ATTEMPT: TokenKey = { epoch: 0, generation: 0, parent: "" }

export function createSlots(options: SlotsOptions): WorkerSlots {
  const { isPreferred = () => true, takeOver, kind, most, open } = options
  let isWaiting = false
  let lastTaken: WorkerSlot | undefined
  const opened: WorkerSlot[] = []
  const taken = new Set<WorkerSlot>()
  const waiting: WaitingLogin[] = []
  /** The refresh worker of an earlier process may still be waiting for its response. */
  const isFree = (slot: WorkerSlot): boolean =>
    !taken.has(slot) && slot.worker.sends(NO_ATTEMPT) !== null
  const free = (): WorkerSlot | null => {
    const idle = opened.filter(isFree)
    const slot = idle.find(isPreferred) ?? open(idle)
    if (slot !== null && !opened.includes(slot)) opened.push(slot)
    return slot
  }
  const waitForMachine = (): void => {
    if (isWaiting || options.later === undefined) return
    isWaiting = true
    options.later(() => {
      isWaiting = false
      next()
    })
  }
  const next = (): void => {
    if (waiting.length === 0 || taken.size >= most) return
    const [mostUrgent] = waiting
      .filter(({ wanted }) => wanted === null || isFree(wanted))
      .toSorted((one, other) => one.endsMs - other.endsMs)
    const slot = mostUrgent && (mostUrgent.wanted ?? free())
    if (!slot) return waitForMachine()
    waiting.splice(waiting.indexOf(mostUrgent), 1)
    taken.add((lastTaken = slot))
    mostUrgent.take(slot)
  }
  return {
    get kind() {
      return (lastTaken ?? opened[0])?.worker.kind ?? kind
    },
    opened,
    take: (pair, wanted) =>
      new Promise((resolve) => {
        waiting.push({ endsMs: pair === null ? 0 : expiresAtMs(pair), wanted, take: resolve })
        next()
      }),
    leave: (slot) => {
      taken.delete(slot)
      next()
      if (!taken.has(slot)) options.unused?.(slot)
    },
    standBy: () => opened.find(isFree)?.worker.standBy(),
    has: (spool, claimed) => {
      if (opened.some((slot) => slot.spool === spool)) return true
      const slot = takeOver(spool, claimed)
      if (slot !== null) opened.push(slot)
      return slot !== null
    },
    drop: (slot) => {
      if (taken.has(slot) || waiting.some(({ wanted }) => wanted === slot)) return false
      opened.splice(opened.indexOf(slot), 1)
      return true
    },
    discard: (slot, error) => {
      if (slot.spool === null || options.failed === undefined) return false
      taken.delete(slot)
      opened.splice(opened.indexOf(slot), 1)
      options.failed(slot, error)
      return true
    },
  }
}
