/**
 * Reads dates from HTTP headers and from files that other programs write. `Date.parse` alone also
 * accepts texts that aren't dates, and each platform accepts other ones. So it only gets forms that
 * it reads everywhere.
 */

// Only for its calendar. The rules in `src/core` don't ask what time it is.
declare const Date: { parse(text: string): number; UTC(year: number, month: number): number }

const MONTHS = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ")
/** The three forms of an HTTP date (RFC 9110 §5.6.7). The last two are obsolete. */
const HTTP_DATES = [
  /^[A-Za-z]{3}, (?<day>\d{2}) (?<month>[A-Z][a-z]{2}) (?<year>\d{4}) (?<time>\d{2}:\d{2}:\d{2}) GMT$/,
  /^[A-Za-z]{6,9}, (?<day>\d{2})-(?<month>[A-Z][a-z]{2})-(?<year>\d{2}) (?<time>\d{2}:\d{2}:\d{2}) GMT$/,
  /^[A-Za-z]{3} (?<month>[A-Z][a-z]{2}) {1,2}(?<day>\d{1,2}) (?<time>\d{2}:\d{2}:\d{2}) (?<year>\d{4})$/,
]

/** Reads an HTTP date in any of its three forms. Returns epoch ms, or null for any other text. */
export function parseHttpDate(text: string): number | null {
  const fields = HTTP_DATES.map((form) => form.exec(text)?.groups).find((found) => found)
  if (fields === undefined) return null
  const { day, month = "", time } = fields
  // A year with two digits is in this century. That form is obsolete, so no server will use it in
  // the next one.
  const year = `20${fields["year"]}`.slice(-4)
  const ms = Date.parse(`${day} ${month} ${year} ${time} GMT`)
  // 30 February would be a day in March.
  return ms < Date.UTC(Number(year), MONTHS.indexOf(month) + 1) ? ms : null
}

const TIME = String.raw`(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?`
const ZONE = String.raw`(?: ?(?<zone>Z|UTC|GMT|[+-]\d\d(?::?\d\d)?))?`
/**
 * RFC 3339 and its relatives: with a space instead of the T, without a zone, or with the zone's
 * name and the monotonic clock that Go and Java append.
 */
const ISO = new RegExp(
  String.raw`^(?<year>\d{4})[-/](?<month>\d\d)[-/](?<day>\d\d)(?:[T ]${TIME})?${ZONE}(?:(?<=[+-]\d{4}) (?:[A-Z]{3,5}|[+-]\d{2,4})| UTC| m=[^\s[]+|\[[^\s\]]+\])*$`,
  "di",
)
/**
 * The forms that .NET and PowerShell write by default: `3/14/2030 9:26:53 AM`, `14.03.2030 09:26`.
 */
const REGIONAL = new RegExp(
  String.raw`^(?<first>\d\d?)(?<mark>[/.])(?<middle>\d\d?)\k<mark>(?<year>\d{4}),? ${TIME}(?:\s(?<half>[AP])M)?${ZONE}$`,
  "di",
)

type Span = readonly [from: number, to: number]

export interface DateText {
  /** The date and time as written, read as UTC, in epoch ms. Fractions of a second are dropped. */
  readonly wallMs: number
  /** The same, read in this machine's time zone. */
  readonly localMs: number
  /** The offset of its time zone. Null if it has none. */
  readonly offsetMs: number | null
  /** True if it is in the form of a country, with the year last. */
  readonly isRegional: boolean
  /** Where `year`, `month`, `day`, `hour` and so on are in the text. */
  readonly spans: Readonly<Record<string, Span>> & { readonly [name in Part]?: Span }
}
type Part = "month" | "day" | "hour" | "half"

/**
 * @param nearMs a time close to the date. `3/4/2030` is in March in some countries and in April in
 *   others, so without it such a date is not accepted.
 */
export function matchDate(text: string, nearMs: number | null = null): DateText | null {
  const match = ISO.exec(text) ?? REGIONAL.exec(text)
  const found = Object.entries(match?.indices?.groups ?? {}).filter(([, span]) => span)
  const { first, middle, ...spans } = Object.fromEntries(found)
  if (match === null) return null
  if (first === undefined || middle === undefined) return dateAt(text, spans, false)
  const dayFirst = dateAt(text, { ...spans, day: first, month: middle }, true)
  if (match.groups?.["mark"] === ".") return dayFirst
  const monthFirst = dateAt(text, { ...spans, month: first, day: middle }, true)
  if (dayFirst === null || monthFirst === null) return dayFirst ?? monthFirst
  if (dayFirst.wallMs === monthFirst.wallMs) return "half" in spans ? monthFirst : dayFirst
  if (nearMs === null) return null
  const distance = ({ wallMs }: DateText): number => Math.abs(wallMs - nearMs)
  return distance(dayFirst) < distance(monthFirst) ? dayFirst : monthFirst
}

function dateAt(text: string, spans: DateText["spans"], isRegional: boolean): DateText | null {
  const part = (name: string): string => text.slice(...(spans[name] ?? [0, 0]))
  const half = part("half").toUpperCase()
  const hour = half === "" ? part("hour") : (Number(part("hour")) % 12) + (half === "P" ? 12 : 0)
  const two = (value: string | number): string => String(value).padStart(2, "0")
  const day = `${part("year")}-${two(part("month"))}-${two(part("day"))}`
  const time = `${day}T${two(hour)}:${two(part("minute"))}:${two(part("second"))}`
  const [wallMs, localMs] = [Date.parse(`${time}Z`), Date.parse(time)]
  if (Number.isNaN(wallMs)) return null
  const [, sign = "", hours = 0, minutes = 0] = /^([+-])(\d\d):?(\d\d)?/.exec(part("zone")) ?? []
  const offsetMs = (sign === "-" ? -60_000 : 60_000) * (Number(hours) * 60 + Number(minutes))
  const hasZone = part("zone") !== "" || text.includes(" UTC")
  return { wallMs, localMs, offsetMs: hasZone ? offsetMs : null, isRegional, spans }
}

export interface ParsedDate {
  /** Epoch ms. */
  readonly ms: number
  /** False if there was no time zone and the date was read as UTC. */
  readonly hasZone: boolean
}

/** Reads a date in any form of {@link matchDate} that has only one meaning. */
export function parseDate(text: string): ParsedDate | null {
  const date = matchDate(text)
  return date && { ms: date.wallMs - (date.offsetMs ?? 0), hasZone: date.offsetMs !== null }
}
