/**
 * The life cycle of the standby login: creates it, runs it while it is bound to the shared login,
 * and deletes it afterwards. `coordinator.ts` decides when callers get its tokens.
 */

import {
  loginError,
  QuorateError,
  refusedError,
  storeError,
  usageError,
} from "../../../core/base/errors.ts"
import { permanentFailureOf } from "../../../core/status/fail-fast.ts"
import { throwIfForbiddenHere } from "../../../core/status/permissions.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { LoginTokens } from "../../../core/ports/commands.ts"
import type {
  ClusterStatus,
  Coordinator,
  CoordinatorEvent,
} from "../../../core/ports/coordinator.ts"
import type { Log } from "../../../core/ports/log.ts"
import type { GrantFinding } from "../../../core/oauth/grant-finding.ts"
import { compareLoginsAndSaveFinding, keepFinding } from "../../profile/standby/findings.ts"
import {
  loginEquivalenceKey,
  checkStandbyTokens,
  isOtherAccount,
  isStillBound,
  revokesGrantsSeparately,
  sharedLoginChanged,
  grantInUse,
  isOtherClient,
} from "../../profile/standby/matching.ts"
import type { Binding, SavedLogin, StandbyStore } from "../../profile/standby/types.ts"

export interface StandbyOptions {
  readonly shared: Coordinator
  readonly store: StandbyStore
  readonly clock: Clock
  /** False under `fallback: "never"`. A standby login is then never used, but still ended. */
  readonly isEnabled: boolean
  /** Returns false if this machine certainly can't reach the authorization server at that URL. */
  readonly hasNetwork: (server: string | undefined) => boolean
  /** See `SessionOptions.idleLimitMs`. */
  readonly idleLimitMs?: number | undefined
  readonly log: Log | null
}

/** A standby login that runs in this process, as its primary process or as an IPC client. */
export interface RunningStandby {
  readonly id: string
  readonly coordinator: Coordinator
}

export class StandbyLogin {
  readonly #options: StandbyOptions
  /** Gets the standby login's events, and null if it was opened or closed. */
  readonly #changed: (event: CoordinatorEvent | null) => void
  #binding: Binding | null = null
  #finding: GrantFinding["type"] | null = null
  #running: (RunningStandby & { readonly unsubscribe: () => void }) | null = null
  /** What the last check was based on. Null if it has to be repeated. */
  #checked: string | null = null
  #openChecks = 0
  /** Checks, creation and deletion run one after the other. */
  #queue: Promise<unknown> = Promise.resolve()
  #isClosed = false

  constructor(options: StandbyOptions, changed: (event: CoordinatorEvent | null) => void) {
    this.#options = options
    this.#changed = changed
  }

  /** As of the last {@link StandbyLogin.reload}. Null if this device never had a standby login. */
  get binding(): Binding | null {
    return this.#binding
  }

  /** What the members have observed about the server, as of the last reload. */
  get finding(): GrantFinding["type"] | null {
    return this.#finding ?? (this.#binding?.isSingleGrant === true ? "suspected" : null)
  }

