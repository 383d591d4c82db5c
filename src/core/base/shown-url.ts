/**
 * Prepares URLs for output. A query may contain a key, as at Azure Functions and many MCP servers,
 * and the user part may contain a password or a token.
 */

import { quote } from "./errors.ts"

/** The scheme, all up to the last `@`, and the rest. */
const PARTS = /^([^/?@]*:\/\/)?(.*@)?(.*)$/s

/**
 * Replaces the query with `?...`, and all before the last `@` with `...`. An unescaped `/` or `?` in
 * a password would make URL parsers take the rest of it for a path or a query. Every URL that a user
 * gave passes through here on its way to an output. Also takes a text that isn't a valid URL.
 */
export function shownUrl(url: string): string {
  const [, scheme = "", user = "", rest = ""] = PARTS.exec(url) ?? []
  // What follows that `@` may be the rest of a query.
  if (user.includes("?")) return `${scheme}...`
  return `${scheme}${user === "" ? "" : "...@"}${rest.replace(/\?.*/s, "?...")}`
}

export function quoteUrl(url: string): string {
  return quote(shownUrl(url), 256)
}

/** For a value that may be a URL or a name, such as an audience or a client ID. */
export function shownIfUrl(value: string): string {
  return value.includes("://") ? shownUrl(value) : value
}

/** True if the text has a URL of which {@link shownUrl} has hidden a part. */
export function hasHiddenPart(text: string): boolean {
  return /(?:\?|\/\/)\.\.\./.test(text)
}

/** @param place completes "copy the whole URL from". */
export function wholeUrlAdvice(place: string): string {
  return `\`...\` hides a part of the URL that may be secret: copy the whole URL from ${place}`
}

/** Completes a hint whose URL the user has to copy, if a part of that URL is hidden. */
export function withUrlAdvice(hint: string, place: string): string {
  return hasHiddenPart(hint) ? `${hint}. ${wholeUrlAdvice(place)}` : hint
}
