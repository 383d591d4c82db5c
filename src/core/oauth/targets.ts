/**
 * Handles targets. A target says which API an access token is for. One login can get tokens for
 * several APIs, with one refresh for each. This file checks the targets that callers ask for, and
 * decides with which parameters a refresh asks for them.
 */

import { shownIfUrl } from "../base/shown-url.ts"
import type { Parsed } from "../base/loose-json.ts"
import {
  checkedRefreshParameters,
  resourceProblem,
  resourcesOf,
  type RefreshParameterOptions,
} from "./refresh-parameters.ts"
import type { RefreshParameters } from "./types.ts"

/**
 * Identifies the API that a token is for, as its authorization server expects. At least one field
 * must be set.
 */
export interface TokenTarget {
  /** The API's resource indicator, an absolute URI (RFC 8707). */
  readonly resource?: string | undefined
  /**
   * The API's identifier, for a server that uses the `audience` parameter instead of `resource`.
   */
  readonly audience?: string | undefined
  /** A subset of the login's scopes, or the API's own scopes, separated by spaces. */
  readonly scope?: string | undefined
}

type Parameters = RefreshParameters["parameters"]

const NAMES = ["resource", "audience", "scope"] as const
/** How many tokens fit into a log entry in addition to the first one. */
const TARGETS_MAX = 16
const LENGTH_MAX = 8_192

/**
 * Checks a target. Returns it without absent fields and with sorted scopes, or null if it has no
 * fields.
 */
export function readTarget(given: TokenTarget): Parsed<TokenTarget | null> {
  const target: { -readonly [K in keyof TokenTarget]: string } = {}
  for (const name of NAMES) {
    const value = given[name]
    if (value === undefined) continue
    const problem = problemOfParameter(name, value)
    if (problem !== null) return { ok: false, problem: `${name}: ${problem}` }
    target[name] = name === "scope" ? sortedScopes(value) : value
  }
  return { ok: true, value: Object.keys(target).length === 0 ? null : target }
}

/** Checks the targets of a login. */
export function readTargets(given: readonly TokenTarget[]): Parsed<readonly TokenTarget[]> {
  const checked = new Map<string, TokenTarget>()
  if (!Array.isArray(given)) return { ok: false, problem: "targets: must be a list" }
  for (const one of given) {
    const read = readTarget(one)
    if (!read.ok) return { ok: false, problem: `targets: ${read.problem}` }
    if (read.value === null) {
      return { ok: false, problem: "targets: each must have a resource, an audience or a scope" }
    }
    checked.set(keyOfTarget(read.value), read.value)
  }
  if (checked.size > TARGETS_MAX) {
    return { ok: false, problem: `targets: a login can have at most ${TARGETS_MAX}` }
  }
  if ([...checked.keys()].join("").length > LENGTH_MAX) {
    return { ok: false, problem: `targets: must not have more than ${LENGTH_MAX} characters` }
  }
  return { ok: true, value: [...checked.values()] }
}

function problemOfParameter(name: (typeof NAMES)[number], value: unknown): string | null {
  if (name === "resource") return resourceProblem(value)
  if (typeof value !== "string" || value.trim() === "") return "must not be empty"
  return /^[\x20-\x7e]+$/.test(value) ? null : "must be printable ASCII"
}

function sortedScopes(scope: string): string {
  return [...new Set(scope.trim().split(/ +/))].toSorted().join(" ")
}

/** Returns a text that identifies a target. */
export function keyOfTarget({ audience, resource, scope }: TokenTarget): string {
  return JSON.stringify([resource ?? null, audience ?? null, scope ?? null])
}

export function isSameTarget(a: TokenTarget | null, b: TokenTarget | null): boolean {
  return a === null || b === null ? a === b : keyOfTarget(a) === keyOfTarget(b)
}

/** Returns the name of a target for users. */
export function nameOfTarget({ audience, resource, scope }: TokenTarget): string {
  return shownIfUrl(resource ?? audience ?? scope ?? "")
}

/**
 * Returns the target of the login's first access token, which is the first target if that names an
 * API. Null if the first target has only a scope, because the first token is then for everything
 * that the login may do.
 */
