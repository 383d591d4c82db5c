/**
 * Checks objects with a table of their fields. IPC clients and web pages use this file, because zod
 * would take too long to load there. Every check throws only FrameError `invalid`, with the name of
 * the field.
 */

import { FrameError } from "./errors.ts"

const LIST_MAX = 256

export type Fields = Readonly<Record<string, unknown>>
/** Returns `value`, the content of the field `where`, if it is a T. */
export type Check<T> = (value: unknown, where: string) => T

export function checkIsObject(value: unknown, where: string): Fields {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Fields
  throw new FrameError("invalid", where)
}

/**
 * Checks an object with a table that has each field of T. Other fields are dropped, because a later
 * release may send more.
 */
export function shape<T extends object>(table: {
  readonly [F in keyof T]-?: Check<T[F]>
}): Check<T> {
  const checks = Object.entries<Check<unknown>>(table)
  return (value, where) => {
    const from = checkIsObject(value, where)
    const to: Record<string, unknown> = {}
    for (const [name, check] of checks) {
      const field = check(from[name], name)
      if (field !== undefined) to[name] = field
    }
    return to as T
  }
}

export function checkFromPredicate<T>(isValid: (value: unknown) => boolean): Check<T> {
  return (value, where) => {
    if (isValid(value)) return value as T
    throw new FrameError("invalid", where)
  }
}

export function textUpTo(max: number): Check<string> {
  return checkFromPredicate((value) => typeof value === "string" && value.length <= max)
}

export const text: Check<string> = textUpTo(2_048)
export const shortText: Check<string> = textUpTo(64)
export const longText: Check<string> = textUpTo(65_536)
export const count: Check<number> = checkFromPredicate(
  (value) => Number.isSafeInteger(value) && Number(value) >= 0,
)
export const finite: Check<number> = checkFromPredicate(Number.isFinite)
export const flag: Check<boolean> = checkFromPredicate((value) => typeof value === "boolean")
export const bytes: Check<Uint8Array> = checkFromPredicate((value) => value instanceof Uint8Array)

export function oneOf<T extends string>(...values: readonly T[]): Check<T> {
  return checkFromPredicate((value) => values.some((allowed) => allowed === value))
}

export function orNull<T>(check: Check<T>): Check<T | null> {
  return (value, where) => (value === null ? null : check(value, where))
}

/** A field that may be absent. Null counts as absent, because `undefined` is sent as null. */
export function maybe<T>(check: Check<T>): Check<T | undefined> {
  return (value, where) => orNull(check)(value ?? null, where) ?? undefined
}

export function listOf<T>(check: Check<T>): Check<readonly T[]> {
  return (value, where) => {
    if (Array.isArray(value) && value.length <= LIST_MAX)
      return value.map((item: unknown) => check(item, where))
    throw new FrameError("invalid", where)
  }
}
