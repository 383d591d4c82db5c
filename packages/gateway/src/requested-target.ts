/**
 * Decides which of the login's tokens a program gets if it names a `scope`, `resource` or
 * `audience` when it refreshes. The login itself is never narrowed.
 */

import type { TokenTarget } from "#oauth/targets"
import type { LoginFacts } from "#plugin/handover"
import type { OAuthForm } from "./oauth-form.ts"

/** Scopes that say what the server's response contains, not what an API allows. */
const NO_RIGHTS: ReadonlySet<string> = new Set(["openid", "offline_access", "email", "profile"])

/**
 * Returns the target whose token the program gets. If the login names APIs, the requested one must
 * be among them. Scopes that no target has are ignored.
 *
 * @param scope the scope of the login's first token.
 * @returns null for the login's first token; `unknown` if the login names APIs, but not this one.
 */
export function targetForRequest(
  form: OAuthForm,
  { target: first, targets = [] }: LoginFacts,
  scope: string | null,
): TokenTarget | null | "unknown" {
  const all = first === undefined ? targets : [first, ...targets]
  const chosen = (found: TokenTarget | undefined): TokenTarget | null =>
    found === undefined || found === first ? null : found
  const words = rightsIn(textIn(form, "scope"))
  const api = textIn(form, "resource") || textIn(form, "audience")
  if (api !== "") {
    const named = all.filter(({ audience, resource }) => audience === api || resource === api)
    if (named.length > 0)
      return chosen(words.length === 0 ? named[0] : (targetWithScopes(named, words) ?? named[0]))
    return all.some(({ audience, resource }) => audience ?? resource) ? "unknown" : null
  }
  if (words.length === 0) return null
  const exact = all.find((one) => isSameSet(rightsIn(one.scope), words))
  if (exact !== undefined) return chosen(exact)
  const has = rightsIn(scope)
  return words.every((word) => has.includes(word)) ? null : chosen(targetWithScopes(all, words))
}

/** True if the program names scopes, and the token has all of them and more. */
export function requestsNarrowerScope(form: OAuthForm, scope: string): boolean {
  const asked = split(textIn(form, "scope"))
  const has = split(scope)
  return asked.length > 0 && asked.every((word) => has.includes(word)) && !isSameSet(asked, has)
}

/** Returns the target with the fewest scopes among those that have all of these. */
function targetWithScopes(
  targets: readonly TokenTarget[],
  words: readonly string[],
): TokenTarget | undefined {
  return targets
    .filter(({ scope }) => words.every((word) => rightsIn(scope).includes(word)))
    .toSorted((a, b) => rightsIn(a.scope).length - rightsIn(b.scope).length)[0]
}

function rightsIn(scope: string | null | undefined): readonly string[] {
  return split(scope ?? "").filter((word) => !NO_RIGHTS.has(word))
}

function split(scope: string): readonly string[] {
  return [...new Set(scope.split(/[ ,]+/).filter((word) => word !== ""))]
}

function isSameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((word) => b.includes(word))
}

/** Returns an empty text if the program doesn't send this parameter. */
function textIn(form: OAuthForm, name: string): string {
  const value = form[name]
  return typeof value === "string" ? value : ""
}
