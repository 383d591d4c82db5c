/**
 * Applies committed entries to the cluster's state, and decrypts the current access token with this
 * member's keys. What an entry does is decided by core/refresh/state/apply.ts. An entry that cannot
 * be read has no effect on any member.
 */

import { omitUndefined } from "../../core/base/defined.ts"
import { tryOrNull } from "../../core/base/errors.ts"
import { invariant } from "../../core/base/assert.ts"
import type { QuorateError } from "../../core/base/errors.ts"
import { jwtExpiryMs } from "../../core/oauth/answers/lifetime.ts"
import { serverOfSettings } from "../../core/oauth/servers/find.ts"
import type { AppEntry, Entry, Snapshot } from "../../core/raft/types.ts"
import { applySigned, type SignedEntry } from "../../core/refresh/state/apply-signed.ts"
import { type AppliedStateAndVerdict, initialClusterState } from "../../core/refresh/state/apply.ts"
import { newestPosition } from "../../core/refresh/state/audit-log.ts"
import { HYBRID_WRAP_TAG } from "../../core/refresh/state/token-keys.ts"
import { levelOfProposal, meaningOf } from "../../core/refresh/proposal-name.ts"
import { LEVEL_MAX, levelOf, outdatedError } from "../../core/refresh/state/levels.ts"
import { decodeRefusalCause } from "../../core/refresh/refusal-cause.ts"
import { REFRESHES_MAX, earliestRefreshTimes } from "../../core/refresh/state/refresh-limit.ts"
import {
  type ApplyResult,
  type ClusterState,
  expiresAtMs,
  type Generation,
  type KeySet,
  type LogEntry,
  type MemberId,
  type MemberInfo,
  type ResultEntry,
  type TokenPair,
} from "../../core/refresh/types.ts"
import type {
  CurrentToken,
  RefreshHoldTimes,
  CurrentIdToken,
} from "../../core/ports/coordinator.ts"
import type { EncryptionContext, Keyring, Crypto, Identity } from "../../core/ports/crypto.ts"
import { decodeSnapshotData, encodeState, snapshotLogLevel } from "../../io/wire/entries.ts"
import type { ServerClock } from "../time/server-clock.ts"
import { type AccessBox, readAccessBox, type TokenLife } from "./access-box.ts"
import { decryptRefreshSecret, type RefreshSecret } from "./refresh-secret.ts"
import { refreshableFromMs } from "./refresh-window.ts"
import { hasValidResultSignature, readEntry, signEntry } from "./signed-entries.ts"
import { KEYS_IN_WRAP, listWrapsByPurpose, wrapContext } from "./token-keys.ts"

/** At most this many tokens of a login raise the limit of refreshes. */
const TOKENS_COUNTED = 3

export interface StateMachineOptions {
  readonly crypto: Crypto
  readonly identity: Identity
  readonly refreshesMax?: number | undefined
  readonly self: MemberId
  readonly server: ServerClock
  /**
   * Returns a release that can read more of the log than this program, or null if none is known.
   */
  readonly newerRelease?: (() => string | null) | undefined
}

export interface AppliedEntry {
  readonly entry: LogEntry
  readonly verdict: ApplyResult
}

/** Returns what an encrypted token is bound to. It can't be decrypted as part of another pair. */
export function encryptionContext(
  clusterId: string,
  pair: Pick<TokenPair, "epoch" | "generation" | "parent">,
  purpose: "access" | "refresh",
): EncryptionContext {
  const { epoch, generation, parent } = pair
  return { clusterId, epoch, generation, parent, purpose }
}