  /** Returns the standby login if callers may get its tokens while the cluster has this status. */
  usable(status: ClusterStatus): RunningStandby | null {
    const [binding, running] = [this.#binding, this.#running]
    if (running === null || running.id !== binding?.id) return null
    return this.#mayHaveEnded(binding, status) || isRestored(running.coordinator.status())
      ? null
      : running
  }

  /** True while the standby login is being opened, and its tokens may be needed in a moment. */
  isOpening(status: ClusterStatus): boolean {
    const binding = this.#binding
    if (binding?.id == null || this.#running?.id === binding.id) return false
    return this.#checked !== null && !this.#mayHaveEnded(binding, status)
  }

  /** True while a check decides whether the standby login stays beside a newer shared login. */
  mayFollow({ epoch }: ClusterStatus): boolean {
    const isNewer = this.#options.shared.token() !== null && epoch > (this.#binding?.epoch ?? epoch)
    return isNewer && this.#running !== null && this.#openChecks > 0
  }

  /** A lower epoch proves nothing: a member that starts without a quorum lags behind its disk. */
  #mayHaveEnded(binding: Binding, status: ClusterStatus): boolean {
    const { epoch, isAfterLogout = false, member } = binding
    const self = status.members.find((one) => one.self)
    if (self !== undefined && (self.id !== member || self.capability !== "full")) return true
    if (status.cause === "removed" || isRestored(status)) return true
    if (binding.isLoggedOut === true || (status.loggedOutEpoch ?? 0) >= epoch) return true
    if (status.epoch !== epoch) return status.epoch > epoch
    const isLoggedOut = this.#options.shared.token() === null
    return isLoggedOut !== isAfterLogout
  }

  /**
   * Reads the binding again, because other processes change it. Starts a check of the shared login
   * if anything that the binding depends on has changed.
   */
  reload(): void {
    const { shared, store } = this.#options
    const binding = (this.#binding = store.readBinding())
    this.#finding = store.readFinding()?.type ?? null
    if (binding?.id == null && this.#running === null) return
    const status = shared.status()
    const own = this.#running?.coordinator.status()
    // The disk may not show a restore, and the status shows it only until the member has rejoined.
    const wasRestored = isRestored(status) || (own !== undefined && isRestored(own))
    const basis = JSON.stringify([
      binding,
      binding && this.#mayHaveEnded(binding, status),
      wasRestored,
      [status.epoch, status.stage === "relogin", shared.provider()],
      // Until both logins are known to coexist, each refresh or rejection is evidence.
      this.#finding === "coexist" || [status.generation, own?.generation, own?.stage === "relogin"],
      // An ID token may bring a subject that was unknown.
      [shared, this.#running?.coordinator].map((login) => login?.token()?.idToken != null),
      // A rejected client may need the secret that the cluster got since.
      permanentFailureOf(own?.cause ?? null) && [own?.cause, status.generation],
    ])
    if (basis === this.#checked) return
    this.#checked = basis
    void this.#queueCheck(wasRestored ? (binding?.id ?? null) : null)
  }

  /** Checks the binding against the disk, whatever the status says. Never rejects. */
  check(): Promise<void> {
    this.reload()
    return this.#binding?.id == null ? this.settled() : this.#queueCheck(null)
  }

  /** Resolves when all work that has started is done. Never rejects. */
  async settled(): Promise<void> {
    await this.#queue
  }

  #queueCheck(restoredId: string | null): Promise<void> {
    this.#openChecks += 1
    return this.#serially(() => this.#check(restoredId)).then(
      () => {
        this.#openChecks -= 1
        this.#changed(null)
      },
      (error: unknown) => {
        this.#options.log?.info("cannot open the standby login", { error })
        this.#openChecks -= 1
        // The next event or demand tries again.
        this.#checked = null
      },
    )
  }

  async #check(restoredId: string | null): Promise<void> {
    const { isEnabled, store } = this.#options
    const id = store.readBinding()?.id ?? null
    if (this.#running?.id !== id) await this.#stop()
    if (id === null) return
    // Another copy of the profile may have used the refresh token since, so it must not be sent.
    if (id === restoredId) {
      await this.#delete(false)
      return
    }
    const login = await store.readSharedLogin()
    const own = await store.readStandbyLogin(id)
    const binding = store.readBinding()
    if (binding?.id !== id) return
    compareLoginsAndSaveFinding(store, { shared: login, standby: own })
    const isOther = own && login && (isOtherAccount(own, login) || isOtherClient(own, login))
    if (login === null || !isStillBound(binding, login) || isOther) {
      const isSeparate = revokesGrantsSeparately(own?.provider.settings ?? null)
      await this.#delete(isSeparate && binding.hasLeft !== true)
      return
    }
    this.#follow(binding, login)
    if (!isEnabled || this.#isClosed) return
    const coordinator = this.#running?.coordinator ?? (await this.#run(id))
    if (coordinator === null) {
      await this.#delete(false)
      return
    }
    // Not awaited, because the process that hosts the standby login may be suspended.
    configure(coordinator, login).catch(() => (this.#checked = null))
    this.#verify(coordinator, login, login.isRejected || login.epoch !== binding.epoch)
  }

  /**
   * Many servers revoke all grants of a user together, and some revoke the others at a new login.
   * One refresh shows whether the standby login has survived, before an outage depends on it.
   */
  #verify(standby: Coordinator, { epoch, isRejected }: SavedLogin, hasEnded: boolean): void {
    const { store } = this.#options
    const [binding, token] = [store.readBinding(), standby.token()]
    if (binding === null || token === null) return
    const { generation } = token
    let { suspicion } = binding
    if (hasEnded && (suspicion?.epoch !== epoch || suspicion.isRejected !== isRejected)) {
      suspicion = { epoch, isRejected, generation }
      store.writeBinding({ ...binding, suspicion })
    }
    if (suspicion !== undefined && generation <= suspicion.generation)
      standby.demand({ epoch: token.epoch, generation, force: false })
  }

  /** Updates the binding of a standby login that stays. */
  #follow(binding: Binding, login: SavedLogin): void {
    const { shared, store } = this.#options
    // The disk may have a login that is never committed, so wait until the member has applied it.
    const isApplied = login.isLoggedOut !== true && shared.status().epoch >= login.epoch
    const next = isApplied ? { ...binding, epoch: login.epoch, isAfterLogout: undefined } : binding
    if (next.epoch !== binding.epoch || next.isAfterLogout !== binding.isAfterLogout)
      store.writeBinding(next)
  }

  async #run(id: string): Promise<Coordinator | null> {
    const coordinator = await this.#options.store.open(id)
    if (coordinator === null) return null
    this.#running = { id, coordinator, unsubscribe: coordinator.subscribe(this.#changed) }
    return coordinator
  }

  async #stop(): Promise<void> {
    const running = this.#running
    this.#running = null
    running?.unsubscribe()
    await running?.coordinator.close()
  }

  /**
   * Returns the shared login that a new standby login has to match.
   *
   * @throws QuorateError `USAGE`, `DECLINED` or `LOGIN_REQUIRED` if this device can't have one.
   */
  async template(): Promise<SavedLogin> {
    const login = await this.#savedLogin()
    // With a quorum, a device that is logged out can log in for all devices.
    const { members, quorum } = this.#options.shared.status()
    if (login.isLoggedOut === true && (quorum || members.length < 2)) throw noSharedLogin()
    return login
  }

  async #savedLogin(): Promise<SavedLogin> {
    const { isEnabled, shared, store } = this.#options
    if (!isEnabled)
      throw usageError(
        "USAGE",
        'the option fallback: "never" turns the standby login off',
        "remove that option",
      )
    const status = shared.status()
    throwIfForbiddenHere("log in", status.members)
    if (isRestored(status)) {
      const message = "this device was restored or copied, so it can't have a standby login yet"
      throw refusedError("DECLINED", message, "open another device of this login first")
    }
    const login = await store.readSharedLogin()
    if (login === null) throw noSharedLogin()
    return login
  }

  /**
   * Stores the tokens of a fresh authorization as the standby login, in place of an earlier one.
   *
   * @param template what {@link StandbyLogin.template} returned before the user was asked.
   */
  create(login: LoginTokens, template: SavedLogin): Promise<void> {
    return this.#serially(async () => {
      const { clock, store } = this.#options
      const shared = await this.#savedLogin()
      if (shared.epoch !== template.epoch || shared.member !== template.member)
        throw sharedLoginChanged()
      if (shared.isLoggedOut !== template.isLoggedOut || isOtherClient(shared, template))
        throw sharedLoginChanged()
      if (login.isOwn !== true && (await this.#isImported(login, [template, shared]))) return
      const serverMs = clock.wallMs() + (login.clockOffsetMs ?? 0)
      if (login.tokens.refreshToken === shared.refreshToken)
        keepFinding(store, { type: "single", atMs: serverMs })
      for (const known of [template, shared]) checkStandbyTokens(login.tokens, known)
      const id = await this.#newProfile(login, shared)
      const earlier = store.readBinding()?.id ?? null
      const { epoch, isLoggedOut, member } = shared
      const { scope, subject } = login.tokens
      store.writeBinding({
        id,
        member,
        epoch,
        access: loginEquivalenceKey(
          isLoggedOut ? { ...shared, scope: scope ?? shared.scope, subject } : shared,
        ),
        isAfterLogout: isLoggedOut,
        ownSinceMs: isLoggedOut ? serverMs : undefined,
        createdAtMs: clock.wallMs(),
      })
      await this.#stop()
      if (earlier !== null)
        await store.delete(earlier, { revoke: revokesGrantsSeparately(shared.provider.settings) })
      await this.#run(id)
    })
  }

  /**
   * True if the standby login came from these tokens. An application may give them at each start,
   * and by then their refresh token is spent.
   *
   * @throws QuorateError `USAGE` if they are the shared login's; `LOGIN_REQUIRED`.
   */
  async #isImported({ tokens }: LoginTokens, shared: readonly SavedLogin[]): Promise<boolean> {
    if (shared.some(({ hasHeld }) => hasHeld(tokens))) throw grantInUse("shared")
    const own = await this.#read()
    if (own?.hasHeld(tokens) !== true) return false
    if (!own.isRejected) return true
    const message = "the standby login that came from these tokens is no longer valid"
    throw new QuorateError("LOGIN_REQUIRED", "login", message, {
      hint: "pass the tokens of a new authorization",
      problem: "import_rejected",
    })
  }

