/**
 * Keeps the authorization server's tokens in memory. Decides what happens when a refresh token is
 * used a second time. oidc-provider handles the request itself, and asks this store whether a token
 * is valid, used or unknown.
 *
 * `consume` is a compare-and-set: if two requests have both found the token valid, only one
 * succeeds. Without that, oidc-provider issued two valid successors for one token in 60 of 60 tries
 * with an asynchronous store.
 */

import type { Adapter, AdapterPayload } from "oidc-provider"
import { pause } from "./pause.ts"
import type { AuthorizationServerKnobs } from "./types.ts"

interface Row {
  readonly payload: AdapterPayload
  readonly expiresAtMs: number
}

/** What has happened to a refresh token. */
interface History {
  consumedAtMs: number | null
  /** Policy `confirm`: a successor was used, so this token no longer works. */
  confirmed: boolean
  parent: string | null
  /** The newest successor, and the access token that came with it. */
  successor: string | null
  accessToken: string | null
}

/**
 * `live` tokens can refresh. `spent` tokens were used before, and using them again ends the login.
 * `unknown` tokens are rejected without an effect.
 */
type Standing = "live" | "spent" | "unknown"

const key = (model: string, id: string): string => `${model}:${id}`

export interface GrantOwner {
  readonly accountId: string
  readonly clientId: string
}

export interface StoreHooks {
  /**
   * Called when two requests used a token at the same time under a strict policy, which has ended
   * its login.
   */
  readonly onReuse: (grantId: string) => void
  /** Makes an error that the real server answers as `invalid_grant`. */
  readonly refusal: (detail: string) => Error
}

export class TokenStore {
  readonly #knobs: AuthorizationServerKnobs
  readonly #hooks: StoreHooks
  readonly #rows = new Map<string, Row>()
  readonly #histories = new Map<string, History>()
  readonly #members = new Map<string, Set<string>>()
  readonly #revoked = new Set<string>()
  readonly #refreshTokenOf = new Map<string, string>()

  constructor(knobs: AuthorizationServerKnobs, hooks: StoreHooks) {
    this.#knobs = knobs
    this.#hooks = hooks
  }

  adapter(model: string): Adapter {
    return {
      upsert: async (id, payload, ttl) => {
        if (this.#failsAfterConsume(model, payload)) throw new Error("failed after consume")
        this.#upsert(model, id, payload, ttl ?? Number.POSITIVE_INFINITY)
      },
      find: async (id) =>
        model === "RefreshToken" ? this.#findRefreshToken(id) : this.#read(model, id),
      findByUserCode: async (code) => this.#search(model, (row) => row.userCode === code),
      findByUid: async (uid) => this.#search(model, (row) => row.uid === uid),
      consume: async (id) => (model === "RefreshToken" ? this.#consume(id) : this.#mark(model, id)),
      destroy: async (id) => void this.#rows.delete(key(model, id)),
      revokeByGrantId: async (grantId) => this.#revokeGrant(grantId),
    }
  }

  /** True if the token wasn't replaced, hasn't expired, and its login wasn't revoked. */
  isCurrent(refreshToken: string): boolean {
    const history = this.#histories.get(refreshToken)
    if (history === undefined || this.#read("RefreshToken", refreshToken) === undefined)
      return false
    return history.consumedAtMs === null || this.#knobs.replayPolicy.type === "multi-use"
  }

  /** False if this server never issued the token. */
  hasIssued(refreshToken: string): boolean {
    return this.#histories.has(refreshToken)
  }

  /** Also false for a token that this server never issued. */
  familyLives(refreshToken: string): boolean {
    const grantId = this.#grantOf(refreshToken)
    return grantId !== undefined && !this.#revoked.has(grantId)
  }

  /** Called when a refresh took effect: `successor` and `accessToken` were issued for `parent`. */
  link(parent: string, successor: string, accessToken: string): void {
    const old = this.#histories.get(parent)
    const fresh = this.#histories.get(successor)
    if (old === undefined || fresh === undefined) return
    // The latest answer counts, as in WSO2. An earlier successor that wasn't used yet stops
    // working.
    const { type } = this.#knobs.replayPolicy
    if ((type === "confirm" || type === "grace") && old.successor !== null) {
      this.#rows.delete(key("RefreshToken", old.successor))
      if (old.accessToken !== null) this.#rows.delete(key("AccessToken", old.accessToken))
    }
    old.successor = successor
    old.accessToken = accessToken
    fresh.parent = parent
    this.#refreshTokenOf.set(accessToken, successor)
  }

  /**
   * Called when an access token was used at a resource. With the policy `confirm`, the refresh
   * token before it then stops working.
   */
  accessTokenUsed(accessToken: string): void {
    const refreshToken = this.#refreshTokenOf.get(accessToken)
    if (refreshToken !== undefined) this.#confirm(refreshToken)
  }

  revokeFamily(refreshToken: string): void {
    const grantId = this.#grantOf(refreshToken)
    if (grantId !== undefined) this.#revokeGrant(grantId)
  }

  /**
   * Applies the knob `secondLogin` to a new login.
   *
   * @returns the ID of the grant that the login joins, or null if it needs a new one.
   */
  beginLogin({ accountId, clientId }: GrantOwner): string | null {
    const { secondLogin } = this.#knobs
    if (secondLogin === "own-grant") return null
    const earlier = [...this.#rows.values()]
      .map(({ payload }) => payload)
      .filter((one) => one.kind === "Grant")
      .filter((one) => one.accountId === accountId && one.clientId === clientId)
      .flatMap(({ jti }) => jti ?? [])
    if (secondLogin === "shared-grant") return earlier.at(-1) ?? null
    for (const grantId of earlier) this.#revokeGrant(grantId)
    return null
  }

  #grantOf(refreshToken: string): string | undefined {
    return this.#rows.get(key("RefreshToken", refreshToken))?.payload.grantId
  }

  #read(model: string, id: string): AdapterPayload | undefined {
    const row = this.#rows.get(key(model, id))
    if (row === undefined || row.expiresAtMs > Date.now()) return row?.payload
    this.#rows.delete(key(model, id))
    return undefined
  }

  #search(model: string, fits: (payload: AdapterPayload) => boolean): AdapterPayload | undefined {
    for (const [id, { payload }] of this.#rows) {
      if (id.startsWith(`${model}:`) && fits(payload))
        return this.#read(model, id.slice(model.length + 1))
    }
    return undefined
  }

  /** Marks a code as used, so that a second use is noticed. */
  #mark(model: string, id: string): void {
    const row = this.#rows.get(key(model, id))
    if (row === undefined) return
    const payload = { ...row.payload, consumed: Math.floor(Date.now() / 1_000) }
    this.#rows.set(key(model, id), { ...row, payload })
  }

