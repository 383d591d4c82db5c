/**
 * A simulated authorization server in virtual time. It has one token endpoint with rotation, replay
 * policies and revocation. It decides the response to each request and counts the requests.
 */

import type { ReplayPolicy } from "../../../src/core/oauth/types.ts"

interface Successor {
  readonly refreshToken: string
  readonly accessToken: string
}

interface Issued {
  readonly family: number
  readonly parent: string | null
  /** How often the token was sent and judged. */
  posts: number
  successor: Successor | null
  spentAtMs: number | null
  /** When it was last given out with an access token. */
  issuedAtMs: number
  /** The API that its first use asked for. */
  api: string | null
}

export interface ServerAnswer {
  readonly status: number
  /** Names in lower case. */
  readonly headers: readonly (readonly [name: string, value: string])[]
  readonly body: string
  /** False if the connection broke within the body. */
  readonly complete: boolean
  /** True if the server rejects the request and the refresh token stays as good as before. */
  readonly isKept?: boolean
}

/** Forms of a 200 that a strict parser rejects. The new pair was stored anyway. */
export type Garbage =
  /** A web page instead of the JSON. */
  | "page"
  | "empty"
  /** The body ends after the refresh token, or before it. */
  | "cut-late"
  | "cut-early"
  /** There is text before the JSON. */
  | "prefixed"

/** What a failing server, or a proxy in front of it, answers. */
export interface Outage {
  readonly status: number
  /** @defaultValue the response has no `Retry-After` */
  readonly retryAfterSeconds?: number | undefined
  /** The OAuth error code. @defaultValue the response has none */
  readonly error?: string | undefined
  /** Names in lower case. @defaultValue those of a JSON response */
  readonly headers?: ServerAnswer["headers"] | undefined
  /** @defaultValue JSON with the error code */
  readonly body?: string | undefined
}

/** The faults that the server injects. They can be changed at any time. */
export interface ServerFaults {
  /** Responds with 429 before checking the token. */
  readonly throttled: boolean
  /** Responds with 503 and `Retry-After` before checking the token. */
  readonly unavailable: boolean
  /** The value of `Retry-After` in both of those responses, in seconds. */
  readonly retryAfterSeconds: number
  /** The response to every request, sent before checking the token. Null if there is no outage. */
  readonly outage: Outage | null
  /** Responds with 500 after storing the new token pair. */
  readonly failsAfterCommit: boolean
  readonly garbage: Garbage | null
  /** Omits `expires_in`, `token_type` and `scope`. */
  readonly terse: boolean
  /** Grants only part of the scope. */
  readonly narrows: boolean
  /** Issues a new access token without rotating the refresh token. */
  readonly keepsToken: boolean
  /**
   * Rejects all requests from these networks, as Salesforce does outside a company's allowed
   * networks.
   */
  readonly refusedPlaces: readonly string[]
  /** Rejects a refresh while the last access token is valid, as Exact Online does. */
  readonly refusesEarly: boolean
  /** Rejects all requests with a non-standard error code, as if a limit had been reached. */
  readonly isLimited: boolean
  /** Wrongly rejects every refresh token as permanently invalid. */
  readonly isWrong: boolean
  /** Adds an ID token for this account to each response. @defaultValue there is no ID token */
  readonly subject?: string | undefined
  /** Returns further claims of such an ID token. @defaultValue it has none */
  readonly idTokenClaims?: (() => object) | undefined
}

/** Nothing goes wrong. */
export const NO_SERVER_FAULTS: ServerFaults = {
  throttled: false,
  unavailable: false,
  retryAfterSeconds: 20,
  outage: null,
  failsAfterCommit: false,
  garbage: null,
  terse: false,
  narrows: false,
  keepsToken: false,
  refusedPlaces: [],
  refusesEarly: false,
  isLimited: false,
  isWrong: false,
}

/** Where real servers differ, apart from their replay policy. */
export interface ServerHabits {
  /** All logins of the user share a grant: a login ends the earlier ones, and a revocation all. */
  readonly hasOneGrant: boolean
  /** A refresh revokes the previous access token. */
  readonly revokesPrevious: boolean
  /** False if the server ignores the revocation of a refresh token that it has replaced. */
  readonly revokesFamily: boolean
  /** How the token endpoint responds to `HEAD`. @defaultValue "fails with the rest" */
  readonly head?: HeadHabit | undefined
}

/** `works` is a server of which only the database fails. `fails` is a proxy that drops `HEAD`. */
export const HEAD_HABITS = ["fails with the rest", "works", "fails"] as const
export type HeadHabit = (typeof HEAD_HABITS)[number]