  /** @throws QuorateError `USAGE` if a shared login would get the standby login's grant. */
  async refuseOwnTokens({ isOwn, tokens }: LoginTokens): Promise<void> {
    if (isOwn === true) return
    const own = await this.#read().catch(() => null)
    if (own?.hasHeld(tokens) === true) throw grantInUse("standby")
  }

  async #read(): Promise<SavedLogin | null> {
    const { store } = this.#options
    const id = store.readBinding()?.id
    return id == null ? null : store.readStandbyLogin(id)
  }

  async #newProfile(login: LoginTokens, shared: SavedLogin): Promise<string> {
    const { store } = this.#options
    const id = await store.create(shared.provider)
    try {
      const coordinator = await store.open(id)
      if (coordinator === null)
        throw storeError("STORE_UNUSABLE", "the standby login's files are gone")
      try {
        await configure(coordinator, shared)
        await coordinator.run("login", { login })
      } finally {
        await coordinator.close()
      }
      return id
    } catch (error) {
      await store.delete(id, { revoke: false })
      throw error
    }
  }

  /**
   * Deletes the standby login, and returns it for its revocation. Null if there is none.
   *
   * @throws QuorateError kind `store`.
   */
  take(): Promise<SavedLogin | "unreadable" | null> {
    const { store } = this.#options
    return this.#serially(async () => {
      const binding = store.readBinding()
      if (binding?.id == null) return null
      store.writeBinding({ ...binding, id: null, access: null })
      await this.#stop()
      const login = await store.readStandbyLogin(binding.id).catch(() => null)
      await store.delete(binding.id, { revoke: false })
      return login ?? "unreadable"
    })
  }

  /** Call this at a logout. It may change nothing in the cluster, so no check would notice it. */
  async endIfAfterLogout(): Promise<void> {
    await this.#serially(async () => {
      if (this.#options.store.readBinding()?.isAfterLogout === true) await this.#delete(false)
    })
  }

  async #delete(revoke: boolean): Promise<boolean> {
    const { log, store } = this.#options
    const binding = store.readBinding()
    if (binding?.id == null) return true
    log?.info("deletes the standby login", { revoke })
    store.writeBinding({ ...binding, id: null, access: null })
    await this.#stop()
    return store.delete(binding.id, { revoke })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#serially(() => this.#stop())
  }

  #serially<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(work)
    this.#queue = result.catch(() => {})
    return result
  }
}

function noSharedLogin(): QuorateError {
  const message = "a standby login needs a shared login, and this device holds none"
  return loginError("LOGIN_REQUIRED", message, "call `login()`")
}

/** True if the member's files were restored from a backup, or are in use on another machine. */
function isRestored({ cause, copied, restoredFrom }: ClusterStatus): boolean {
  return cause === "restored" || restoredFrom !== undefined || copied === true
}

/** Gives the standby login the cluster's settings. Does nothing if it has them already. */
function configure(standby: Coordinator, { provider }: SavedLogin): Promise<void> {
  // These aren't in any log. A primary process of an older release does without them.
  if ((provider.format ?? provider.endpoints) !== undefined)
    standby
      .run("introduce", { provider: { ...provider, isPolicyOpen: true }, isChosen: true })
      .catch(() => {})
  return standby.run("configure", {
    settings: provider.settings,
    clientSecret: provider.clientSecret,
  })
}
