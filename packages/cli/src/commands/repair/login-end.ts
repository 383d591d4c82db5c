/** Says why the last login ended, as far as the record of who did what can tell. */

import type { AuditLine } from "#admin/audit"
import { durationText } from "../../terminal/text.ts"

/** Two logins that the server ended after nearly the same time show a rule of the server. */
const SAME_AGE = 0.05

export interface LoginEnd {
  readonly atMs: number
  /** How long the login had lasted, in ms. Null if its beginning isn't in the record any more. */
  readonly ageMs: number | null
  /**
   * - `logged-out`: a device ended the login.
   * - `lifetime`: the server ends every login after this time.
   * - `repeated`: quorate sent the refresh token again, because the first response was lost.
   * - `elsewhere`: something outside quorate ended the login.
   */
  readonly because: "logged-out" | "lifetime" | "repeated" | "elsewhere"
}

/** Returns null if no login has ended. */
export function lastLoginEnd(lines: readonly AuditLine[]): LoginEnd | null {
  const ends = lines
    .filter(({ what }) => what === "rejected" || what === "logout")
    .map((line) => ({ line, ageMs: ageAt(lines, line) }))
  const last = ends.at(-1)
  if (last === undefined) return null
  const { ageMs, line } = last
  const end = (because: LoginEnd["because"]): LoginEnd => ({ atMs: line.atMs, ageMs, because })
  if (line.what === "logout") return end("logged-out")
  const before = lines.slice(0, lines.indexOf(line)).toReversed()
  const newest = before.find(({ what }) => ["in-doubt", "result", "login"].includes(what))
  if (newest?.what === "in-doubt") return end("repeated")
  const isUsual = ends
    .slice(0, -1)
    .some(
      (one) =>
        one.line.what === "rejected" &&
        one.ageMs !== null &&
        ageMs !== null &&
        Math.abs(one.ageMs - ageMs) < ageMs * SAME_AGE,
    )
  return end(isUsual ? "lifetime" : "elsewhere")
}

function ageAt(lines: readonly AuditLine[], end: AuditLine): number | null {
  const login = lines.slice(0, lines.indexOf(end)).findLast(({ what }) => what === "login")
  return login === undefined ? null : end.atMs - login.atMs
}

/** Returns the cause in words, and who can change that. */
export function loginEndReason({ ageMs, because }: LoginEnd): string {
  const after = ageMs === null ? "" : ` after ${durationText(ageMs)}`
  switch (because) {
    case "logged-out":
      return "The last login ended because one of your devices logged out."
    case "lifetime":
      return `The server expires every login${after}. Only its administrator can change that.`
    case "repeated":
      return "The last login ended because the response to a refresh was lost. The server treated the retry as token theft."
    case "elsewhere":
      return `The server revoked the last login${after}, and not because of your devices. Either the password was changed, an administrator revoked the login, or a program used it without quorate. If this always happens after the same time, the server limits the lifetime of logins, and only its administrator can change that.`
    default:
      return because satisfies never
  }
}
