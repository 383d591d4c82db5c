/** Prepares URLs for messages. An endpoint's query may contain a key, as at Azure Functions. */

import { quote } from "./errors.ts"

/** Replaces the query with `?...`. Also takes a text that isn't a valid URL. */
export function hideQuery(url: string): string {
  return url.replace(/\?.*/s, "?...")
}

/** Completes a hint whose URL the user has to copy, if its query is hidden. */
export function withQueryAdvice(hint: string): string {
  return hint.includes("?...") ? `${hint}. Put the URL's query back in place of \`?...\`` : hint
}

export function quoteUrl(url: string): string {
  return quote(hideQuery(url), 256)
}