/** Every token begins with this, so that it is recognised wherever it shouldn't be. */
export const CANARY = "canary-"

/** Returns the API that an access token is for. Null if its request named none. */
export function apiOf(accessToken: string): string | null {
  return /-for-(.+)-of-/.exec(accessToken)?.[1] ?? null
}

/** Returns the refresh token that came with an access token. */
export function refreshTokenOf(accessToken: string): string {
  return accessToken.slice(accessToken.indexOf("-of-") + "-of-".length)
}

export interface SimulatedServer {
  /**
   * Creates a grant, and returns the first pair of its token family.
   *
   * @param nowMs the simulated time.
   * @defaultValue 0
   */
  mint(nowMs?: number): {
    readonly accessToken: string
    readonly refreshToken: string
    readonly family: number
  }
  /**
   * Handles one refresh request at the simulated time `nowMs`.
   *
   * @param api the requested API.
   * @defaultValue null, for none
   * @param place the network that the request comes from.
   * @defaultValue "", which is never rejected
   */
  post(refreshToken: string, nowMs: number, api?: string | null, place?: string): ServerAnswer
  /** Handles a `HEAD` request to the token endpoint. */
  head(): ServerAnswer
  setFaults(faults: Partial<ServerFaults>): void
  /** True while the token would be accepted as the newest one of its family. */
  isCurrent(refreshToken: string): boolean
  isRevoked(family: number): boolean
  familyOf(refreshToken: string): number | null
  /** The newest refresh token of a family. */
  currentOf(family: number): string
  revoke(family: number): void
  /** Handles a revocation request (RFC 7009). */
  revokeToken(refreshToken: string): void
  /** True if an API accepts the access token at the simulated time `nowMs`. */
  accepts(accessToken: string, nowMs: number): boolean
  /** APIs reject this access token from now on. Its grant lives on. */
  rejectAccessToken(accessToken: string): void
  /** The same for all access tokens so far. */
  rejectAccessTokens(): void
  /** When the token was last given out, in simulated time. */
  issuedAtMs(refreshToken: string): number
  readonly faults: ServerFaults
  /** It can be changed at any time. By default only `revokesFamily` is true. */
  habits: ServerHabits
  readonly counts: {
    readonly posts: number
    readonly probes: number
    readonly refreshes: number
    readonly rejected: number
    /** How many tokens were checked in more than one request. */
    readonly sentTwice: number
    /** How many token families were revoked because a token was reused. */
    readonly revoked: number
  }
}

export interface SimulatedServerOptions {
  readonly policy: ReplayPolicy
  readonly lifetimeSeconds: number
  /** Called when a second use revokes a family, with the family's newest refresh token. */
  readonly onRevoked?: ((family: number, current: string, replayed: string) => void) | undefined
}

export function simulatedServer(options: SimulatedServerOptions): SimulatedServer {
  return new Server(options)
}

class Server implements SimulatedServer {
  readonly counts: {
    posts: number
    probes: number
    refreshes: number
    rejected: number
    sentTwice: number
    revoked: number
  } = { posts: 0, probes: 0, refreshes: 0, rejected: 0, sentTwice: 0, revoked: 0 }
  habits: ServerHabits = { hasOneGrant: false, revokesPrevious: false, revokesFamily: true }
  readonly #options: SimulatedServerOptions
  readonly #rejectedAccessTokens = new Set<string>()
  readonly #newAccessTokens: string[] = []
  readonly #issued = new Map<string, Issued>()
  readonly #current = new Map<number, string>()
  readonly #revoked = new Set<number>()
  #faults: ServerFaults = NO_SERVER_FAULTS
  #families = 0
  #serial = 0

  constructor(options: SimulatedServerOptions) {
    this.#options = options
  }

