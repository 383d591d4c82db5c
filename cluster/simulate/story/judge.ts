/**
 * Judges a story with the default options from outside. It knows what the authorization server
 * received and sent, what the story did, and what callers got. It imports nothing, so it can't
 * share a mistake with the code that it judges. Its three rules have no exceptions:
 *
 * 1. No refresh token reaches the server twice, unless the story destroyed the first response.
 * 2. While the grant lives and a device has its newest token, every device gets a new token once
 *    the faults stop.
 * 3. After a logout or a removal has reached a device, it serves no older token.
 */

/** A request that the server has processed, so that its refresh token is used up. */
export interface Use {
  readonly device: string
  readonly refreshToken: string
  /** The refresh token that the server issued for it. Null if the server rejected it. */
  readonly successor: string | null
  /** True once a fault of the story has kept the response from the device's disk. */
  isDestroyed: boolean
}

interface Grant {
  /** Its refresh tokens, oldest first. */
  readonly tokens: string[]
  /** True once the server has ended it, or the user has asked for that. */
  isOver: boolean
}

export class Judge {
  readonly #grants = new Map<string, Grant>()
  readonly #uses: Use[] = []
  /** The refresh tokens whose access token a caller has got. */
  readonly #seen = new Set<string>()
  /** The grants in the order in which a caller first got one of their tokens. */
  readonly #served: Grant[] = []
  /** For each device, the position in `#served` of the newest grant that it has served. */
  readonly #newest = new Map<string, number>()
  /** For each device, the position up to which a logout or a removal has ended the grants. */
  readonly #ended = new Map<string, number>()
  /** The devices at which the user has logged out, and that have served no token since. */
  readonly #loggedOut = new Set<string>()
  /** The refresh tokens that were issued before the faults stopped. */
  #old = new Set<string>()

  loggedIn(refreshToken: string): void {
    this.#grants.set(refreshToken, { tokens: [refreshToken], isOver: false })
  }

  /** Rule 1. Called for every request, also if the server doesn't process it. */
  received(device: string, refreshToken: string): string | null {
    const first = this.#uses.find((use) => use.refreshToken === refreshToken && !this.#isLost(use))
    return first === undefined
      ? null
      : `rule 1: ${device} sends ${refreshToken}, which ${first.device} has used`
  }

  processed(use: Use): void {
    const grant = this.#grantOf(use.refreshToken)
    this.#uses.push(use)
    if (use.successor === null) return
    grant.tokens.push(use.successor)
    this.#grants.set(use.successor, grant)
  }

  /** The provider has revoked the grant, or the server did because of a second use. */
  revoked(refreshToken: string): void {
    this.#grantOf(refreshToken).isOver = true
  }

  /** A logout may end any grant that exists now. Call the result if the command succeeds. */
  logoutRequested(device: string): () => void {
    for (const grant of this.#grants.values()) grant.isOver = true
    this.#loggedOut.add(device)
    const upTo = this.#newest.get(device)
    return () => this.#end(device, upTo)
  }

  /** The device has told its callers that it is logged out, or that it was removed. */
  reached(device: string, what: "logout" | "removal"): void {
    this.#end(device, what === "removal" ? Infinity : this.#newest.get(device))
  }

  /** Rule 3. A caller got the access token that was issued with `refreshToken`. */
  served(device: string, refreshToken: string): string | null {
    const grant = this.#grantOf(refreshToken)
    this.#seen.add(refreshToken)
    this.#loggedOut.delete(device)
    if (!this.#served.includes(grant)) this.#served.push(grant)
    const position = this.#served.indexOf(grant)
    this.#newest.set(device, Math.max(position, this.#newest.get(device) ?? -1))
    return position > (this.#ended.get(device) ?? -1)
      ? null
      : `rule 3: ${device} serves the token of ${refreshToken} after a logout or its removal`
  }

  faultsStopped(): void {
    this.#old = new Set(this.#grants.keys())
  }

  /** The newest refresh token of the login in use, if it works and has reached a device. */
  working(): string | null {
    const grant = this.#served.at(-1)
    const newest = grant?.isOver === false ? (grant.tokens.at(-1) ?? null) : null
    return this.#uses.some((use) => use.successor === newest && this.#isLost(use)) ? null : newest
  }

  /** Rule 2. Returns what the device still lacks, if its callers get the token of `refreshToken`. */
  lacks(device: string, refreshToken: string | null): string | null {
    const working = this.working()
    if (working === null || this.#loggedOut.has(device)) return null
    const isNew = refreshToken !== null && !this.#old.has(refreshToken)
    if (isNew && this.#grantOf(refreshToken) === this.#grantOf(working)) return null
    return `rule 2: ${device} gets no new token, although ${working} works`
  }

  #end(device: string, upTo = -1): void {
    this.#ended.set(device, Math.max(upTo, this.#ended.get(device) ?? -1))
  }

  /** The response may have reached the other devices before the fault. */
  #isLost({ isDestroyed, successor }: Use): boolean {
    return isDestroyed && (successor === null || !this.#seen.has(successor))
  }

  #grantOf(refreshToken: string): Grant {
    const grant = this.#grants.get(refreshToken)
    if (grant === undefined) throw new Error(`the server has never issued ${refreshToken}`)
    return grant
  }
}
