/**
 * The commands that change the login: set the provider, log in, log out. Each is an entry
 * that a quorum commits. If two of them compete, core/refresh/state/apply.ts decides.
 */

import { QuorateError, deviceRemovedError, tryOrNull } from "../core/base/errors.ts"
import { fitsInLogEntry } from "../core/oauth/answers/tokens.ts"
import type { RefreshParameters, ProviderSettings } from "../core/oauth/types.ts"
import { findMemberById, wasRemoved } from "../core/refresh/state/members.ts"
import { throwIfForbiddenHere } from "../core/status/permissions.ts"
import { previewTakeOver, type TakeOverPreview } from "../core/status/takeover-risk.ts"
import type { ClusterState, Epoch, Lineage, MemberId, TokenPair } from "../core/refresh/types.ts"
import type { LoginTokens } from "../core/ports/commands.ts"
import type { CurrentToken, MemberStatus } from "../core/ports/coordinator.ts"
import type { Crypto, Identity } from "../core/ports/crypto.ts"
import type { LoginNotesStore } from "../core/ports/login-notes.ts"
import type { SharedPrograms } from "../core/ports/shared-programs.ts"
import type { BlobName, BlobStore } from "../core/ports/storage.ts"
import { differingSetting } from "../io/wire/options/settings.ts"
import { supportsIdempotencySecret } from "./compat/idempotency-secret.ts"
import type { Proposals } from "./raft/proposals.ts"
import { type AccessBox, trimTokensToFit, newFacts } from "./state/access-box.ts"
import { encryptTokenPair } from "./state/encrypted-tokens.ts"
import { lineagesToRemember, isKnownLogin } from "./state/known-login.ts"
import { serializeRefreshSecret } from "./state/refresh-secret.ts"
import { clientSecretEncryptionContext, type StateMachine } from "./state/state-machine.ts"

export interface LoginCommandsOptions {
  readonly self: MemberId
  readonly crypto: Crypto
  readonly identity: Identity
  readonly storage: BlobStore
  /**
   * Returns the cluster's members. Undefined if unknown processes refresh the login too, perhaps
   * with an older release.
   */
  readonly members: (() => readonly MemberStatus[]) | undefined
  readonly programs: SharedPrograms | undefined
  readonly notes: LoginNotesStore | undefined
}

const NOTHING = new Uint8Array(0)

export class LoginCommands {
  readonly #options: LoginCommandsOptions
  readonly #stateMachine: StateMachine
  readonly #proposals: Proposals
  /**
   * The newest epoch that was logged out only on this member. It invalidates all earlier ones too.
   * 0 if there is none.
   */
  #loggedOutEpoch: Epoch
  /**
   * The newest epoch that may have begun before this device's user logged out. Clocks can't tell,
   * so it is infinite until an entry proposed after that logout is applied. 0 if there is none.
   */
  #withheldEpoch: Epoch
  #isProposingLogout = false
  /** How often this member's user has asked for a logout in this run. */
  #logoutRequests = 0
  /** True if the logout that waits for a quorum should also revoke the login at the server. */
  #hasRevoked = false

  constructor(options: LoginCommandsOptions, stateMachine: StateMachine, proposals: Proposals) {
    this.#options = options
    this.#loggedOutEpoch = readEpoch(options.storage, "logout")
    this.#withheldEpoch = readEpoch(options.storage, "withheld")
    this.#stateMachine = stateMachine
    this.#proposals = proposals
  }

  provider(): ProviderSettings | null {
    return this.#stateMachine.state.provider?.settings ?? null
  }

  async configure(settings: ProviderSettings, clientSecret: string | null): Promise<void> {
    const currentSettings = this.provider()
    const same = currentSettings !== null && differingSetting(currentSettings, settings) === null
    if (same && clientSecret === null) return
    // Wait until this member has read its own admission. It reads the log from the beginning, and
    // finds the client secret before the key that opens it.
    await this.#proposals.until(() => {
      const { keys, members } = this.#stateMachine.state
      return keys.length > 0 && members.some(({ id }) => id === this.#options.self)
    })
    throwIfForbiddenHere("log in", this.#stateMachine.devices())
    if (same && this.#stateMachine.clientSecret() === clientSecret) return
    const { clusterId } = this.#stateMachine.state
    // A device that was not told the secret can still change other settings.
    const isKept = clientSecret === null && settings.clientAuthentication !== "none"
    const secret = isKept ? this.#stateMachine.clientSecret() : clientSecret
    const secretBox =
      secret === null
        ? null
        : this.#stateMachine.keyring.seal(
            Buffer.from(secret, "utf8"),
            clientSecretEncryptionContext(clusterId),
          )
    const verdict = await this.#proposals.submit({ type: "provider", settings, secretBox })
    if (verdict.type === "ignored") {
      throw new QuorateError(
        "PROVIDER_MISMATCH",
        "usage",
        "the cluster belongs to another authorization server or client",
        { hint: "use the same settings as the other members, or a separate profile" },
      )
    }
  }