function firstTarget(targets: readonly TokenTarget[]): TokenTarget | null {
  const [first = {}] = targets
  return first.resource === undefined && first.audience === undefined ? null : first
}

export interface TargetOptions extends RefreshParameterOptions {
  /**
   * The APIs and scopes for which this login can get tokens, 16 at most. Each has its own token.
   * Calls without a target get the token of the first one, if that specifies an API.
   */
  readonly targets?: readonly TokenTarget[] | undefined
}

/** The targets of a login, as they are stored with it. */
export interface TargetFacts {
  /**
   * The target of the first token. Absent if that token is for everything that the login may do.
   */
  readonly target?: TokenTarget | undefined
  readonly targets?: readonly TokenTarget[] | undefined
}

/**
 * Returns the terms of a login and its targets. A login with several targets always has refresh
 * parameters, even if they are empty. That is part of the stored form.
 */
export function parametersAndTargets(
  options: TargetOptions,
): Parsed<TargetFacts & { readonly terms: RefreshParameters | null }> {
  const refreshParameters = checkedRefreshParameters(options)
  const named = readTargets(options.targets ?? [])
  if (!refreshParameters.ok) return refreshParameters
  if (!named.ok) return named
  const resources = resourcesOf(refreshParameters.value).map((resource) => ({ resource }))
  const [only, ...more] = resources
  const first = resources.length === 0 ? firstTarget(named.value) : more.length > 0 ? null : only
  const others = [...(more.length > 0 ? resources : []), ...named.value].filter(
    (one, at, all) =>
      !isSameTarget(one, first ?? null) && all.findIndex((two) => isSameTarget(one, two)) === at,
  )
  const own = resources.length === 0 ? targetParameters(first ?? null) : []
  const parameters = [...own, ...(refreshParameters.value?.parameters ?? [])]
  const isPlain = parameters.length === 0 && others.length === 0
  return {
    ok: true,
    value: {
      terms: isPlain ? null : { parameters },
      ...(first != null && { target: first }),
      ...(others.length > 0 && { targets: others }),
    },
  }
}

export function targetParameters(target: TokenTarget | null): Parameters {
  return NAMES.flatMap((name) => {
    const value = target?.[name]
    return value === undefined ? [] : [[name, value] as const]
  })
}

/**
 * Returns the terms of a refresh for this target, which replace those of the login. A target with
 * only a scope is for the login's own API.
 */
export function refreshParametersForTarget(
  refreshParameters: RefreshParameters | null,
  target: TokenTarget | null,
): RefreshParameters | null {
  if (target === null) return refreshParameters
  const isApi = target.resource !== undefined || target.audience !== undefined
  const replaced: readonly string[] = isApi ? NAMES : ["scope"]
  const others = (refreshParameters?.parameters ?? []).filter(([name]) => !replaced.includes(name))
  return { ...refreshParameters, parameters: [...targetParameters(target), ...others] }
}

/**
 * Returns the parameters that tell the login page about the APIs, because the server may ask the
 * user to agree to each of them.
 */
export function loginPageParameters(
  login: TargetFacts & { readonly terms?: RefreshParameters | undefined },
): {
  readonly resources: readonly string[]
  readonly parameters: Readonly<Record<string, string>>
} {
  const { target, targets = [], terms: refreshParameters = null } = login
  const named = targets.flatMap(({ resource }) => (resource === undefined ? [] : [resource]))
  return {
    resources: [...new Set([...resourcesOf(refreshParameters), ...named])],
    // Only one audience, because Auth0 accepts no more on its login page.
    parameters: target?.audience === undefined ? {} : { audience: target.audience },
  }
}

/**
 * Returns the scope that the login must ask for, so that a token for each target is possible later.
 */
export function scopeIncludingTargets(
  scope: string | null,
  targets: readonly TokenTarget[],
): string | null {
  const more = targets.flatMap((target) => target.scope?.split(" ") ?? [])
  if (more.length === 0) return scope
  return [...new Set([...(scope?.split(" ") ?? []), ...more])].join(" ")
}
