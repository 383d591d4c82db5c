/** Reads the dates in a tool's file, and writes a new time in the form of the one it replaces. */

import { UNIX_SECONDS_MAX } from "../../../../src/core/oauth/answers/lifetime.ts"
import { type DateText, matchDate } from "../../../../src/core/oauth/dates.ts"
import type { TokenFields } from "./types.ts"

type TimeForm = TokenFields["time"]

/**
 * A regional date is in local time. An ISO date without a zone is in UTC, unless `form` says no.
 */
function isLocal({ isRegional, offsetMs }: DateText, form: TimeForm): boolean {
  return offsetMs === null && (isRegional || form === "local")
}

const localOffsetMs = (atMs: number): number => -new Date(atMs).getTimezoneOffset() * 60_000

/**
 * Returns a date in local time as epoch ms, and any other value as it is.
 *
 * @param nearMs decides whether `3/4/2030` is in March or in April.
 */
export function resolveLocalTime(value: unknown, form: TimeForm, nearMs: number): unknown {
  const date = typeof value === "string" ? matchDate(value.trim(), nearMs) : null
  if (date === null || !isLocal(date, form)) return value
  return Math.max(0, date.localMs)
}

/** Returns `atMs` in the same form as `old`. `nearMs` is as for {@link resolveLocalTime}. */
export function formatTimeLikeOriginal(
  old: unknown,
  atMs: number,
  form: TimeForm,
  nearMs: number,
): unknown {
  const number = typeof old === "string" && /^\d+(?:\.\d+)?$/.test(old.trim()) ? Number(old) : old
  if (form === "iso" || form === "local" || (form === undefined && typeof number === "string"))
    return dateLike(typeof number === "string" ? number.trim() : "", atMs, form, nearMs)
  let unit = form === "milliseconds" ? 1 : 1_000
  // Some files have milliseconds, microseconds or nanoseconds.
  if (form === undefined && typeof number === "number")
    for (let rest = number; rest > UNIX_SECONDS_MAX; rest /= 1_000) unit /= 1_000
  const time = Math.floor(atMs / unit)
  return typeof old === "string" && typeof number === "number" ? String(time) : time
}

function dateLike(old: string, atMs: number, form: TimeForm, nearMs: number): string {
  if (old.startsWith("/Date(")) return old.replace(/\d+/, String(Math.floor(atMs)))
  const date = matchDate(old, nearMs)
  // A day without a time can't hold the expiry of an access token.
  if (date?.spans.hour === undefined) {
    if (old.endsWith("GMT")) return new Date(atMs).toUTCString()
    if (form !== "local") return new Date(atMs).toISOString()
    return new Date(atMs + localOffsetMs(atMs)).toISOString().slice(0, 19)
  }
  const wall = new Date(atMs + (isLocal(date, form) ? localOffsetMs(atMs) : (date.offsetMs ?? 0)))
  const [year = "", month = "", day = "", hour = "", minute = "", second = "", ms = ""] = wall
    .toISOString()
    .split(/\D/)
  const { spans } = date
  const hasAmPm = spans.half !== undefined
  const oldTexts = [spans.month, spans.day, spans.hour].map((span) => old.slice(...(span ?? [])))
  const isPadded =
    oldTexts.some((text) => text.startsWith("0")) ||
    (!hasAmPm && oldTexts.every((text) => text.length === 2))
  const digits = (text: string): string => (isPadded ? text.padStart(2, "0") : String(Number(text)))
  const parts: Readonly<Record<string, (before: string) => string>> = {
    year: () => year,
    month: () => digits(month),
    day: () => digits(day),
    hour: () => digits(hasAmPm ? String(Number(hour) % 12 || 12) : hour),
    minute: () => minute,
    second: () => second,
    fraction: ({ length }) => ms.padEnd(length, "0").slice(0, length),
    half: (before) => (/^[ap]/.test(before) ? "ap" : "AP").charAt(Number(hour) < 12 ? 0 : 1),
  }
  return Object.entries(spans)
    .sort(([, a], [, b]) => b[0] - a[0])
    .reduce((text, [name, [from, to]]) => {
      const before = old.slice(from, to)
      return text.slice(0, from) + (parts[name]?.(before) ?? before) + text.slice(to)
    }, old)
}