  #upsert(model: string, id: string, payload: AdapterPayload, ttl: number): void {
    const { grantId } = payload
    if (grantId !== undefined && model !== "Grant") {
      // The login was revoked while this request was in progress, so don't store its tokens.
      if (this.#revoked.has(grantId)) return
      const siblings = this.#members.get(grantId) ?? new Set<string>()
      this.#members.set(grantId, siblings.add(key(model, id)))
    }
    this.#rows.set(key(model, id), { payload, expiresAtMs: Date.now() + ttl * 1000 })
    if (model !== "RefreshToken" || this.#histories.has(id)) return
    const history = { consumedAtMs: null, confirmed: false, parent: null }
    this.#histories.set(id, { ...history, successor: null, accessToken: null })
  }

  async #consume(id: string): Promise<void> {
    await pause(() => this.#knobs.delayBeforeCommitMs)
    const payload = this.#read("RefreshToken", id)
    const history = payload === undefined ? undefined : this.#histories.get(id)
    const standing = history === undefined ? "unknown" : standingOf(history, this.#knobs)
    if (standing === "live" && history !== undefined) {
      history.consumedAtMs ??= Date.now()
      this.#confirm(id)
      return
    }
    const grantId = payload?.grantId
    if (standing === "spent" && grantId !== undefined) {
      this.#revokeGrant(grantId)
      this.#hooks.onReuse(grantId)
    }
    throw this.#hooks.refusal("refresh token already used")
  }

  #findRefreshToken(id: string): AdapterPayload | undefined {
    const payload = this.#read("RefreshToken", id)
    const history = this.#histories.get(id)
    if (payload === undefined || history === undefined) return undefined
    const standing = standingOf(history, this.#knobs)
    switch (standing) {
      case "live":
        return payload
      case "spent":
        return { ...payload, consumed: Math.floor((history.consumedAtMs ?? 0) / 1000) }
      case "unknown":
        return undefined
      default:
        return standing satisfies never
    }
  }

  #revokeGrant(grantId: string): void {
    this.#revoked.add(grantId)
    for (const member of this.#members.get(grantId) ?? []) this.#rows.delete(member)
    this.#members.delete(grantId)
    this.#rows.delete(key("Grant", grantId))
  }

  /** The token was used, so an honest client no longer needs the one before it. */
  #confirm(refreshToken: string): void {
    const parent = this.#histories.get(refreshToken)?.parent ?? null
    const history = parent === null ? undefined : this.#histories.get(parent)
    if (history !== undefined) history.confirmed = true
  }

  #failsAfterConsume(model: string, payload: AdapterPayload): boolean {
    // Only rotated tokens have `rotations`. The fault mustn't affect a new login.
    if (model !== "RefreshToken" || payload["rotations"] === undefined) return false
    if (this.#knobs.failAfterConsume <= 0) return false
    this.#knobs.failAfterConsume -= 1
    return true
  }
}

function standingOf(history: History, knobs: AuthorizationServerKnobs): Standing {
  const policy = knobs.replayPolicy
  if (history.consumedAtMs === null) return "live"
  switch (policy.type) {
    case "strict":
    case "idempotent":
      return "spent"
    case "reject":
      return "unknown"
    case "multi-use":
      return "live"
    case "confirm":
      return history.confirmed ? "spent" : "live"
    case "grace": {
      if (Date.now() - history.consumedAtMs >= policy.windowSeconds * 1000) return "spent"
      // With `same`, the first response is repeated from its record. A request that still gets here
      // is a different one.
      return policy.answers === "new" ? "live" : "unknown"
    }
    default:
      return policy satisfies never
  }
}