  async login(login: LoginTokens): Promise<CurrentToken> {
    const { refreshToken } = login.tokens
    if (refreshToken === null) {
      throw new QuorateError("USAGE", "usage", "the token response has no refresh_token")
    }
    const logoutRequests = this.#logoutRequests
    const isCancelled = (): boolean => this.#logoutRequests !== logoutRequests
    await this.#proposals.until(() => this.#stateMachine.state.keys.length > 0)
    if (wasRemoved(this.#stateMachine.state, this.#options.self)) throw deviceRemovedError()
    throwIfForbiddenHere("log in", this.#stateMachine.devices())
    const { clusterId } = this.#stateMachine.state
    const lineage = this.#options.crypto.lineage(clusterId, refreshToken)
    const knownToken = this.#tokenOfKnownLogin(login, lineage)
    if (knownToken !== null) return knownToken
    // This member may have heard of a logout before it has the log up to there.
    if (this.isLogoutPending) await this.#proposals.until(() => !this.isLogoutPending)
    if (isCancelled()) throw loggedOutMeanwhile()
    const epoch = (login.after ?? this.#stateMachine.state.epoch) + 1
    const pair = this.#firstPair(login, refreshToken, lineage, epoch)
    const verdict = await this.#proposals.submit({ type: "login", pair })
    if (verdict.type === "ignored" && verdict.refusal === "not-a-member") throw deviceRemovedError()
    // If a logout has taken this epoch, the login has never been in effect, and follows it.
    const { epoch: newestEpoch, pair: newestPair } = this.#stateMachine.state
    if (newestEpoch === epoch && newestPair === null && login.after === undefined) {
      if (isCancelled()) throw loggedOutMeanwhile()
      return this.login(login)
    }
    // Another process may have given the same tokens at the same moment.
    const sameToken = verdict.type === "ignored" ? this.#tokenOfKnownLogin(login, lineage) : null
    if (sameToken !== null) return sameToken
    const token = this.#stateMachine.token
    if (verdict.type === "ignored" || token === null || token.epoch !== epoch) {
      throw new QuorateError(
        "TIMEOUT",
        "retryable",
        "another login was committed first, and is in use now",
        {
          hint: "check `status()`, then log in again if it is the wrong account",
        },
      )
    }
    return token
  }

  #firstPair(login: LoginTokens, refreshToken: string, lineage: Lineage, epoch: Epoch): TokenPair {
    const secret = {
      refreshToken,
      refreshParameters: this.#refreshParametersOf(login.terms ?? null, refreshToken),
    }
    const text = serializeRefreshSecret(secret)
    const { state } = this.#stateMachine
    const given = lineagesToRemember(state, this.#box(), lineage, login)
    const finding = this.#options.notes?.known(epoch).finding
    const facts = { ...newFacts(login, this.#options.programs?.known()), given, finding }
    const { tokens } = trimTokensToFit(this.#stateMachine.state, text, {
      tokens: login.tokens,
      facts,
    })
    if (!fitsInLogEntry(text)) throw tokenTooLong("refresh token")
    if (tokens.accessToken !== login.tokens.accessToken) throw tokenTooLong("access token")
    return encryptTokenPair(
      this.#stateMachine.state.clusterId,
      this.#stateMachine.keyring,
      this.#options.crypto,
      {
        epoch,
        generation: 1,
        parent: null,
        ...secret,
        tokens,
        facts,
        issuedAtMs: login.issuedAtMs,
        resent: false,
        by: this.#options.self,
      },
    )
  }

  #box(): AccessBox | null {
    const { pair } = this.#stateMachine.state
    return pair && this.#stateMachine.accessBox(pair)
  }

  /**
   * Returns the current token if the given tokens belong to a login that is already here. Null if
   * they are new.
   *
   * @throws QuorateError `LOGIN_REQUIRED` if the login has become invalid since then, because a
   *   used refresh token can't bring it back, or if this device's user has logged out since.
   */
  #tokenOfKnownLogin(login: LoginTokens, lineage: Lineage): CurrentToken | null {
    const { state, token } = this.#stateMachine
    if (login.after !== undefined || this.isLoggedOut()) return null
    if (!isKnownLogin(state, this.#box(), lineage, login)) return null
    if (this.isWithheld()) {
      const message = "this device was logged out after these tokens were issued"
      throw new QuorateError("LOGIN_REQUIRED", "login", message, { hint: "call `login()`" })
    }
    if (state.dead === null) return token
    if (lineage === state.pair?.lineage) return null
    const message = "these tokens were replaced by newer ones, and that login is no longer valid"
    throw new QuorateError("LOGIN_REQUIRED", "login", message, { hint: "call `login()`" })
  }

  /**
   * If the server repeats its responses, adds a secret that a thief of the refresh token doesn't
   * have. See `idempotencyKey`. A member always makes the same secret for the same tokens. If it
   * gives up a login and tries again, both entries may be committed, and a refresh after either has
   * to send the same secret.
   */
  #refreshParametersOf(
    refreshParameters: RefreshParameters | null,
    refreshToken: string,
  ): RefreshParameters | null {
    const { crypto, identity, members } = this.#options
    const isWanted = this.provider()?.replayPolicy.type === "idempotent"
    if (!isWanted || members === undefined || !members().every(supportsIdempotencySecret))
      return refreshParameters
    const signature = identity.sign(Buffer.from(`quorate idempotency secret\n${refreshToken}`))
    return { parameters: [], ...refreshParameters, idempotencySecret: crypto.digest(signature) }
  }

  /** Returns true if this device has logged out. The log may not know it yet. */
  isLoggedOut({ epoch, pair }: ClusterState = this.#stateMachine.state): boolean {
    return pair !== null && this.#loggedOutEpoch >= epoch
  }

  /**
   * Returns true if this device's user has logged out, and the cluster's login may be older than
   * that. The login may go on elsewhere, but callers here get none of its tokens.
   */
  isWithheld(): boolean {
    const { epoch, pair } = this.#stateMachine.state
    return pair !== null && this.#withheldEpoch >= epoch
  }

  /** False until the log has shown which logins came before the logout of this device's user. */
  get isLogoutOrdered(): boolean {
    return this.#withheldEpoch !== Infinity
  }

  /** True if this member has to get a logout into the log. */
  get isLogoutPending(): boolean {
    return this.isLoggedOut() || !this.isLogoutOrdered
  }

  get loggedOutEpoch(): Epoch {
    return this.#loggedOutEpoch
  }

  previewTakeOver(quorum: boolean, hasPrevious: boolean): TakeOverPreview {
    if (this.isLoggedOut() || this.isWithheld()) return { type: "hopeless" }
    return previewTakeOver(this.#stateMachine.planned(), this.#options.self, quorum, hasPrevious)
  }

  /**
   * Commits a logout, and changes nothing if that fails. A device's user logs out with
   * `ClusterLogout` instead.
   *
   * @param revokes true if the user revokes the login at the server, too. If this is false, no
   *   member may revoke a token of this login.
   */
  async logout(revokes = false): Promise<void> {
    this.logoutRequested()
    const { epoch, pair } = this.#stateMachine.state
    if (pair === null) return
    throwIfForbiddenHere("log out", this.#stateMachine.devices())
    this.#hasRevoked = revokes
    await this.#submitLogout(epoch)
  }

  /** A login that still waits for the log must not undo this logout. */
  logoutRequested(): void {
    this.#logoutRequests += 1
  }

  /**
   * Withholds every login that was committed before now, including those that this member hasn't
   * heard of. {@link LoginCommands.progress} finds out which these are.
   *
   * @throws QuorateError kind `store`. They are then withheld until the process exits.
   */
  withholdEarlierLogins(): void {
    this.#withheldEpoch = Infinity
    this.#saveWithheld()
  }

  #withholdUpTo(epoch: Epoch): void {
    this.#withheldEpoch = epoch
    // If the disk is full, this holds until the process exits.
    tryOrNull(() => this.#saveWithheld())
  }

  #saveWithheld(): void {
    this.#options.storage.writeBlob("withheld", Buffer.from(String(this.#withheldEpoch), "utf8"))
  }

  /**
   * Stops using the logins up to this epoch, also after a restart. {@link LoginCommands.progress}
   * proposes the logout.
   *
   * @throws QuorateError kind `store`.
   */
  logOutHere(epoch: Epoch, revokes: boolean, quorum: boolean): void {
    if (epoch < Math.max(this.#loggedOutEpoch, this.#stateMachine.state.epoch)) return
    const isRepeated = epoch === this.#loggedOutEpoch
    this.#hasRevoked = revokes || (isRepeated && this.#hasRevoked)
    this.#loggedOutEpoch = epoch
    try {
      // First, because callers hear of the logout as soon as it is proposed.
      this.#saveLogout(epoch)
    } finally {
      this.progress(quorum)
    }
  }

  /**
   * Called before callers hear of a committed logout. The next snapshot comes later, and a process
   * that restarts from the previous one must not serve that login again.
   */
  logoutCommitted(epoch: Epoch): void {
    // If the disk fails, the snapshot reports that.
    tryOrNull(() => readEpoch(this.#options.storage, "logout") < epoch && this.#saveLogout(epoch))
  }

  /**
   * Called when a snapshot has the committed logouts. Their mark must not outlive it: a recovery
   * from an older log uses the same epochs again, and the mark would end those logins.
   */
  snapshotSaved(): void {
    const { storage } = this.#options
    const saved = readEpoch(storage, "logout")
    if (saved <= this.#loggedOutEpoch || saved >= this.#stateMachine.state.epoch) return
    tryOrNull(() => storage.writeBlob("logout", Buffer.from(String(this.#loggedOutEpoch), "utf8")))
  }

  /**
   * Called when this member has caught up with a recovered cluster, and handed in its pair. That
   * log may be older than the logouts here, and uses their epochs again for logins that follow
   * them.
   *
   * @throws QuorateError kind `store`.
   */
  carriedOver(): void {
    const { epoch } = this.#stateMachine.state
    if (this.isLogoutOrdered && this.#withheldEpoch > epoch) this.#withholdUpTo(epoch)
    if (this.#loggedOutEpoch <= epoch) return
    this.#saveLogout(epoch)
    this.#loggedOutEpoch = epoch
  }

  #saveLogout(epoch: Epoch): void {
    const { storage } = this.#options
    storage.writeBlob("logout", Buffer.from(String(epoch), "utf8"))
    storage.writeBlob("view", NOTHING)
  }

  /**
   * Called after each batch of inputs. As soon as there is a quorum, proposes a logout that the
   * others don't know yet. If the login that it names is over, the entry changes nothing, but its
   * place in the log still orders the logout.
   */
  progress(quorum: boolean): void {
    if (!quorum || this.#isProposingLogout || !this.isLogoutPending) return
    const member = findMemberById(this.#stateMachine.state, this.#options.self)
    // The log ignores the logout of a member that may not refresh, so its entry only serves to
    // order the logout. That member may not have known its rights when its user logged out.
    if (member === undefined || (member.capability !== "full" && this.isLogoutOrdered)) return
    this.#isProposingLogout = true
    void this.#proposeLogout()
  }

  async #proposeLogout(): Promise<void> {
    try {
      // Only an entry that was proposed after the user's last logout can order it.
      let logoutRequests: number
      do {
        logoutRequests = this.#logoutRequests
        await this.#submitLogout(Math.min(this.#stateMachine.state.epoch, this.#loggedOutEpoch))
      } while (logoutRequests !== this.#logoutRequests)
      const { state } = this.#stateMachine
      const isWitness = findMemberById(state, this.#options.self)?.capability === "witness"
      const hasTokens = state.pair !== null && !isWitness
      if (!this.isLogoutOrdered) this.#withholdUpTo(hasTokens ? state.epoch : 0)
      this.#proposals.progress()
    } catch {
      // The next `progress` with a quorum proposes it again.
    } finally {
      this.#isProposingLogout = false
    }
  }

  async #submitLogout(epoch: Epoch): Promise<void> {
    const type = this.#hasRevoked ? "revoking-logout" : "plain"
    await this.#proposals.submit({ type: "logout", epoch }, undefined, { type })
  }
}

function readEpoch(storage: LoginCommandsOptions["storage"], name: BlobName): Epoch {
  return Number(Buffer.from(storage.readBlob(name) ?? []).toString("utf8"))
}

function loggedOutMeanwhile(): QuorateError {
  const message = "this device was logged out before the login was committed"
  return new QuorateError("TIMEOUT", "retryable", message, { hint: "log in again" })
}

function tokenTooLong(which: string): QuorateError {
  const message = `the ${which} is too long to be shared between devices`
  return new QuorateError("LOGIN_FAILED", "refused", message, {
    hint: "ask the provider to put fewer groups or claims into it",
  })
}
