/**
 * Decides when a saved access token expires. Every reader of a token file uses this rule.
 *
 * An expiry counts as it is. A lifetime counts from the earliest time in the object that may be the
 * issue time, and never from later than the file was written. A start that is too early costs one
 * refresh, while one that is too late hands out an expired token.
 */

import { readTime } from "./answers/lifetime.ts"
import { type ParsedTokens, readTokens } from "./answers/tokens.ts"
import { isAbsent, type JsonObject } from "./json.ts"
import { type CustomFieldNames, isTime, savedNames, withStandardNames } from "./saved-tokens.ts"

/** The largest difference between local time and UTC. Each is a multiple of a quarter hour. */
const ZONE_MS_MAX = 14 * 3_600_000
const ZONE_STEP_SECONDS = 900

export interface SavedTokens extends ParsedTokens {
  /**
   * When the access token expires, epoch ms. Null if the object has no expiry, no issue time and no
   * JWT. A lifetime then counts from the time of the file, which is only an upper bound.
   */
  readonly endsAtMs: number | null
  /** True if that depends on a time without a zone, which was read as UTC. */
  readonly lacksZone: boolean
}

export interface SavedTokenOptions {
  /** When the file was written, epoch ms. */
  readonly savedAtMs: number
  readonly names?: CustomFieldNames
  /** False if a start that is too early would leave the reader without a token. */
  readonly canRefresh: boolean
}

/** A time at which the lifetime may have started, and the latest start that its field allows. */
interface Start {
  readonly ms: number
  readonly latestMs: number
  readonly hasZone: boolean
}

export function readSavedTokens(object: JsonObject, options: SavedTokenOptions): SavedTokens {
  const { canRefresh, names, savedAtMs } = options
  const read = readTokens(withStandardNames(object, names))
  const { endsAtMs, jwt, lacksZone, seconds } = read.lifetime
  const stated = { ...read, endsAtMs: endsAtMs ?? jwt?.endsAtMs ?? null, lacksZone }
  if (endsAtMs !== null || seconds === null) return stated

  const lifetimeMs = seconds * 1_000
  // Only a doubtful start says that the token had expired when it was saved.
  const isUnlikely = ({ latestMs, ms }: Start): boolean =>
    ms + lifetimeMs < savedAtMs && latestMs + lifetimeMs >= savedAtMs
  const [start] = startsIn(object, names)
    .filter((one) => (canRefresh && jwt === null) || !isUnlikely(one))
    .sort((a, b) => a.ms - b.ms)
  if (start === undefined) return stated
  const byLifetimeMs = Math.min(start.ms, savedAtMs) + lifetimeMs
  const byJwtMs = jwt?.endsAtMs ?? Infinity
  return { ...read, endsAtMs: Math.min(byLifetimeMs, byJwtMs), lacksZone: !start.hasZone }
}

function startsIn(object: JsonObject, given?: CustomFieldNames): readonly Start[] {
  const { dated, expiry, issued } = savedNames(object, given)
  // A refresh ends all doubt by writing an expiry, but it can't replace one that it can't read.
  const allowsDoubt = expiry.every((name) => isAbsent(object[name]))
  const starts = [...issued, ...dated].flatMap((name): Start[] => {
    const time = readTime(object[name])
    const isSure = time !== null && issued.includes(name)
    if (!isSure && !(allowsDoubt && isTime(object[name]))) return []
    const ms = time?.ms ?? 0
    const hasZone = time?.hasZone !== false || /utc$/i.test(name)
    return [{ ms, hasZone, latestMs: isSure ? ms + (hasZone ? 0 : ZONE_MS_MAX) : Infinity }]
  })
  // Some tools write the same time twice: in UTC, and in local time without its zone.
  return starts.filter(
    (one) => one.hasZone || !starts.some((other) => other.hasZone && isSameTime(one.ms, other.ms)),
  )
}

function isSameTime(localMs: number, ms: number): boolean {
  const seconds = Math.floor(localMs / 1_000) - Math.floor(ms / 1_000)
  return Math.abs(localMs - ms) <= ZONE_MS_MAX && seconds % ZONE_STEP_SECONDS === 0
}
