/** Finds the new refresh token in a response that is not one plain JSON object or form. */

import { parseJson, canonicalFieldName, tokenFields } from "./fields.ts"

/** The names of members that hold a whole token response, and not another service's tokens. */
const ENVELOPE = /^(?:|data|results?|tokens?|session|body|payload|response|auth)$/

interface Scope {
  readonly depth: number
  /** True at the top level, and inside nothing but envelopes. */
  readonly isOwn: boolean
  accesstoken?: unknown
  refreshtoken?: unknown
}

/**
 * Returns the refresh token of a response that is cut off, has other text around its JSON, or has
 * several envelopes. It belongs to the outermost object with tokens, because a nested one may be
 * another service's. A token of which only a part arrived is not returned.
 */
export function salvagedToken(body: string, isCutOff: boolean): unknown {
  let best: Scope | undefined
  for (const scope of scopesWithTokens(body)) {
    // After a cut, the response's own tokens may be missing.
    if (!scope.isOwn && (isCutOff || !scope.accesstoken)) continue
    const isBetter =
      scope.depth === best?.depth ? !best.refreshtoken : scope.depth < (best?.depth ?? Infinity)
    if (isBetter) best = scope
  }
  if (best) return best.refreshtoken
  return /^[\w-]+=/.test(body)
    ? tokenFields(body.slice(0, body.lastIndexOf("&") + 1))["refreshtoken"]
    : undefined
}

/**
 * Reads each character once. Text between JSON objects is skipped, because its quotes may be odd.
 */
function scopesWithTokens(text: string): ReadonlySet<Scope> {
  const start = /\{\s*"/g
  const part = /("[^"\\]*(?:\\[^]?[^"\\]*)*"?)(\s*:)?|[{}[\],]/g
  const found = new Set<Scope>()
  for (let first; (first = start.exec(text));) {
    const open: Scope[] = []
    let name = ""
    part.lastIndex = first.index
    do {
      const [all, quoted, colon] = part.exec(text) ?? []
      if (all === undefined) return found
      const scope = open.at(-1)
      if (all === "{" || all === "[")
        open.push({ depth: open.length, isOwn: (scope?.isOwn ?? true) && ENVELOPE.test(name) })
      else if (all === "}" || all === "]") open.pop()
      else if (scope && quoted && !colon && (name === "accesstoken" || name === "refreshtoken")) {
        scope[name] = parseJson(quoted)
        found.add(scope)
      }
      name = quoted && colon ? canonicalFieldName(quoted.slice(1, -1)) : ""
    } while (open.length > 0)
    start.lastIndex = part.lastIndex
  }
  return found
}
