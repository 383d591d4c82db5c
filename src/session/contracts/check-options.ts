/**
 * Checks the options of `openSession`, `getToken` and `login` by hand, because the zod schemas take
 * long to load. Only the profile's primary process loads them and checks everything
 * (`io/wire/options/session.ts`). The other processes, its IPC clients, need only these checks.
 */

import { type QuorateError, quote, usageError } from "../../core/base/errors.ts"
import { isKeyLocation, KEY_LOCATION_RULE } from "../../core/base/key-location.ts"
import { readTarget, type TokenTarget } from "../../core/oauth/targets.ts"
import { parseReplayPolicy } from "../../core/oauth/policy.ts"
import type { KnownProvider } from "../../core/oauth/provider.ts"
import {
  isKeyHolder,
  KEY_HOLDER_DESCRIPTION,
  type KeyOptions,
} from "../../core/ports/key-holder.ts"
import type { WriteLog } from "../../core/ports/log.ts"
import { type Origins, parseOrigins } from "../../io/http/origins.ts"
import { warnOnce } from "../../io/http/warn-once.ts"
import type { SessionOptions } from "../../io/wire/options/session.ts"
import { providerOf } from "../../io/wire/options/settings.ts"
import type { GetTokenOptions, LoginOptions } from "./types.ts"

/** @throws QuorateError `INVALID_OPTIONS`. */
export function checkProfileOption(options: SessionOptions): string {
  const given: unknown = options
  const profile: unknown =
    typeof given === "object" && given !== null && "profile" in given ? given.profile : undefined
  if (typeof profile === "string" && profile !== "" && !profile.includes("\0")) return profile
  throw wrongOptions("profile: must be the path of a directory")
}

/** Returns the options for the profile's key. @throws QuorateError `INVALID_OPTIONS`. */
export function keyOptions({ asking, key, signal }: SessionOptions): KeyOptions {
  if (key !== undefined && !isKeyLocation(key) && !isKeyHolder(key))
    throw wrongOptions(`key: ${KEY_LOCATION_RULE}; or ${KEY_HOLDER_DESCRIPTION}`)
  if (asking !== undefined && typeof asking !== "function")
    throw wrongOptions("asking: must be a function")
  return { asking, key, signal: parseSignalOption({ signal }) }
}

/** @throws QuorateError `INVALID_OPTIONS`. */
export function parseSignalOption(options: { readonly signal?: unknown }): AbortSignal | undefined {
  const { signal } = options
  if (signal === undefined || signal instanceof AbortSignal) return signal
  throw wrongOptions("signal: must be an AbortSignal")
}

/** Returns the application's own log function. @throws QuorateError `INVALID_OPTIONS`. */
export function parseLogOption({ log }: { readonly log?: unknown }): WriteLog | undefined {
  if (log === undefined || typeof log === "function") return log as WriteLog | undefined
  throw wrongOptions("log: must be a function")
}

/**
 * Returns the provider that the options name, in the form in which the profile stores it, so that
 * the two can be compared. Null if the options name none.
 *
 * @throws QuorateError `INVALID_OPTIONS`.
 */
export function parseProviderOptions(options: SessionOptions): KnownProvider | null {
  const given = options.provider
  if (given === undefined) return null
  const policy = parseReplayPolicy(given.replayPolicy ?? "strict")
  if (!policy.ok) throw wrongOptions(`provider.replayPolicy: ${policy.problem}`)
  return providerOf(given, policy.value)
}

export function wrongOptions(what: string): QuorateError {
  return usageError("INVALID_OPTIONS", `the options are invalid: ${what}`)
}

const MODES: readonly unknown[] = ["cached-only", "refresh-if-needed", "force", undefined]

const GET_TOKEN_OPTIONS: ReadonlySet<string> = new Set<keyof GetTokenOptions>([
  "audience",
  "failFast",
  "minTtlMs",
  "mode",
  "rejected",
  "resource",
  "scope",
  "signal",
  "timeoutMs",
])

/**
 * Called before anything is refreshed. If `minTtlMs` weren't a number, no token could ever be good
 * enough.
 *
 * @throws QuorateError `INVALID_OPTIONS`.
 */