  mint(nowMs = 0): { accessToken: string; refreshToken: string; family: number } {
    if (this.habits.hasOneGrant) this.#revokeAll()
    const family = (this.#families += 1)
    const refreshToken = this.#issue(family, null, nowMs)
    return { accessToken: this.#accessToken(refreshToken), refreshToken, family }
  }

  setFaults(faults: Partial<ServerFaults>): void {
    this.#faults = { ...this.#faults, ...faults }
  }

  post(refreshToken: string, nowMs: number, api: string | null = null, place = ""): ServerAnswer {
    this.counts.posts += 1
    const failure = this.#failure()
    if (failure !== null) return failure
    const refusal = this.#refusal(refreshToken, nowMs, place)
    if (refusal !== null) return { ...answer(400, refusal), isKept: true }
    const token = this.#issued.get(refreshToken)
    if (token === undefined || this.#faults.isWrong) return this.#reject()
    token.posts += 1
    if (token.posts === 2) this.counts.sentTwice += 1
    if (this.#revoked.has(token.family)) return this.#reject()
    if (this.#current.get(token.family) === refreshToken)
      return this.#rotate(refreshToken, token, nowMs, api)
    return this.#replayed(refreshToken, token, nowMs, api)
  }

  head(): ServerAnswer {
    this.counts.probes += 1
    if (this.habits.head === "fails") return answer(502, {})
    return (this.habits.head === "works" ? null : this.#failure()) ?? answer(405, {})
  }

  /** Returns the response that every request gets at present. Null if the server works. */
  #failure(): ServerAnswer | null {
    const { outage, throttled, unavailable, retryAfterSeconds } = this.#faults
    if (outage !== null) return outageAnswer(outage)
    if (throttled) return answer(429, { error: "slow_down" }, retryAfterSeconds)
    return unavailable ? answer(503, {}, retryAfterSeconds) : null
  }

  /**
   * Returns the response to a request that is rejected before the refresh token is looked at. Null
   * if the server looks at it.
   */
  #refusal(refreshToken: string, nowMs: number, place: string): object | null {
    const { isLimited, refusedPlaces, refusesEarly } = this.#faults
    if (isLimited) return { message: "Your plan's limit is reached", code: 17 }
    if (refusedPlaces.includes(place))
      return { error: "invalid_grant", error_description: "ip restricted" }
    const { issuedAtMs = -Infinity } = this.#issued.get(refreshToken) ?? {}
    const isEarly = nowMs < issuedAtMs + this.#options.lifetimeSeconds * 1_000
    return refusesEarly && isEarly
      ? { error: "access_denied", error_description: "access_token not expired" }
      : null
  }

  isCurrent(refreshToken: string): boolean {
    const family = this.#issued.get(refreshToken)?.family
    return (
      family !== undefined &&
      !this.#revoked.has(family) &&
      this.#current.get(family) === refreshToken
    )
  }

  isRevoked(family: number): boolean {
    return this.#revoked.has(family)
  }

  familyOf(refreshToken: string): number | null {
    return this.#issued.get(refreshToken)?.family ?? null
  }

  currentOf(family: number): string {
    return this.#current.get(family) ?? ""
  }

  revoke(family: number): void {
    this.#revoked.add(family)
  }

  revokeToken(refreshToken: string): void {
    const { hasOneGrant, revokesFamily } = this.habits
    const family = this.familyOf(refreshToken)
    if (family === null || !(revokesFamily || this.isCurrent(refreshToken))) return
    if (hasOneGrant) this.#revokeAll()
    else this.revoke(family)
  }

  #revokeAll(): void {
    for (const family of this.#current.keys()) this.revoke(family)
  }

  accepts(accessToken: string, nowMs: number): boolean {
    const refreshToken = refreshTokenOf(accessToken)
    const issued = this.#issued.get(refreshToken)
    if (issued === undefined || this.#rejectedAccessTokens.has(accessToken)) return false
    if (nowMs >= issued.issuedAtMs + this.#options.lifetimeSeconds * 1_000) return false
    return this.habits.revokesPrevious
      ? this.isCurrent(refreshToken)
      : !this.isRevoked(issued.family)
  }

  rejectAccessToken(accessToken: string): void {
    this.#rejectedAccessTokens.add(accessToken)
  }

  rejectAccessTokens(): void {
    for (const accessToken of this.#newAccessTokens.splice(0)) this.rejectAccessToken(accessToken)
  }

  issuedAtMs(refreshToken: string): number {
    return this.#issued.get(refreshToken)?.issuedAtMs ?? -Infinity
  }

  get faults(): ServerFaults {
    return this.#faults
  }

  #issue(family: number, parent: string | null, issuedAtMs: number): string {
    const name = `${CANARY}rt-${(this.#serial += 1)}`
    this.#issued.set(name, {
      family,
      parent,
      posts: 0,
      successor: null,
      spentAtMs: null,
      issuedAtMs,
      api: null,
    })
    this.#current.set(family, name)
    return name
  }

  #rotate(presented: string, token: Issued, nowMs: number, api: string | null): ServerAnswer {
    this.counts.refreshes += 1
    const kept = this.#faults.keepsToken
    if (!kept) {
      const next = this.#issue(token.family, presented, nowMs)
      token.successor = { refreshToken: next, accessToken: this.#accessToken(next, api) }
      token.api = api
      token.spentAtMs ??= nowMs
    }
    if (this.#faults.failsAfterCommit) return answer(500, { error: "server_error" })
    // The same token may be sent again for the next generation.
    if (kept) token.posts = 0
    if (kept) token.issuedAtMs = nowMs
    return kept || token.successor === null
      ? this.#granted(this.#accessToken(presented, api), null)
      : this.#repeated(token.successor)
  }

  #replayed(presented: string, token: Issued, nowMs: number, api: string | null): ServerAnswer {
    const { policy } = this.#options
    const current = this.#current.get(token.family) ?? ""
    const isParent = this.#issued.get(current)?.parent === presented
    switch (policy.type) {
      case "multi-use":
        return this.#renewed(token.successor?.refreshToken ?? current, api)
      case "reject":
        return this.#reject()
      case "grace": {
        const open = nowMs - (token.spentAtMs ?? 0) <= policy.windowSeconds * 1_000
        // Only the same request gets the same response again. A second request that asks for
        // something else is taken for a theft.
        const isRepeated = policy.answers === "new" || token.api === api
        if (!isParent || !open || !isRepeated) break
        return policy.answers === "same"
          ? this.#renewed(current, api)
          : this.#rotate(presented, token, nowMs, api)
      }
      case "confirm":
        if (isParent) return this.#renewed(current, api)
        break
      case "idempotent":
        // As packages/server-plugin/refresh-concurrency.md specifies. The idempotency key is made
        // from the refresh token and the API, and only another key counts as reuse.
        if (token.api !== api) break
        return isParent && token.successor !== null
          ? this.#repeated(token.successor)
          : this.#reject()
      case "strict":
        break
      default:
        return policy satisfies never
    }
    this.#revoked.add(token.family)
    this.counts.revoked += 1
    this.#options.onRevoked?.(token.family, current, presented)
    return this.#reject()
  }

  /** Returns the response of the first use. */
  #repeated({ accessToken, refreshToken }: Successor): ServerAnswer {
    return this.#granted(accessToken, refreshToken)
  }

  /** Returns the same refresh token with another access token. */
  #renewed(refreshToken: string, api: string | null): ServerAnswer {
    return this.#granted(this.#accessToken(refreshToken, api), refreshToken)
  }

  /** `refreshToken` is null if the one that was sent stays valid. */
  #granted(accessToken: string, refreshToken: string | null): ServerAnswer {
    const { terse, narrows, garbage, subject, idTokenClaims } = this.#faults
    const whole = answer(200, {
      access_token: accessToken,
      ...(terse ? {} : { token_type: "Bearer", expires_in: this.#options.lifetimeSeconds }),
      ...(refreshToken === null ? {} : { refresh_token: refreshToken }),
      ...(narrows ? { scope: "read" } : {}),
      ...(subject === undefined
        ? {}
        : { id_token: idToken({ sub: subject, ...idTokenClaims?.() }) }),
    })
    return garbage === null ? whole : spoilt(whole, garbage)
  }

  #accessToken(refreshToken: string, api: string | null = null): string {
    const named = api === null ? "" : `-for-${api}`
    const accessToken = `${CANARY}at-${(this.#serial += 1)}${named}-of-${refreshToken}`
    this.#newAccessTokens.push(accessToken)
    return accessToken
  }

  #reject(): ServerAnswer {
    this.counts.rejected += 1
    return answer(400, { error: "invalid_grant" })
  }
}

function answer(status: number, body: object, retryAfterSeconds?: number): ServerAnswer {
  const headers: [string, string][] = [["content-type", "application/json"]]
  if (retryAfterSeconds !== undefined) headers.push(["retry-after", String(retryAfterSeconds)])
  return { status, headers, body: JSON.stringify(body), complete: true }
}

export function outageAnswer({
  body,
  error,
  headers,
  retryAfterSeconds,
  status,
}: Outage): ServerAnswer {
  const usual = answer(status, { error }, retryAfterSeconds)
  return {
    ...usual,
    headers: headers ?? usual.headers,
    body: body ?? usual.body,
    isKept: status < 500,
  }
}

function idToken(claims: object): string {
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url")
  return `${part({ alg: "none" })}.${part(claims)}.`
}

function spoilt(whole: ServerAnswer, garbage: Garbage): ServerAnswer {
  const { body } = whole
  switch (garbage) {
    case "page":
      return {
        ...whole,
        headers: [["content-type", "text/html"]],
        body: "<html><p>Welcome to our network</p></html>",
      }
    case "empty":
      return { ...whole, body: "" }
    case "cut-late":
      return { ...whole, body: body.slice(0, -1), complete: false }
    case "cut-early":
      return { ...whole, body: body.slice(0, 24), complete: false }
    case "prefixed":
      return { ...whole, body: `)]}',\n${body}` }
    default:
      return garbage satisfies never
  }
}
