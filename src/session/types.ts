/**
 * The public interface of a session: what `session.ts` implements. The types of tokens, logins and
 * devices have files of their own.
 */

import type { TokenTarget } from "../core/oauth/targets.ts"
import type { TokenResponse } from "../core/oauth/types.ts"
import type { TakeOverPreview } from "../core/refresh/status/takeover-risk.ts"
import type { Newcomer, RecoverPreview } from "../core/ports/commands.ts"
import type { AttemptEvent, ClusterStatus } from "../core/ports/coordinator.ts"
import type { WriteLog } from "../core/ports/log.ts"
import type { ProviderChange } from "../io/wire/options/session.ts"
import type { Token, GetTokenOptions, IdToken, IdTokenOptions } from "./token-types.ts"
import type { LoginOptions, LogoutOptions, ServerTokens } from "./login-types.ts"
import type {
  InviteOptions,
  OpenInvitation,
  RemovalOptions,
  Removal,
  RecoverOptions,
} from "./device-types.ts"

export type { Newcomer, RecoverPreview, Survivor } from "../core/ports/commands.ts"
export type {
  AttemptEvent,
  ClusterStatus,
  IfClosed,
  MemberStatus,
} from "../core/ports/coordinator.ts"
export type { Stage } from "../core/refresh/status/status.ts"
export type { LoginEnd } from "../core/ports/redirect.ts"
export type { TakeOverPreview } from "../core/refresh/status/takeover-risk.ts"
export type { TokenTarget } from "../core/oauth/targets.ts"
export type {
  ClusterOptions,
  ProviderChange,
  ProviderOptions,
  SessionOptions,
} from "../io/wire/options/session.ts"
export type { Token, Unmet, GetTokenOptions, IdToken, IdTokenOptions } from "./token-types.ts"
export type { LoginStep, LoginOptions, LogoutOptions, ServerTokens } from "./login-types.ts"
export type {
  Joiner,
  PairingAttempt,
  InvitationEnd,
  Inviter,
  InviteOptions,
  JoinClusterOptions,
  Joined,
  OpenInvitation,
  RemovalOptions,
  InvitedMember,
  Removal,
  RecoverOptions,
} from "./device-types.ts"

/**
 * Options for a program that isn't a member of the cluster. A gateway (`quorate gateway`) gives it
 * access tokens and nothing else.
 */
export interface GatewaySessionOptions {
  readonly cluster: {
    /**
     * The gateway's address: `http://127.0.0.1:7867`, the `https:` URL of another machine, or
     * `unix:PATH`.
     */
    readonly gateway: string
    /** The secret that `quorate gateway secret` prints on the gateway's machine. */
    readonly secret: string
  }
  /** See {@link SessionOptions.log}. */
  readonly log?: WriteLog | undefined
}

/** Another tool that keeps a login on this machine and refreshes it. */
export interface FollowedTool {
  /** The file in which the tool saves its tokens. quorate reads it and never writes it. */
  readonly path: string
  /**
   * Where the token is in the file: a JSON Pointer (RFC 6901), or a function that takes the file's
   * text and returns the object that contains the token. The object may call its fields
   * `access_token`, `expires_at` or other common names.
   *
   * @defaultValue the whole document
   */
  readonly read?: string | ((text: string) => unknown) | undefined
}

/**
 * Options for a program that uses another tool's login. It gets the access tokens that the tool
 * saves.
 */
export interface FollowerSessionOptions {
  readonly follow: FollowedTool
  /** See {@link SessionOptions.log}. */
  readonly log?: WriteLog | undefined
}

export type SessionEvent =
  | { readonly type: "token"; readonly token: Token | null }
  | { readonly type: "status"; readonly status: ClusterStatus }
  | { readonly type: "member"; readonly id: string; readonly connected: boolean }
  | AttemptEvent

/** The session for one target of the login. `subscribe` reports the tokens of this target. */
export type TargetSession = Pick<Session, "getToken" | "peekToken" | "fetch" | "subscribe">

