/**
 * Judges a story with the default options from outside. It knows what the authorization server
 * received and sent, what the story did, and what callers got. It imports nothing, so it can't
 * share a mistake with the code that it judges. Its three rules know no consent:
 *
 * 1. No refresh token reaches the server twice, unless the story destroyed the first response or
 *    delayed it by a minute. A request that got an error may arrive after its own sender's resend.
 * 2. While the grant lives and a device has its newest token, every device gets a new token once
 *    the faults stop. Two devices with a storage witness must do so before they meet.
 * 3. After a logout or a removal has reached a device with a working disk, it serves no older
 *    token.
 *
 * The user of such a story accepts no risk, and never replaces a login that works because a device
 * asks for that. Stories with released versions aren't judged, because those have known faults.
 *
 * `days/call-judge.ts` has the rules for what an application gets while the faults last.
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
  newest: string
  /** True once the server has ended it, or a logout has. */
  isOver: boolean
  /** True once a logout of it has begun. If that fails, it may still have taken effect. */
  mayBeLoggedOut: boolean
  readonly servedOn: Set<string>
  /** The devices on which a logout has ended it. */
  readonly endedOn: Set<string>
  /** The device whose login command still runs. Null once the command has ended. */
  loggingIn: string | null
  /** The grants whose login commands had ended when this one began. They can't replace it. */
  readonly replaces: readonly Grant[]
}

export class Judge {
  /** The grant of each refresh token. */
  readonly #grants = new Map<string, Grant>()
  readonly #uses: Use[] = []
  /** The refresh tokens whose access token a caller has got. */
  readonly #served = new Set<string>()
  /** The last grant that callers began to get tokens of, unless they got those of a later login. */
  #inUse: Grant | null = null
  /** The devices at which the user has logged out, and that have served no token since. */
  readonly #loggedOut = new Set<string>()
  readonly #removed = new Set<string>()
  /** The refresh tokens that were issued before the faults stopped. */
  #old: ReadonlySet<string> = new Set()

