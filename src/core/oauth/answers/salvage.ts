/**
 * Finds the fields of a token response in text that isn't valid JSON, because it was truncated, or
 * has an extra comma or leading text. After a 200, the old refresh token no longer works. So if the
 * text contains a complete `"refresh_token":"..."`, it must be found, whatever is wrong around it.
 * `core/oauth/answers/outcome.ts` decides whether to use the fields.
 */

import { parseJson, type JsonObject } from "../json.ts"

/**
 * V8 fails at a string with millions of escapes, which no token has. So such a string counts as
 * unfinished.
 */
const STRING = String.raw`"[^"\\]*(?:\\[^][^"\\]*){0,1000000}"`
/**
 * A number only counts if something follows it. Otherwise `36` could be the beginning of `3600`.
 */
const NUMBER = String.raw`-?\d+(?:\.\d+)?(?=\s*[,}\]])`
/**
 * A string with the text or number that it names, any other string, a bracket, or the quotation
 * mark of an unfinished string.
 */
const PART = new RegExp(`(${STRING})(?:\\s*:\\s*(${STRING}|${NUMBER}))?|[{}[\\]"]`, "g")
/**
 * How many unfinished strings to accept. For each one the rest of the text is searched for its end,
 * so without a limit a server could keep this process busy for hours.
 */
const BROKEN_STRINGS_MAX = 64
/**
 * How many fields to keep, which is far more than a response has. After that only tokens are kept,
 * so that a long response can't fill the memory.
 */
const MEMBERS_MAX = 1_000

/**
 * Returns every `"name": "text"` and `"name": number` in the text. If a name occurs more than once,
 * the outermost field counts, and the last one if there are several on that level, as in
 * JSON.parse. Text inside a string is never taken for a field, and neither is a nested refresh
 * token if the access token is at the top level, because it is another service's.
 */
export function salvageFields(text: string): JsonObject {
  const fields = new Map<string, { readonly depth: number; readonly value: unknown }>()
  let depth = 0
  let broken = 0
  for (const [part, name, raw] of text.matchAll(PART)) {
    if (part === "{" || part === "[") depth += 1
    else if (part === "}" || part === "]") depth -= 1
    else if (part === '"') broken += 1
    if (broken === BROKEN_STRINGS_MAX) break
    if (name === undefined || raw === undefined) continue
    const [key, value] = [parseJson(name), parseJson(raw)]
    if (typeof key !== "string" || value === undefined) continue
    if (fields.size >= MEMBERS_MAX && !/^\w{0,32}token$/i.test(key)) continue
    const other = fields.get(key)
    if (other === undefined || depth <= other.depth) fields.set(key, { depth, value })
  }
  const [access, refresh] = [fields.get("access_token"), fields.get("refresh_token")]
  if (access?.depth === 1 && refresh && refresh.depth > 1) fields.delete("refresh_token")
  return Object.fromEntries([...fields].map(([key, { value }]) => [key, value]))
}
