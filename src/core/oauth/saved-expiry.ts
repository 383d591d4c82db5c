/**
 * Decides when a saved access token expires. Every reader of a token file uses this rule.
 *
 * An expiry counts unless the token is a JWT that ends earlier. A lifetime counts from the earliest
 * time in the object that may be the issue time, and never from later than the file was written.
 *
 * An end that is too early costs one refresh, and one that is too late hands out an expired token.
 * So a doubt counts against the token, but only if the reader can refresh and that ends the doubt.
 */

import { type Lifetime, readTime } from "./answers/lifetime.ts"
import { type ParsedTokens, readTokens } from "./answers/tokens.ts"
import { type DateText, matchDate } from "./dates.ts"
import { isAbsent, type JsonObject } from "./json.ts"
import { type CustomFieldNames, isTime, savedNames, withStandardNames } from "./saved-tokens.ts"

/** Two clocks that differ by no more than this count as equal. */
export const CLOCK_TOLERANCE_MS = 60_000
/** The largest difference between local time and UTC. Each is a multiple of a quarter hour. */
const ZONE_MS_MAX = 14 * 3_600_000
const ZONE_STEP_MS = 900_000

export interface SavedTokens extends ParsedTokens {
  /**
   * When the access token expires, epoch ms. Null if the object has no expiry, no issue time and no
   * JWT. A lifetime then counts from the time of the file, which is only an upper bound.
   */
  readonly endsAtMs: number | null
  /** True if that depends on a time without a zone, which was read as UTC. */
  readonly lacksZone: boolean
  /** The fields without a zone that were read as local time, by name, in epoch ms. */
  readonly localTimes: Readonly<Record<string, number>>
}

export interface SavedTokenOptions {
  /** When the file was written, epoch ms. */
  readonly savedAtMs: number
  /** The reader's clock, epoch ms. @defaultValue `savedAtMs` */
  readonly nowMs?: number | undefined
  readonly names?: CustomFieldNames
  /**
   * An `import` reads the tokens once, and a `file` is read again after each refresh. `follow` is
   * any reader that can't refresh.
   */
  readonly reader: "file" | "follow" | "import"
}

/** A time at which the lifetime may have started, and the latest start that its field allows. */
interface Start {
  readonly ms: number
  readonly latestMs: number
  readonly hasZone: boolean
}

type End = Pick<SavedTokens, "endsAtMs" | "lacksZone">

export function readSavedTokens(saved: JsonObject, options: SavedTokenOptions): SavedTokens {
  const { names, reader, savedAtMs, nowMs = savedAtMs } = options
  const { seconds } = readTokens(withStandardNames(saved, names)).lifetime
  const localTimes = localTimesIn(saved, seconds, options)
  const object = { ...saved, ...localTimes }
  const read = readTokens(withStandardNames(object, names))
  const end = endByExpiry(read.lifetime, options) ?? endByLifetime(object, read.lifetime, options)
  // The clock was fast when the file was written, so each time in the file may be too late.
  const isAhead = reader !== "follow" && savedAtMs > nowMs + CLOCK_TOLERANCE_MS
  const hasEnded = isAhead && (end.endsAtMs ?? seconds) !== null
  return { ...read, ...(hasEnded ? { endsAtMs: 0, lacksZone: false } : end), localTimes }
}

function endByExpiry(lifetime: Lifetime, options: SavedTokenOptions): End | null {
  const { endsAtMs, jwt, lacksZone, seconds } = lifetime
  if (endsAtMs === null) return null
  const latestMs = options.savedAtMs + (seconds ?? Infinity) * 1_000
  // The file was written in a zone that is neither UTC nor this machine's.
  const isTooLate = lacksZone && options.reader !== "follow" && endsAtMs > latestMs + ZONE_STEP_MS
  return { endsAtMs: Math.min(isTooLate ? latestMs : endsAtMs, endOfJwt(jwt, options)), lacksZone }
}

/** `exp` is by the server's clock. If this machine's is fast, each new token would seem expired. */
function endOfJwt(jwt: Lifetime["jwt"], { reader, savedAtMs }: SavedTokenOptions): number {
  if (jwt === null) return Infinity
  const { endsAtMs, seconds } = jwt
  if (reader === "import") return endsAtMs
  if (seconds === null) return endsAtMs > savedAtMs + 2 * CLOCK_TOLERANCE_MS ? endsAtMs : Infinity
  const byFileMs = savedAtMs + seconds * 1_000
  return reader === "file" ? byFileMs : Math.max(byFileMs, endsAtMs)
}

function endByLifetime(object: JsonObject, lifetime: Lifetime, options: SavedTokenOptions): End {
  const { names, reader, savedAtMs } = options
  const { jwt, seconds } = lifetime
  const byJwt = { endsAtMs: jwt?.endsAtMs ?? null, lacksZone: false }
  if (seconds === null) return byJwt
  const lifetimeMs = seconds * 1_000
  // Only a doubtful start says that the token had expired when it was saved.
  const isUnlikely = ({ latestMs, ms }: Start): boolean =>
    ms + lifetimeMs < savedAtMs && latestMs + lifetimeMs >= savedAtMs
  const [start] = startsIn(object, names)
    .filter((one) => (reader !== "follow" && jwt === null) || !isUnlikely(one))
    .sort((a, b) => a.ms - b.ms)
  if (start === undefined) return byJwt
  const byLifetimeMs = Math.min(start.ms, savedAtMs) + lifetimeMs
  return { endsAtMs: Math.min(byLifetimeMs, byJwt.endsAtMs ?? Infinity), lacksZone: !start.hasZone }
}

/**
 * Returns the times without a zone as local times if the file's time rules out UTC, and none
 * otherwise.
 */
function localTimesIn(
  object: JsonObject,
  seconds: number | null,
  { names, savedAtMs }: SavedTokenOptions,
): SavedTokens["localTimes"] {
  const { expiry, issued } = savedNames(object, names)
  const lifetimeMs = (seconds ?? Infinity) * 1_000
  const dates = Object.entries(object).flatMap(([name, value]): [string, DateText][] => {
    const date = typeof value === "string" && !/utc$/i.test(name) ? matchDate(value.trim()) : null
    return date?.offsetMs === null && date.spans.hour !== undefined ? [[name, date]] : []
  })
  const isLocal = dates.some(([name, { localMs, wallMs }]) => {
    if (!issued.includes(name) && !expiry.includes(name)) return false
    // How long after the file's time the token was issued, by each reading.
    const ifIssuedThenMs = savedAtMs + (issued.includes(name) ? 0 : lifetimeMs)
    const [asUtcMs, asLocalMs] = [wallMs - ifIssuedThenMs, localMs - ifIssuedThenMs]
    if (asUtcMs > ZONE_STEP_MS) return asLocalMs <= ZONE_STEP_MS
    // An expired token may be saved again with other settings, so local time has to fit exactly.
    return asUtcMs < -lifetimeMs && Math.abs(asLocalMs) <= CLOCK_TOLERANCE_MS
  })
  return Object.fromEntries(isLocal ? dates.map(([name, { localMs }]) => [name, localMs]) : [])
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
  return Math.abs(localMs - ms) <= ZONE_MS_MAX && (seconds * 1_000) % ZONE_STEP_MS === 0
}