export interface Session {
  /**
   * Returns a valid token, and refreshes it if necessary. Any number of callers share one refresh.
   *
   * @throws QuorateError `LOGIN_REQUIRED`, `NO_VALID_TOKEN` (cached-only), `TIMEOUT`, `CLOSED`; the
   *   signal's reason.
   */
  getToken(options?: GetTokenOptions): Promise<Token>
  /**
   * Returns the login's ID token, and refreshes it if it has expired. Not available through a
   * gateway.
   *
   * @throws QuorateError `NO_ID_TOKEN` (login) if only a new login brings one; as {@link getToken}.
   */
  idToken(options?: IdTokenOptions): Promise<IdToken>
  /**
   * Returns a valid token at once, without waiting.
   *
   * @throws PendingRefreshError if there is none yet, after starting a refresh; QuorateError
   *   `LOGIN_REQUIRED`.
   */
  peekToken(): Token
  /**
   * Returns the same login for one of its targets. The adapters of this package accept this object
   * in place of a session.
   *
   * @throws QuorateError `INVALID_OPTIONS`.
   */
  for(target: TokenTarget): TargetSession
  /** Returns the current state of the login and its devices. */
  status(): ClusterStatus
  /** Calls the listener with each {@link SessionEvent}. @returns a function that unsubscribes. */
  subscribe(listener: (event: SessionEvent) => void): () => void
  /**
   * Like `fetch`, with the token added. After a 401 it refreshes once and sends the request again,
   * if the body can be read twice.
   */
  fetch(input: string | URL | Request, init?: RequestInit): Promise<Response>
  /**
   * Asks the user to log in, with this machine's browser or with a code for another device.
   * Resolves when the cluster has the login. If another device logs in meanwhile, resolves with the
   * token of that login.
   *
   * @throws QuorateError `DECLINED`, `TIMEOUT`, `LOGIN_FAILED`, `DISCOVERY_FAILED`, `NO_QUORUM`,
   *   `CANNOT_LISTEN` if another program uses the port of `redirectUri`, `NO_BROWSER`,
   *   `INVALID_OPTIONS`; the signal's reason. A failed login leaves no unused login at the server.
   */
  login(options?: LoginOptions): Promise<Token>
  /**
   * Gives the cluster a login that was made elsewhere.
   *
   * @param tokens the server's response as it is, or with this library's field names.
   * @param issuedAtMs when the response was received, in ms since 1970. Lifetimes count from this
   *   time. @defaultValue now
   * @throws QuorateError `NO_QUORUM`, `PROVIDER_MISMATCH`, `NOT_A_MEMBER` if this device was
   *   removed, `USAGE` without a refresh token.
   */
  login(tokens: TokenResponse | ServerTokens, issuedAtMs?: number): Promise<Token>
  /**
   * Takes the URL with which the system opened the application, if a login uses a `redirectUri` of
   * the application's own scheme. Pass every URL: other links are ignored.
   *
   * @returns true if the URL was the answer to a login of this session.
   */
  takeRedirect(url: string): boolean
  /**
   * Changes the client's settings for the whole cluster, without a new login: its secret (for
   * example because a stolen device knows the old one), the replay policy, or the scope of the next
   * login. Settings that are left out stay as they are. The server and the client ID can't change.
   *
   * @throws QuorateError `INVALID_OPTIONS`, `PROVIDER_MISMATCH` (usage); `DECLINED` (refused) as
   *   with `invite`; `NO_QUORUM`.
   */
  setProvider(change: ProviderChange): Promise<void>
  /**
   * Ends the login on every member. Without a quorum it ends here at once, and on the other members
   * as soon as there is a quorum.
   *
   * @throws QuorateError `DECLINED` (refused) as with `invite`; `NO_QUORUM`.
   */
  logout(): Promise<void>
  /**
   * Ends the login on every member and, with `revoke`, at the server too, for every copy of the
   * login. `revoked` is false if the server didn't confirm it, and null if the server wasn't asked.
   */
  logout(options: LogoutOptions): Promise<Pick<Removal, "revoked">>
  /**
   * Refreshes now, although another member may have used the refresh token already. Call it only
   * after the user has accepted that risk. Without a quorum the risk continues afterwards: another
   * device that is used before it has connected to this one sends the old token again.
   *
   * Doesn't wait for the new token. If the server is busy or unreachable, the request is retried
   * with backoff.
   *
   * @param options.preview only reports the risk.
   * @returns the risk. `safe`: none. `risky`: the login may be lost, with the reason and the member
   *   that may have used the token. `hopeless`: there is no login left to refresh.
   */
  takeOver(options?: { readonly preview?: boolean | undefined }): Promise<TakeOverPreview>
  /**
   * Continues from this device after too many others were lost for good. The member restarts at
   * once and keeps the login. But if a lost device starts again while this one is closed, it can
   * end the login everywhere. To prevent that, keep this device open, or have the user log in again
   * (`newLogin`).
   *
   * @returns what a recovery means. Nothing is done unless its type is `possible`.
   * @throws QuorateError `NOT_A_MEMBER` (refused).
   */
  recover(options?: RecoverOptions): Promise<RecoverPreview>
  /**
   * Makes this device a witness: it votes and passes on encrypted tokens, but can no longer open
   * them. This suits an always-on machine beside two other devices, because then only one of the
   * two has to be on. It can't be undone. Does nothing if this device is a witness already.
   *
   * @throws QuorateError `HOLDS_TURN`, `DECLINED` (refused) if no other device could refresh;
   *   `NO_QUORUM`.
   */
  becomeWitness(): Promise<void>
  /**
   * From now on the devices that refresh vouch for all devices and their keys, so that a dishonest
   * witness can't add a key of its own. This can't be undone, and quorate 0.1.0 can no longer use
   * this login on any device. Does nothing if it was done before.
   *
   * @param options.preview only finds out whether it is possible.
   * @throws QuorateError `UPDATE_NEEDED` (retryable), naming the devices that are too old;
   *   `DECLINED` (refused) on a device that may not hold the login; `NO_QUORUM`.
   */
  harden(options?: { readonly preview?: boolean | undefined }): Promise<void>
  /**
   * Makes a ticket for one device, and admits the device that brings it to `joinCluster`.
   *
   * @throws QuorateError `INVALID_OPTIONS`; `PAIRING_LOCKED` (refused) for a code, after three
   *   wrong ones; `DECLINED` (refused) on a device that may not hold the login.
   */
  invite(options?: InviteOptions): Promise<OpenInvitation>
  /**
   * Makes a ticket that another process serves: the one that hosts this profile and keeps running.
   * This session can then close before the device joins.
   *
   * @returns the ticket, or null if there is no such process.
   */
  leaveTicket(expiresInMs: number): Promise<string | null>
  /**
   * Admits another profile. It first learns from the cluster and may vote later. On that device,
   * `describe()` of `prepareJoin` returns the `newcomer`.
   *
   * @returns what {@link Joining.complete} needs on the new device. Give it to no other device.
   * @throws QuorateError `NO_QUORUM`; `DECLINED` (refused) if there is no room, or as with
   *   `invite`.
   */
  admitMember(newcomer: Newcomer): Promise<Uint8Array>
  /**
   * Takes this profile out of its cluster for good. The other devices continue without it, and it
   * has no token any more.
   *
   * @throws QuorateError `HOLDS_TURN` (refused) while it may be refreshing; `LAST_VOTER` (refused)
   *   if no other device can take its place; `NO_QUORUM`.
   */
  leave(): Promise<void>
  /**
   * Removes a member from the cluster. The remaining members change their keys and refresh, so that
   * the removed one has no copy of the new tokens.
   *
   * @throws QuorateError `NOT_A_MEMBER` (usage), `HOLDS_TURN` (refused), `DECLINED` (refused) as
   *   with `invite`; `NO_QUORUM`.
   */
  removeMember(id: string, options?: RemovalOptions): Promise<Removal>
  /**
   * Prepares for the machine's sleep. Waits for the answer to a refresh in progress, which would
   * otherwise be lost, starts no new one, and leaves decisions to a member that stays awake.
   * Resolves within 5 s and never rejects. On Linux systems with logind quorate notices the sleep
   * by itself. On other systems call it from the application's power events:
   *
   * @example Electron's main process
   * ```ts
   * powerMonitor.on("suspend", () => void session.suspend())
   * powerMonitor.on("resume", () => session.resume())
   * ```
   */
  suspend(): Promise<void>
  /**
   * The machine woke up, or didn't fall asleep after all. Without this call the member notices by
   * its clocks, a few seconds later.
   */
  resume(): void
  /**
   * Closes the session and releases the profile. The answer to a refresh in progress isn't lost: a
   * separate process, the courier, waits for it and saves it. If this process is the main process
   * of a container, the courier would end with it, so `close` waits for the answer itself, for 120
   * s at most.
   */
  close(): Promise<void>
}