  /** Call the result when the command ends, with or without success. */
  loginRequested(device: string, newest: string): () => void {
    const replaces = [...this.#grants.values()].filter(({ loggingIn }) => loggingIn === null)
    const [servedOn, endedOn] = [new Set<string>(), new Set<string>()]
    const grant: Grant = {
      newest,
      isOver: false,
      mayBeLoggedOut: false,
      servedOn,
      endedOn,
      loggingIn: device,
      replaces,
    }
    this.#grants.set(newest, grant)
    return () => (grant.loggingIn = null)
  }

  /** A command ends with its process. */
  died(device: string): void {
    for (const grant of this.#grants.values())
      if (grant.loggingIn === device) grant.loggingIn = null
  }

  /**
   * Rule 1. Called for every request, also if the server doesn't process it.
   *
   * @param hasFailed true if the device has had an error response, so that its resend may be first.
   */
  received(device: string, refreshToken: string, hasFailed = false): string | null {
    const first = this.#uses.find((use) => use.refreshToken === refreshToken && !this.#isLost(use))
    if (hasFailed && first?.device === device) return null
    return first ? `rule 1: ${device} sends ${refreshToken}, which ${first.device} has used` : null
  }

  processed(use: Use): void {
    this.#uses.push(use)
    if (use.successor === null) return
    const grant = this.#grantOf(use.refreshToken)
    grant.newest = use.successor
    this.#grants.set(use.successor, grant)
  }

  /** The provider has revoked the grant, or the server did because of a second use. */
  revoked(refreshToken: string): void {
    this.#grantOf(refreshToken).isOver = true
  }

  /**
   * A logout ends the logins that are complete, and may end those that overlap its command. Call
   * the result if the command succeeds.
   */
  logoutRequested(device: string): () => void {
    const grants = [...this.#grants.values()]
    for (const grant of grants) grant.mayBeLoggedOut = true
    this.#loggedOut.add(device)
    const complete = grants.filter(({ servedOn }) => servedOn.size > 0)
    return () => {
      for (const { endedOn } of complete) endedOn.add(device)
      for (const grant of this.#grants.values()) grant.isOver = true
    }
  }

  /** The device has told its callers that it is logged out, or that it was removed. */
  reached(device: string, what: "logout" | "removal"): void {
    if (what === "removal") this.#removed.add(device)
    for (const grant of this.#grants.values()) {
      if (grant.servedOn.has(device)) grant.endedOn.add(device)
      if (grant.mayBeLoggedOut && what === "logout") grant.isOver = true
    }
  }

  /** Rule 3. A caller got the access token that was issued with `refreshToken`. */
  served(device: string, refreshToken: string): string | null {
    const grant = this.#grantOf(refreshToken)
    if (grant.servedOn.size === 0 && !this.#inUse?.replaces.includes(grant)) this.#inUse = grant
    grant.servedOn.add(device)
    this.#served.add(refreshToken)
    this.#loggedOut.delete(device)
    if (!grant.endedOn.has(device) && !this.#removed.has(device)) return null
    return `rule 3: ${device} serves the token of ${refreshToken} after a logout or its removal`
  }

  faultsStopped(): void {
    this.#old = this.issued()
  }

  /** The newest refresh token of the grant in use, if it works and has reached a device. */
  working(): string | null {
    if (this.#inUse === null || this.#inUse.isOver) return null
    const { newest } = this.#inUse
    return this.neverArrived(newest) ? null : newest
  }

  /** True if the story has destroyed the response that had this token. */
  neverArrived(refreshToken: string): boolean {
    return this.#uses.some((use) => use.successor === refreshToken && this.#isLost(use))
  }

  /** The newest refresh token of the grant in use, whether or not it works. */
  newest(): string | null {
    return this.#inUse?.newest ?? null
  }

  /** True if the device needs no new login, because it may serve one that works. */
  hasLogin(device: string): boolean {
    return this.working() !== null && !this.#loggedOut.has(device)
  }

  /** True if no grant is in use, or the server or a logout has ended it. */
  isOver(): boolean {
    return this.#inUse?.isOver ?? true
  }

  /** True if the story has destroyed the response to the last use of this token. */
  isResponseLost(refreshToken: string): boolean {
    const use = this.#uses.findLast((one) => one.refreshToken === refreshToken)
    return use !== undefined && use.successor !== null && this.#isLost(use)
  }

  /** All refresh tokens so far. */
  issued(): ReadonlySet<string> {
    return new Set(this.#grants.keys())
  }

  /** Returns the same object for all refresh tokens of a login. */
  loginOf(refreshToken: string): object {
    return this.#grantOf(refreshToken)
  }

  /** The logins of which callers have got a token, on the device or on any. */
  loginsServed(device?: string): readonly object[] {
    return [...new Set(this.#grants.values())].filter(({ servedOn }) =>
      device === undefined ? servedOn.size > 0 : servedOn.has(device),
    )
  }

  ageOf(refreshToken: string): "newest" | "previous" | "older" | "of another login" {
    const grant = this.#grantOf(refreshToken)
    if (grant !== this.#inUse) return "of another login"
    if (grant.newest === refreshToken) return "newest"
    const last = this.#uses.find(({ successor }) => successor === grant.newest)
    return last?.refreshToken === refreshToken ? "previous" : "older"
  }

  /**
   * Rule 2. Returns what the device still lacks, if its callers get the token of `refreshToken`.
   */
  lacks(device: string, refreshToken: string | null): string | null {
    if (!this.hasLogin(device)) return null
    const isNew = refreshToken !== null && !this.#old.has(refreshToken)
    if (isNew && this.#grantOf(refreshToken) === this.#inUse) return null
    return `rule 2: ${device} gets no new token, although ${this.working()} works [progress]`
  }

  /** The response may have reached the other devices before the fault. */
  #isLost({ isDestroyed, successor }: Use): boolean {
    return isDestroyed && (successor === null || !this.#served.has(successor))
  }

  #grantOf(refreshToken: string): Grant {
    const grant = this.#grants.get(refreshToken)
    if (grant === undefined) throw new Error(`the server has never issued ${refreshToken}`)
    return grant
  }
}
