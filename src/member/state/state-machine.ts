/**
 * Applies committed entries to the cluster's state. What an entry does is decided by
 * core/refresh/state/apply.ts. An entry that cannot be read has no effect on any member.
 */

import { tryOrNull, type QuorateError } from "../../core/base/errors.ts"
import { invariant } from "../../core/base/assert.ts"
import type { AppEntry, Entry, Snapshot } from "../../core/raft/types.ts"
import { applySigned, type SignedEntry } from "../../core/refresh/state/apply-signed.ts"
import { type AppliedStateAndVerdict, initialClusterState } from "../../core/refresh/state/apply.ts"
import { newestPosition } from "../../core/refresh/state/audit-log.ts"
import { decodeProposal, levelOfProposal, meaningOf } from "../../io/wire/proposal-name.ts"
import { LEVEL_MAX, levelOf, outdatedError } from "../../core/refresh/state/levels.ts"
import type {
  ApplyResult,
  ClusterState,
  LogEntry,
  MemberId,
  MemberInfo,
  ResultEntry,
  TokenPair,
} from "../../core/refresh/types.ts"
import type { Crypto, Identity } from "../../core/ports/crypto.ts"
import type { RefreshParameters } from "../../core/oauth/types.ts"
import { allowsTakeover } from "../../core/oauth/policy.ts"
import { decodeSnapshotData, encodeState, snapshotLogLevel } from "../../io/wire/entries.ts"
import type { ServerClock } from "../time/server-clock.ts"
import { hasValidResultSignature, readEntry, signEntry } from "./signed-entries.ts"
import { AccessTokens } from "./access-tokens.ts"
import { Secrets } from "./secrets.ts"
import type { DeviceProviders } from "./device-providers.ts"
import { LoginProvider } from "./login-provider.ts"

export interface StateMachineOptions {
  readonly crypto: Crypto
  readonly identity: Identity
  readonly providers?: DeviceProviders | undefined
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

/** Where the tokens of a late response are revoked, and how. */
interface EndedLogin extends Pick<RefreshParameters, "client" | "format"> {
  readonly epoch: number
}

export class StateMachine {
  /** The encrypted parts of the state, as far as this member may read them. */
  readonly secrets: Secrets
  /** The access tokens of the state, as callers get them. */
  readonly tokens: AccessTokens
  /** The server and the client of the login. */
  readonly loginProvider: LoginProvider
  /**
   * The pair before the current one, while this member keeps it. `previous-tokens.ts` decides for
   * how long.
   */
  previousPair: TokenPair | null = null
  readonly #options: StateMachineOptions
  #state: ClusterState
  #hasRevokedLogin = false
  #endedLogin: EndedLogin | null = null
  readonly #decoded = new WeakMap<Uint8Array, SignedEntry | null>()
  /** The bytes of the entry that this member signed last. */
  #lastSigned: Uint8Array = new Uint8Array()
  #lastSnapshot: Uint8Array | null = null

  constructor(options: StateMachineOptions, clusterId: string, members: readonly MemberInfo[]) {
    this.#options = options
    this.#state = initialClusterState(clusterId, members)
    this.secrets = new Secrets(options, this.#state)
    this.loginProvider = new LoginProvider(this.secrets, options.providers)
    this.tokens = new AccessTokens(options, this.secrets, this.loginProvider, this.#state)
  }

  /**
   * True if the newest logout also revoked the login at the server. It stays false after a restart
   * that found the logout only in a snapshot, because a login that should stay must never be
   * revoked.
   */
  get hasRevokedLogin(): boolean {
    return this.#hasRevokedLogin
  }

  /** The last login whose end this run has seen. */
  get endedLogin(): EndedLogin | null {
    return this.#endedLogin
  }

  get state(): ClusterState {
    return this.#state
  }

  /**
   * True if the server tolerates only a repetition of the same request, and the login's requests
   * can differ: each API has its own idempotency key, and the server takes another key for reuse.
   * Also true while this member can't open the pair, and so can't tell.
   */
  #dependsOnApi({ pair, provider }: ClusterState): boolean {
    if (pair === null || provider?.settings.replayPolicy.type !== "idempotent") return false
    const box = this.secrets.accessBox(pair)
    return box === null || (box.targets ?? []).length > 0
  }

  /**
   * True if the log lets members take a lock over, but the policy that this one plans by doesn't.
   */
  get isStricterThanLog(): boolean {
    return allowsTakeover(this.#state.provider) && !allowsTakeover(this.planned().provider)
  }

  /**
   * Returns the state with the login's client, and the replay policy that this member plans by: its
   * own if that is stricter, and `strict` for a login whose requests depend on the API. Only the
   * holder then resends, under a lock that names the API. Requests and the log's rules keep the
   * agreed policy, because other devices and older releases apply the same log.
   */
  planned(state: ClusterState = this.#state): ClusterState {
    const [{ provider }, own] = [state, this.loginProvider.settings(state)]
    if (provider === null || own === null) return state
    const settings = this.#dependsOnApi(state)
      ? ({ ...own, replayPolicy: { type: "strict" } } as const)
      : own
    if (settings === provider.settings) return state
    return { ...state, provider: { ...provider, settings } }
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
    if (type === "logout") this.#hasRevokedLogin = meaningOf(id).type === "revoking-logout"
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
    const context = { index, proposal: decodeProposal(id) }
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

  /** All members, with a mark on this one. */
  devices(): readonly (MemberInfo & { readonly self: boolean })[] {
    return this.#state.members.map((info) => ({ ...info, self: info.id === this.#options.self }))
  }

  #setState(state: ClusterState): void {
    const { pair } = this.#state
    if (pair !== null && state.pair === null)
      this.#endedLogin = tryOrNull(() => {
        const { client, format } = this.secrets.refreshSecret(pair).refreshParameters ?? {}
        return { epoch: pair.epoch, client, format }
      })
    this.#state = state
    this.secrets.stateChanged(state)
    this.tokens.stateChanged(state)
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
}
