/** Decides to which origins `session.fetch` sends the access token, in Node and in browsers. */

import { tryOrNull, quote, usageError } from "../../core/base/errors.ts"

/** Null if the application has named no origins. */
export type Origins = ReadonlySet<string> | null

/** In a list of origins, stands for every HTTPS origin. */
export const ANY_HTTPS_ORIGIN = "https://*"

/** Marks the options of a request whose origin the caller has checked against a list of its own. */
export const IS_ORIGIN_CHECKED: unique symbol = Symbol.for("quorate origin checked")

/** Reads the option `origins`. @throws QuorateError `INVALID_OPTIONS`. */
export function parseOrigins(given: unknown): Origins {
  if (given === undefined) return null
  const origins = Array.isArray(given) ? given.map(originOf) : [null]
  if (origins.every((origin) => origin !== null)) return new Set(origins)
  const problem =
    "origins: must be a list such as [https://api.example.com], without paths. " +
    `The only pattern is ${ANY_HTTPS_ORIGIN}`
  throw usageError("INVALID_OPTIONS", `the options are invalid: ${problem}`)
}

/** A path is rejected, because it would suggest a restriction that doesn't exist. */
function originOf(given: unknown): string | null {
  if (given === ANY_HTTPS_ORIGIN) return given
  const url = tryOrNull(() => new URL(String(given)))
  if (url === null || !/^https?:\/\/[^*]+$/.test(url.origin)) return null
  return url.href.replace(/\/$/, "") === url.origin ? url.origin : null
}

export function includesOrigin(origins: ReadonlySet<string>, origin: string): boolean {
  return origins.has(origin) || (origins.has(ANY_HTTPS_ORIGIN) && origin.startsWith("https://"))
}

/** Called before each request. @throws QuorateError `USAGE` if it may not get the token. */
export function checkOrigin(origins: Origins, target: string, init: object): void {
  const origin = tryOrNull(() => new URL(target, page.location?.href).origin)
  if (origin === null) throw usageError("USAGE", "`fetch` needs a valid, absolute URL")
  if (origins === null ? IS_ORIGIN_CHECKED in init : includesOrigin(origins, origin)) return
  const hint =
    origins === null
      ? `if it is your API, open the session with \`origins: [${quote(origin)}]\``
      : "add it to `origins`, or use the global `fetch`"
  throw usageError("USAGE", `${quote(origin)} may not get the access token`, hint)
}

/** In a page, a relative URL is resolved against its address. */
const page = globalThis as { readonly location?: { readonly href: string } }
