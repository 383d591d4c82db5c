/** Decides to which origins `session.fetch` sends the access token, in Node and in browsers. */

import { tryOrNull, quote, usageError } from "../../core/base/errors.ts"
import { isLoopback } from "../../core/oauth/loopback.ts"
import { warnOnce } from "./warn-once.ts"

/** Null if the application has named no origins. */
export type Origins = ReadonlySet<string> | null

/** Marks the options of a request whose origin the caller has checked against a list of its own. */
export const IS_ORIGIN_CHECKED: unique symbol = Symbol.for("quorate origin checked")

/** Reads the option `origins`. @throws QuorateError `INVALID_OPTIONS`. */
export function parseOrigins(given: unknown): Origins {
  if (given === undefined) return null
  const origins = Array.isArray(given) ? given.map(originOf) : [null]
  if (origins.every((origin) => origin !== null)) return new Set(origins)
  const problem = "origins: must be a list such as [https://api.example.com], without paths or *"
  throw usageError("INVALID_OPTIONS", `the options are invalid: ${problem}`)
}

/** A path is rejected, because it would suggest a restriction that doesn't exist. */
function originOf(given: unknown): string | null {
  const url = tryOrNull(() => new URL(String(given)))
  if (url === null || !/^https?:\/\/[^*]+$/.test(url.origin)) return null
  return url.href.replace(/\/$/, "") === url.origin ? url.origin : null
}

/**
 * Returns a function to call before each request that gets the token. With `origins` it throws
 * `USAGE` for any other origin. Without, it only warns.
 */
export function originGuard(origins: Origins): (target: string, init: object) => void {
  let first: string | undefined
  return (target, init) => {
    const url = tryOrNull(() => new URL(target, page.location?.href))
    if (origins !== null) {
      if (url !== null && origins.has(url.origin)) return
      const message = `${url ? quote(url.origin) : "an invalid URL"} may not get the access token`
      throw usageError("USAGE", message, "add it to `origins`, or use the global `fetch`")
    }
    // `fetch` reports an invalid URL.
    if (url === null) return
    if (url.protocol === "http:" && !isLoopback(url.hostname))
      warnAbout("over plain HTTP", url, "QUORATE_PLAIN_HTTP")
    if (!(IS_ORIGIN_CHECKED in init) && url.origin !== (first ??= url.origin))
      warnAbout("to a second origin", url, "QUORATE_SECOND_ORIGIN")
  }
}

function warnAbout(problem: string, { origin }: URL, code: string): void {
  const message = `session.fetch sends the access token ${problem}: ${quote(origin)}`
  warnOnce(`${message}. List those that may get it in the option \`origins\``, code)
}

/** In a page, a relative URL is resolved against its address. */
const page = globalThis as { readonly location?: { readonly href: string } }