export function checkGetTokenOptions(options: GetTokenOptions): void {
  const problem = getTokenProblem(options)
  if (problem !== null) throw wrongOptions(problem)
}

/**
 * Called for every call, even one that the cache answers. Such a call has always succeeded with
 * most invalid options, so those only cause a warning here.
 *
 * @throws QuorateError `INVALID_OPTIONS` for an option with which no call can succeed.
 */
export function warnOnBadGetTokenOptions(options: GetTokenOptions): void {
  const { rejected, signal } = options
  if (rejected !== undefined && typeof rejected !== "string")
    throw wrongOptions("rejected: must be a string, such as `token.accessToken`")
  if (signal != null && typeof signal.throwIfAborted !== "function")
    throw wrongOptions("signal: must be an AbortSignal")
  const problem = getTokenProblem(options)
  if (problem !== null)
    warnOnce(`getToken fails whenever it has to refresh: ${problem}`, "QUORATE_INVALID_OPTION")
  const unknown = Object.keys(options).find((name) => !GET_TOKEN_OPTIONS.has(name))
  if (unknown === undefined) return
  const hint = unknown === "force" ? '. Use `mode: "force"`' : ""
  warnOnce(`getToken ignores the option ${quote(unknown, 64)}${hint}`, "QUORATE_UNKNOWN_OPTION")
}

function getTokenProblem({ minTtlMs, mode, rejected, timeoutMs }: GetTokenOptions): string | null {
  if (!isTime(minTtlMs)) return "minTtlMs: must be a number of milliseconds, 0 or more"
  if (!isTime(timeoutMs)) return "timeoutMs: must be a number of milliseconds, 0 or more"
  if (!MODES.includes(mode)) return "mode: must be cached-only, refresh-if-needed or force"
  if (rejected?.startsWith("sha256:") === true && !/^sha256:[0-9a-f]{64}$/i.test(rejected))
    return "rejected: must be the access token, or sha256: and 64 hexadecimal digits"
  return null
}

/** Returns the origins that may get the token. @throws QuorateError `INVALID_OPTIONS`. */
export function parseOriginsOption({ origins }: { readonly origins?: unknown }): Origins {
  return parseOrigins(origins)
}

/** @throws QuorateError `INVALID_OPTIONS`. */
export function parseFailFastOption({
  failFast = false,
}: {
  readonly failFast?: unknown
}): boolean {
  if (typeof failFast === "boolean") return failFast
  throw wrongOptions("failFast: must be true or false")
}

/**
 * Returns the target that the options name, or null if they name none.
 *
 * @throws QuorateError `INVALID_OPTIONS`.
 */
export function parseTargetOptions(options: TokenTarget): TokenTarget | null {
  const { audience, resource, scope } = options
  if (audience === undefined && resource === undefined && scope === undefined) return null
  const target = readTarget(options)
  if (!target.ok) throw wrongOptions(target.problem)
  return target.value
}

const WAYS: readonly unknown[] = ["browser", "device", undefined]

/** Called before the user is asked to log in. @throws QuorateError `INVALID_OPTIONS`. */
export function checkLoginOptions(options: LoginOptions): void {
  const { openBrowser, page, progress, timeoutMs, way } = options
  if (options.standby !== undefined && typeof options.standby !== "boolean")
    throw wrongOptions("standby: must be true or false")
  if (!WAYS.includes(way)) throw wrongOptions("way: must be browser or device")
  for (const [name, given] of Object.entries({ openBrowser, page, progress })) {
    if (given !== undefined && typeof given !== "function")
      throw wrongOptions(`${name}: must be a function`)
  }
  if (!isTime(timeoutMs))
    throw wrongOptions("timeoutMs: must be a number of milliseconds, 0 or more")
}

function isTime(ms: number | undefined): boolean {
  return ms === undefined || ms >= 0
}

/** A text such as "no" must not count as the user's consent. @throws QuorateError `INVALID_OPTIONS`. */
export function checkJoinOptions(options: { ticket: unknown; discardLogin?: unknown }): void {
  if (typeof options.ticket !== "string")
    throw usageError("INVALID_OPTIONS", "ticket: must be a string")
  if (typeof (options.discardLogin ?? false) !== "boolean")
    throw usageError("INVALID_OPTIONS", "discardLogin: must be a boolean")
}