export class StateMachine {
  /**
   * The pair before the current one, while this member keeps it. `previous-tokens.ts` decides for
   * how long.
   */
  previousPair: TokenPair | null = null
  /**
   * True if the newest logout also revoked the login at the server. It stays false after a restart
   * that found the logout only in a snapshot, because a login that should stay must never be
   * revoked.
   */
  hasRevokedLogin = false
  /**
   * Called when token keys were opened that had to wait for the hybrid key, which is loaded late.
   * See `Identity.hybridKey`.
   */
  keysOpened: () => void = () => {}
  readonly #options: StateMachineOptions
  #keyring: Keyring
  #state: ClusterState
  #token: CurrentToken | null = null
  /** `ServerClock.guessedSinceMs` when the token was opened. */
  #guessedSinceMs: number | null = null
  /** The last decrypted box, because one refresh asks for it several times. */
  #openedBox: { readonly of: TokenPair; readonly box: AccessBox } | null = null
  readonly #decoded = new WeakMap<Uint8Array, SignedEntry | null>()
  /** The bytes of the entry that this member signed last. */
  #lastSigned: Uint8Array = new Uint8Array()
  #lastSnapshot: Uint8Array | null = null
  /** True if the key that opens hybrid wraps is loaded or is being loaded. */
  #hasHybridKey = false

  constructor(options: StateMachineOptions, clusterId: string, members: readonly MemberInfo[]) {
    this.#options = options
    this.#keyring = options.crypto.keyring()
    this.#state = initialClusterState(clusterId, members)
  }

  get keyring(): Keyring {
    return this.#keyring
  }

  get state(): ClusterState {
    return this.#state
  }

  /**
   * True if the server tolerates only a repetition of the same request, and the login's requests
   * can differ: each API has its own idempotency key, and the server takes another key for reuse.
   * Also true while this member can't open the pair, and so can't tell.
   */
  dependsOnApi({ pair, provider }: ClusterState = this.#state): boolean {
    if (pair === null || provider?.settings.replayPolicy.type !== "idempotent") return false
    const box = this.accessBox(pair)
    return box === null || (box.targets ?? []).length > 0
  }

  /**
   * Returns the state with the replay policy that this member plans by: `strict` for a login that
   * {@link dependsOnApi}. Only the holder then resends, under a lock that names the API. Requests
   * and the log's rules keep the configured policy, because older releases apply the same log.
   */
  planned(state: ClusterState = this.#state): ClusterState {
    const { provider } = state
    if (provider === null || !this.dependsOnApi(state)) return state
    const settings = { ...provider.settings, replayPolicy: { type: "strict" } } as const
    return { ...state, provider: { ...provider, settings } }
  }

