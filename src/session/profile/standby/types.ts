/**
 * A standby login is a second grant for the account of the shared login. Only this device holds it,
 * so it can be refreshed without a quorum and never replays the shared refresh token. It runs as a
 * cluster of one member. These types describe what is stored about it, and how it is reached.
 */

import type { RefreshParameters, TokenResponse } from "../../../core/oauth/types.ts"
import type { LoginTokens } from "../../../core/ports/commands.ts"
import type { Coordinator } from "../../../core/ports/coordinator.ts"
import type { Epoch, Generation, MemberId } from "../../../core/refresh/types.ts"
import type { LoginSpan } from "../../../core/standby/login-history.ts"
import type { GrantFinding } from "../../../core/oauth/grant-finding.ts"
import type { KnownProvider } from "../../../core/oauth/provider.ts"

/** Ties the standby login to the shared login. Stored, so the field names must not change. */
export interface Binding {
  /** Names the standby login's own profile. Null after it has ended. */
  readonly id: string | null
  readonly member: MemberId
  /** The epoch of the shared login. */
  readonly epoch: Epoch
  /** The account and the access of the shared login. Null if its subject is unknown. */
  readonly access: string | null
  /** When the standby login was created, in ms since 1970. */
  readonly createdAtMs: number
  /**
   * True while this is the only login, because the device created it when it was logged out.
   * `epoch` is then the one that follows that logout, and `access` is the standby login's own.
   */
  readonly isAfterLogout?: boolean | undefined
  /** When such a login was created, by the server's time. It stays after a new shared login. */
  readonly ownSinceMs?: number | undefined
  /** True if another device has logged out after `ownSinceMs`. The next check deletes the login. */
  readonly isLoggedOut?: boolean | undefined
  /** True if this device has left its cluster. The next check deletes the login, unrevoked. */
  readonly hasLeft?: boolean | undefined
  /** Set once a shared login has ended. The standby login may have been revoked with it. */
  readonly suspicion?: StandbyValidityDoubt | undefined
  /** No longer written. It was a guess that this standby login had revoked the shared one. */
  readonly isSingleGrant?: boolean | undefined
}

export interface StandbyValidityDoubt {
  /** The epoch of the shared login that was rejected, or that replaced the earlier one. */
  readonly epoch: Epoch
  readonly isRejected: boolean
  /** The standby login's own generation at that time. A newer one proves that it still works. */
  readonly generation: Generation
}

/**
 * The last switch between the two logins. All processes of a profile follow it, so they serve the
 * same token under the same version. Stored, so the field names must not change.
 */
export interface Selection {
  /** The shared epoch in which the switch happened. It means nothing in another epoch. */
  readonly epoch: Epoch
  /** The standby login that is in use, or null for the shared login. */
  readonly standby: string | null
  /** The first generation that callers got after the switch. */
  readonly first: Generation
  /** Added to the generations of the login in use. */
  readonly offset: number
  /** The shared login takes over again with a generation above this one. */
  readonly sharedGeneration: Generation
}

/** A login as a member's disk has it, including log entries that may not be committed. */
export interface SavedLogin extends Pick<LoginTokens, "request" | "target" | "targets"> {
  readonly member: MemberId
  readonly epoch: Epoch
  readonly subject: string | null
  readonly scope: string | null
  /** The audiences of the access token. Empty if it isn't a JWT. */
  readonly audiences: readonly string[]
  readonly refreshToken: string
  /** True if one of these tokens is known to have belonged to this login, or to an earlier one. */
  readonly hasHeld: (tokens: Pick<TokenResponse, "accessToken" | "refreshToken">) => boolean
  readonly terms: RefreshParameters | null
  readonly provider: KnownProvider
  /** True if the server has rejected the refresh token permanently. */
  readonly isRejected: boolean
  /** True if it has rejected it, but another member may have a newer one. */
  readonly mayBeRevoked?: boolean | undefined
  /**
   * True if the device is logged out. This is then only the model for a login of its own: it has no
   * account, the epoch that follows the logout, and the last login's access if the log still has
   * it.
   */
  readonly isLoggedOut?: boolean | undefined
  /** This login and its predecessors, as far as the audit log shows them. */
  readonly history: readonly LoginSpan[]
}

/** This device's copy of what the members have observed about the server. */
export interface FindingStore {
  readFinding(): GrantFinding | null
  writeFinding(finding: GrantFinding): void
}

/** What the switching logic needs from the machine. The simulator has its own implementation. */
export interface StandbyStore extends FindingStore {
  readBinding(): Binding | null
  writeBinding(binding: Binding): void
  readSelection(): Selection | null
  writeSelection(selection: Selection): void
  /** Reports that another process may have written the binding. @returns a function that stops. */
  watch(changed: () => void): () => void
  /**
   * Returns null if this device can't hold the shared login, because there never was one, or
   * because the device is not a full member, was removed, was restored from a backup, or wasn't
   * given the login's provider.
   */
  readSharedLogin(): Promise<SavedLogin | null>
  /** Returns null if that standby login no longer exists. */
  readStandbyLogin(id: string): Promise<SavedLogin | null>
  /** Creates an empty profile for a standby login. @returns its ID. */
  create(provider: KnownProvider): Promise<string>
  /** Returns the running member of that profile, or null if the profile no longer exists. */
  open(id: string): Promise<Coordinator | null>
  /**
   * Deletes a standby login. With `revoke` it is also revoked at the server (RFC 7009).
   *
   * @returns false if the revocation was wanted and the server didn't confirm it.
   */
  delete(id: string, options: { readonly revoke: boolean }): Promise<boolean>
  /** Deletes each profile that the binding doesn't name, even one that is being created. */
  deleteUnbound(): Promise<void>
}
