/**
 * The places from which a process of a fleet sends, one request at a time from each. They limit how
 * many requests reach the authorization server at once. After an outage thousands of logins may be
 * due together. Then the login whose access token ends first goes first.
 */

import { expiresAtMs } from "../../core/refresh/status/status.ts"
import type { TokenKey, TokenPair } from "../../core/refresh/types.ts"
import type { Courier } from "../../core/ports/courier.ts"

export interface Place {
  readonly courier: Courier
  /**
   * Names the directory with the journal, for the process that opens it next. Null if the journal
   * ends with the process.
   */
  readonly spool: string | null
}

export interface Places {
  readonly kind: Courier["kind"]
  readonly opened: readonly Place[]
  /** Waits for a free place, or for a certain one. */
  take(pair: TokenPair | null, wanted: Place | null): Promise<Place>
  leave(place: Place): void
  /**
   * A refresh will probably follow soon. This starts a courier, but takes no place away from other
   * processes.
   */
  standBy(): void
  /**
   * Returns true if this process has the place of that name, or has just taken it over because no
   * process used it.
   */
  has(spool: string): boolean
  /** Gives the place up for other processes. Returns false if a request uses it or waits for it. */
  drop(place: Place): boolean
}

interface PlacesOptions {
  /** The kind of a place that isn't open yet. */
  readonly kind: Courier["kind"]
  /** How many requests this process sends at once, at most. */
  readonly most: number
  /**
   * Opens a new place, or one that no process uses and that holds no answer. Returns null if this
   * machine sends enough already.
   */
  readonly open: () => Place | null
  /**
   * Called when {@link PlacesOptions.open} returned null and a login is waiting. Calls `again` when
   * there may be a place.
   */
  readonly later?: ((again: () => void) => void) | undefined
  /** Called when no login uses the place any more. */
  readonly unused?: ((place: Place) => void) | undefined
  /**
   * Takes over the place of that name if its process has ended. Returns null if it hasn't, or if
   * there is no such place here.
   */
  readonly takeOver: (spool: string) => Place | null
}

interface WaitingLogin {
  readonly endsMs: number
  readonly wanted: Place | null
  readonly take: (place: Place) => void
}

/** A key that belongs to no attempt. With it a place is asked whether its courier is busy. */
export const NO_ATTEMPT: TokenKey = { epoch: 0, generation: 0, parent: "" }

export function createPlaces(options: PlacesOptions): Places {
  const { takeOver, kind, most, open } = options
  let isWaiting = false
  const opened: Place[] = []
  const taken = new Set<Place>()
  const waiting: WaitingLogin[] = []
  /** The courier of an earlier process may still be waiting for its answer. */
  const isFree = (place: Place): boolean =>
    !taken.has(place) && place.courier.sends(NO_ATTEMPT) !== null
  const free = (): Place | null => {
    const freePlace = opened.find(isFree)
    if (freePlace !== undefined || taken.size >= most) return freePlace ?? null
    const place = open()
    if (place !== null) opened.push(place)
    return place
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
    const place = mostUrgent && (mostUrgent.wanted ?? free())
    if (!place) return waitForMachine()
    waiting.splice(waiting.indexOf(mostUrgent), 1)
    taken.add(place)
    mostUrgent.take(place)
  }
  return {
    get kind() {
      return opened[0]?.courier.kind ?? kind
    },
    opened,
    take: (pair, wanted) =>
      new Promise((resolve) => {
        waiting.push({ endsMs: pair === null ? 0 : expiresAtMs(pair), wanted, take: resolve })
        next()
      }),
    leave: (place) => {
      taken.delete(place)
      next()
      if (!taken.has(place)) options.unused?.(place)
    },
    standBy: () => opened.find(isFree)?.courier.standBy(),
    has: (spool) => {
      if (opened.some((place) => place.spool === spool)) return true
      const place = takeOver(spool)
      if (place !== null) opened.push(place)
      return place !== null
    },
    drop: (place) => {
      if (taken.has(place) || waiting.some(({ wanted }) => wanted === place)) return false
      opened.splice(opened.indexOf(place), 1)
      return true
    },
  }
}