  /** The current access token. Null if there is none, or if this member may not open it. */
  get token(): CurrentToken | null {
    const { guessedSinceMs } = this.#options.server
    if (guessedSinceMs !== null && guessedSinceMs !== this.#guessedSinceMs) this.timeChanged()
    return this.#token
  }

  /**
   * Called when the server's time was corrected or guessed again, so the current token expires
   * earlier or later.
   */
  timeChanged(): void {
    this.#token = this.open(this.#state.pair)
    this.#guessedSinceMs = this.#options.server.guessedSinceMs
  }

  /**
   * Signs an entry and returns its bytes for the log.
   *
   * @throws FrameError when the others would reject it.
   */
  sign(entry: LogEntry): Uint8Array {
    const { clusterId, auditLog, level } = this.#state
    const { self: by, server } = this.#options
    const origin = { by, atMs: server.nowMs(), after: newestPosition(auditLog) }
    const mark = level === undefined ? origin : { ...origin, level }
    return (this.#lastSigned = signEntry(entry, mark, clusterId, this.#options))
  }

  /**
   * Applies a committed entry.
   *
   * @returns null if the entry can't be read. It has changed nothing then.
   */
  apply(raw: AppEntry): AppliedEntry | null {
    const read = this.read(raw)
    if (read === null) return null
    const { state, verdict } = this.#applied(raw, read)
    this.#setState(state)
    if (verdict.type === "applied") this.noteLogout(raw.id, read.entry)
    return { entry: read.entry, verdict }
  }

  /** Notes whether a logout that took effect also revoked the login at the server. */
  noteLogout(id: string, { type }: LogEntry): void {
    if (type === "logout") this.hasRevokedLogin = meaningOf(id).type === "revoking-logout"
  }

  /**
   * Returns what an entry of this member would make of the state, and its line in the audit log.
   * Changes nothing.
   */
  preview(
    id: string,
    index: number,
    entry: LogEntry,
  ): AppliedStateAndVerdict & Pick<SignedEntry, "text"> {
    const read = this.read({ data: this.sign(entry) })
    invariant(read !== null, "a member can read what it signed")
    return { ...this.#applied({ id, index }, read), text: read.text }
  }

  /** Takes over a state that `preview` gave, or that another process of this member made. */
  replaceState(state: ClusterState): void {
    this.#setState(state)
  }

  #applied(
    { id, index }: Pick<AppEntry, "id" | "index">,
    read: SignedEntry,
  ): AppliedStateAndVerdict {
    const context = { index, proposal: id }
    return applySigned(this.#state, read, context, this.#options.crypto.digest)
  }

  /**
   * Decodes an entry and checks its signature, once for each entry. Needs no state, so it can be
   * done long before the entry is applied.
   */
  read({ data }: Pick<AppEntry, "data">): SignedEntry | null {
    // A leader sends an entry back to the member that proposed it. Its signature doesn't have to be
    // checked.
    const isOwn = Buffer.compare(data, this.#lastSigned) === 0
    const bytes = isOwn ? this.#lastSigned : data
    let read = this.#decoded.get(bytes)
    if (read === undefined) {
      read = readEntry(bytes, this.#state.clusterId, this.#options.crypto, isOwn)
      this.#decoded.set(bytes, read)
    }
    return read
  }

  /** @throws QuorateError `OUTDATED` if this program can't read the log after this entry. */
  checkLevel(raw: AppEntry): void {
    const read = this.read(raw)
    if (read?.entry.type !== "level" || read.entry.level <= LEVEL_MAX) return
    if (levelOf(this.#applied(raw, read).state) > LEVEL_MAX) throw this.#outdated()
  }

  /**
   * Checks all entries on the disk, because this member doesn't know yet which of them are
   * committed.
   */
  checkLevels(entries: readonly Entry[]): void {
    const written = entries.filter((entry) => entry.type === "app")
    if (!written.some(({ id }) => (levelOfProposal(id) ?? 0) > LEVEL_MAX)) return
    const ahead = new StateMachine(this.#options, this.#state.clusterId, [])
    ahead.#setState(this.#state)
    for (const entry of written) {
      ahead.checkLevel(entry)
      ahead.apply(entry)
    }
  }

  #outdated(): QuorateError {
    return outdatedError(this.#options.newerRelease?.() ?? null)
  }

  snapshot(): Uint8Array {
    // If there isn't room for both pairs, the snapshot leaves out the previous one.
    const whole = this.previousPair && tryOrNull(() => encodeState(this.#state, this.previousPair))
    return (this.#lastSnapshot = whole ?? encodeState(this.#state))
  }

  /** Returns false if another member made the snapshot. */
  isOwnSnapshot({ data }: Pick<Snapshot, "data">): boolean {
    return data === this.#lastSnapshot
  }

  /**
   * Empty bytes stand for the state of a new cluster.
   *
   * @throws QuorateError `OUTDATED` when a newer quorate wrote them.
   */
  restore(data: Uint8Array): void {
    if (snapshotLogLevel(data) > LEVEL_MAX) throw this.#outdated()
    const image = data.length === 0 ? null : decodeSnapshotData(data)
    this.previousPair = image?.former ?? null
    if (image !== null) this.#setState(image.state)
  }

  /**
   * Returns the refresh token of a pair and the refresh parameters of its login.
   *
   * @throws QuorateError `KEY_UNUSABLE` as `decryptRefreshSecret` does.
   */
  refreshSecret(pair: TokenPair): RefreshSecret {
    const context = encryptionContext(this.#state.clusterId, pair, "refresh")
    return decryptRefreshSecret(this.#keyring, pair.refreshBox, context)
  }

  /** Returns only the refresh token of a pair. @throws as {@link refreshSecret} does. */
  refreshToken(pair: TokenPair): string {
    return this.refreshSecret(pair).refreshToken
  }

  /** All members, with a mark on this one. */
  devices(): readonly (MemberInfo & { readonly self: boolean })[] {
    return this.#state.members.map((info) => ({ ...info, self: info.id === this.#options.self }))
  }

  /** Returns the client secret that the members share, or null if the client has none. */
  clientSecret(): string | null {
    const encrypted = this.#state.provider?.secretBox ?? null
    if (encrypted === null) return null
    return Buffer.from(
      this.#keyring.open(encrypted, clientSecretEncryptionContext(this.#state.clusterId)),
    ).toString("utf8")
  }

  #setState(state: ClusterState): void {
    const before = this.#state
    this.#state = state
    if (state.pair === null) this.#openedBox = null
    const keysMoved = state.keys !== before.keys
    // A member that became a witness forgets all keys that it had.
    if (keysMoved && isWitness(state, this.#options.self)) {
      this.#keyring = this.#options.crypto.keyring()
      this.#openedBox = null
    }
    if (keysMoved) this.#unwrapAll()
    // Open the token again when the keys change, because a new member that reads the log from its
    // beginning gets the pair before the keys for it. Open it again after a rejection too, because
    // that counts as a refresh, and the token says when the next one is possible.
    const isOther =
      state.pair !== before.pair ||
      state.misconfigured !== before.misconfigured ||
      decodeRefusalCause(state.lastFailure)?.attempts !==
        decodeRefusalCause(before.lastFailure)?.attempts
    if (keysMoved || isOther) this.#token = this.open(state.pair)
  }

  /**
   * Returns true if the member that the pair names has signed it and is one of `holders`.
   *
   * @defaultValue the members of the cluster
   */
  verifies(
    entry: ResultEntry,
    holders: readonly MemberId[] = this.#state.members.map(({ id }) => id),
  ): boolean {
    const isKnown = holders.includes(entry.pair.by)
    return isKnown && hasValidResultSignature(entry, this.#state.clusterId, this.#options.crypto)
  }

  /** Decrypts the access token of a pair. Returns null if this member may not open it. */
  open(pair: TokenPair | null): CurrentToken | null {
    const box = pair && this.accessBox(pair)
    if (pair === null || box === null) return null
    // The pair's life has begun by now, even if the member that received the pair had a clock that
    // was ahead.
    const { server } = this.#options
    const aheadMs = pair.issuedAtMs - server.issuedBy(pair.issuedAtMs)
    const { accessToken, account, dpopKey, idToken, isOwn, lostScope, tokenType } = box
    const { life, others = [], serverFields, target, targets } = box
    // A server without DPoP binds nothing, whatever it was asked for.
    const isBound = tokenType.toLowerCase() === "dpop"
    const fromMs = this.#refreshableFromMs(pair) - aheadMs
    const held = (of: Pick<TokenLife, "since" | "issuedAtMs">): RefreshHoldTimes =>
      this.#heldUntil(
        { ...pair, issuedAtMs: of.issuedAtMs - aheadMs },
        of.since,
        others.length,
        fromMs,
      )
    return {
      accessToken,
      tokenType,
      ...this.#endAt(expiresAtMs(pair) - aheadMs),
      generation: pair.generation,
      epoch: pair.epoch,
      scope: pair.scope,
      refreshedHere: pair.by === this.#options.self,
      ...omitUndefined({
        isOwn,
        dpopKey: isBound ? dpopKey : undefined,
        account,
        lostScope,
        idToken: idToken == null ? idToken : this.#idToken(idToken),
        since: life?.since,
        target,
        targets,
        serverFields,
        halfLifeMs: this.#hasOneToken() ? undefined : pair.lifetimeMs / 2,
      }),
      ...(others.length > 0 && {
        others: others.map(({ issuedAtMs, ...other }) => ({
          ...other,
          ...this.#endAt(issuedAtMs + other.lifetimeMs - aheadMs),
          held: held({ since: other.since, issuedAtMs }),
        })),
      }),
      held: held(life ?? { since: pair.generation, issuedAtMs: pair.issuedAtMs }),
    }
  }

  /** True if the server invalidates a login's access token when it issues the next one. */
  #hasOneToken(): boolean {
    const { provider } = this.#state
    return provider !== null && serverOfSettings(provider.settings)?.hasOneToken === true
  }

  /**
   * Returns the earliest time at which a refresh may bring a new token. That is the expiry of the
   * current one if the server issues none earlier, or has refused to.
   */
  #refreshableFromMs(pair: TokenPair): number {
    const isRefused =
      pair === this.#state.pair && decodeRefusalCause(this.#state.lastFailure) !== null
    return isRefused ? expiresAtMs(pair) : (refreshableFromMs(this, pair) ?? 0)
  }

  /**
   * Returns until when a token isn't replaced. A login with several tokens may be refreshed more
   * often, because each token needs it.
   *
   * @param fromMs see {@link StateMachine.#refreshableFromMs}.
   */
  #heldUntil(pair: TokenPair, since: Generation, others: number, fromMs: number): RefreshHoldTimes {
    const { refreshesMax = REFRESHES_MAX, server } = this.#options
    const most = refreshesMax * Math.min(1 + others, TOKENS_COUNTED)
    const { forLifeMs, onDemandMs } = earliestRefreshTimes(pair, this.#state, most)
    return {
      forLifeMs: server.uptimeAt(Math.max(since > 1 ? forLifeMs : 0, fromMs)),
      onDemandMs: server.uptimeAt(Math.max(onDemandMs, fromMs)),
    }
  }

  /**
   * Returns everything that is encrypted with a pair's access token. Null if this member may not
   * open it.
   */
  accessBox(pair: TokenPair): AccessBox | null {
    if (this.#openedBox?.of === pair) return this.#openedBox.box
    const context = encryptionContext(this.#state.clusterId, pair, "access")
    const box = tryOrNull(() =>
      readAccessBox(Buffer.from(this.#keyring.open(pair.accessBox, context)).toString("utf8")),
    )
    this.#openedBox = box && { of: pair, box }
    return box
  }

  #idToken(text: string): CurrentIdToken {
    return { text, ...this.#endAt(jwtExpiryMs(text) ?? 0) }
  }

  /** Converts a time of the server to this machine's clocks. */
  #endAt(serverMs: number): Pick<CurrentToken, "expiresAtMs" | "endsAtUptimeMs"> {
    const { server } = this.#options
    const endsAtUptimeMs = server.uptimeAt(serverMs)
    const { wallMs, uptimeMs } = server.read()
    return { expiresAtMs: Math.round(wallMs + endsAtUptimeMs - uptimeMs), endsAtUptimeMs }
  }

  #unwrapAll(): void {
    const opened = this.#state.keys.map((keys) => this.#unwrapKeys(keys))
    if (this.#hasHybridKey || !opened.includes(false)) return
    this.#hasHybridKey = true
    const unwrapAgain = (): void => {
      this.#unwrapAll()
      this.#token = this.open(this.#state.pair)
      this.keysOpened()
    }
    this.#options.identity.hybridKey().then(unwrapAgain, () => (this.#hasHybridKey = false))
  }

  /** @returns false if a hybrid wrap doesn't open, or doesn't open yet. */
  #unwrapKeys({ number, wraps }: KeySet): boolean {
    const { identity, self } = this.#options
    const own = wraps.find(({ member }) => member === self)
    let isOpen = true
    for (const { purpose, sealed } of own ? listWrapsByPurpose(own, this.#state) : []) {
      if (sealed === null || KEYS_IN_WRAP[purpose].every((kind) => this.#keyring.has(number, kind)))
        continue
      const context = wrapContext(this.#state.clusterId, number, purpose, self)
      // Ignore a key that is broken or wasn't wrapped for this member. The member then does without
      // it.
      const added = tryOrNull(() => {
        this.#keyring.add(number, purpose, identity.open(sealed, context))
        return true
      })
      if (added === null && sealed[0] === HYBRID_WRAP_TAG) isOpen = false
    }
    return isOpen
  }
}

function isWitness({ members }: ClusterState, self: MemberId): boolean {
  return members.some(({ capability, id }) => id === self && capability === "witness")
}

/** What the encrypted client secret is bound to. */
export function clientSecretEncryptionContext(clusterId: string): EncryptionContext {
  return { clusterId, epoch: 0, generation: 0, parent: null, purpose: "client-secret" }
}
