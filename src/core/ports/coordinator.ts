/**
 * The coordinator gets tokens for a session, reports what happens, and runs the cluster's commands
 * ({@link Commands}). It is either the member itself, a guest of the process that hosts the member,
 * or a client of a gateway.
 */

import { defined } from "../base/defined.ts"
import type { CauseCode, Outcome, ProviderSettings, SigningKey } from "../oauth/types.ts"
import type { ServerFields } from "../oauth/answers/server-fields.ts"
import { isSameTarget, keyOfTarget, type TokenTarget } from "../oauth/targets.ts"
import type { Outlook } from "../refresh/status/if-closed.ts"
import type { Stage, StageCause } from "../refresh/status/status.ts"
import type { Capability, Epoch, Generation, MemberId, Demand } from "../refresh/types.ts"
import type { Answer, Argument, CommandName } from "./commands.ts"

/** The newest committed access token, decrypted. */
export interface CurrentToken {
  readonly accessToken: string
  readonly tokenType: string
  /**
   * When the token expires, in ms since 1970, by this machine's clock as it was when the token
   * arrived. Only to be shown.
   */
  readonly expiresAtMs: number
  /**
   * When the token ends, on the machine's uptime clock, which all its processes share. Only this
   * value decides whether the token is still valid.
   */
  readonly endsAtUptimeMs: number
  readonly generation: Generation
  readonly epoch: Epoch
  readonly scope: string | null
  /** True if this member received the token from the server itself. */
  readonly refreshedHere: boolean
  /** See {@link LoginTokens.isOwn}. */
  readonly isOwn?: boolean | undefined
  /**
   * The generation that brought this token. A refresh for another target keeps the token. If
   * absent, it is `generation`.
   */
  readonly since?: Generation | undefined
  /** The target of this token, if the login names targets. */
  readonly target?: TokenTarget | undefined
  /**
   * The other targets that callers can get tokens for. Absent if there are none. {@link tokenFor}
   * returns the token for each.
   */
  readonly targets?: readonly TokenTarget[] | undefined
  readonly others?: readonly OtherToken[] | undefined
  readonly refused?: readonly RefusedTarget[] | undefined
  /**
   * Null if the login has no ID token. Absent if that isn't known here, because an older program
   * hosts the member or fetched the tokens.
   */
  readonly idToken?: IdTokenAtHand | null | undefined
  /**
   * The key that this token is bound to (RFC 9449). Without a proof by this key the token is
   * useless. Absent if it isn't bound.
   */
  readonly dpopKey?: SigningKey | undefined
  /**
   * The name of the account, such as an email address. Absent if it is unknown or this process is a
   * guest.
   */
  readonly account?: string | undefined
  /**
   * Permissions that the login had at first and that the server has left out since. Absent if there
   * are none or this process is a guest.
   */
  readonly lostScope?: string | undefined
  /** Further fields of the server's answer that programs need. Absent if there were none. */
  readonly serverFields?: ServerFields | undefined
  /**
   * Half of the token's life, in ms. Programs that ask only once for a long piece of work get a
   * token that is valid for at least this long. Absent if a refresh ends the previous token,
   * because another program may still be working with it.
   */
  readonly halfLifeMs?: number | undefined
  /** Until when this token won't be replaced. Absent if it may be replaced at any time. */
  readonly held?: HeldToken | undefined
}

/** The newest token for another target of the same login. */
export interface OtherToken extends Pick<
  CurrentToken,
  "accessToken" | "tokenType" | "expiresAtMs" | "endsAtUptimeMs" | "scope" | "held"
> {
  readonly target: TokenTarget
  readonly since: Generation
  /** From the request to the end of the token. */
  readonly lifetimeMs: number
}

/** A target for which the server refuses a token. */
export interface RefusedTarget {
  readonly target: TokenTarget
  readonly cause: CauseCode
}

/**
 * The ID token of a login (OIDC Core section 2). It holds personal data, so it never appears in a
 * log, an event or the status.
 */
export interface IdTokenAtHand {
  readonly text: string
  /** As {@link CurrentToken.expiresAtMs}. */
  readonly expiresAtMs: number
  /** As {@link CurrentToken.endsAtUptimeMs}. */
  readonly endsAtUptimeMs: number
}

/**
 * Until when a valid token isn't replaced, on the machine's uptime clock. See
 * `core/refresh/state/refresh-limit.ts`.
 */
export interface HeldToken {
  readonly forLifeMs: number
  readonly onDemandMs: number
}

/**
 * True if the refresh brought no access token that can be used, because the server sent none or one
 * that is too long to share. Generation 1 doesn't count, because an imported login may start
 * without one.
 */
export function lacksAccessToken(token: CurrentToken | null): boolean {
  return token !== null && token.accessToken === "" && token.generation > 1
}

/** What the status says about the login, apart from its stage. */
export function loginFactsForStatus(
  token: CurrentToken | null,
): Pick<ClusterStatus, "account" | "lostScope"> {
  const { account, lostScope } = token ?? {}
  return defined({ account, lostScope })
}

export interface MemberStatus {
  readonly id: MemberId
  readonly name: string
  readonly role: "voter" | "learner"
  readonly capability: Capability
  readonly connected: boolean
  /** The newest generation that this device has reported. Null if it hasn't reported any. */
  readonly generation: Generation | null
  /**
   * When this device was last heard from, in ms since 1970. Exact to the hour if that was before
   * this run. Null if unknown.
   */
  readonly lastSeen: number | null
  readonly self: boolean
  /**
   * The member that admitted it. Absent if it founded the cluster, or if that was too long ago for
   * the log to say.
   */
  readonly invitedBy?: MemberId | undefined
  /**
   * The version of quorate that it runs, such as `0.2.0`. Absent if it hasn't connected in this
   * run.
   */
  readonly release?: string | undefined
  /**
   * True if an older quorate used the profile on that device within 30 days, for example a command
   * beside a newer application. `harden` locks it out. Absent if none is known.
   */
  readonly olderProgram?: boolean | undefined
  /**
   * The only other member that this member knows, because it was away when the rest joined. If that
   * other member goes away first, this member may not find the rest again. Absent if this member
   * knows more than one.
   */
  readonly knowsOnly?: MemberId | undefined
  /**
   * Why the device that shows this status refused the last connection of this member, for example
   * `wrong_version` or `wrong_genesis`. Absent if it didn't, or if the member has connected since.
   */
  readonly turnedAway?: string | undefined
  /**
   * True if the last attempt to connect to this member failed with `EHOSTUNREACH`. On macOS that is
   * also the only sign of a missing Local Network permission. Absent otherwise.
   */
  readonly noRoute?: boolean | undefined
  /**
   * True if the device's profile was restored from a backup. The device must be admitted again.
   * Absent if it wasn't.
   */
  readonly isRestored?: boolean | undefined
}

/** What happens if this device closes now. */
export interface IfClosed extends Omit<Outlook, "cause"> {
  /** Why no device would carry on, as an `OutlookCause`. Null if some would. */
  readonly cause: string | null
  /**
   * If no device can carry on yet, from when one can, in ms since 1970. Null if unknown, or if some
   * device can.
   */
  readonly from: number | null
}

/**
 * `stage` is what the user should know, and `cause` is the reason. `epoch` counts the logins, and
 * `generation` the refreshes of one login. Devices are named by their id.
 */
export interface ClusterStatus {
  /** The name of the account, such as an email address. Absent if the server didn't say. */
  readonly account?: string | undefined
  /**
   * The issuer, or the token endpoint if no issuer is set. Absent if neither is set or this isn't a
   * member.
   */
  readonly server?: string | undefined
  readonly stage: Stage
  readonly cause: StageCause
  /** Since when the login has been in this stage, in ms since 1970. */
  readonly since: number
  /**
   * When the next attempt to get a token starts, in ms since 1970. Null if none is needed or one is
   * in progress.
   */
  readonly nextAttemptAt: number | null
  readonly generation: Generation
  readonly epoch: Epoch
  readonly expiresAt: number | null
  /**
   * Until when the login works, in ms since 1970, if this device can get no new token at present.
   * Absent if the token will be renewed, or has ended.
   */
  readonly stopsAt?: number | undefined
  /**
   * Set if this device's files were moved or restored from a backup, and no other device has said
   * whether they are up to date: when their newest token was issued, in ms since 1970. Ask the user
   * whether the login was used after that. If not, call `takeOver()`. Otherwise open another
   * device, or log in.
   */
  readonly restoredFrom?: number | undefined
  /**
   * True if another machine uses a copy of this device's disk. Only one of the two stays a member.
   * The notice ends after a day, or when the next device joins.
   */
  readonly copied?: boolean | undefined
  /**
   * When the login ends according to the server, in ms since 1970. A refresh may extend it. During
   * the last week each new token also causes a `status` event. Absent if the server didn't say.
   */
  readonly loginEndsAt?: number | undefined
  /**
   * Set if the user has ended a login and the server hasn't confirmed that, in ms since 1970: since
   * when. quorate tries again for a week while there is no newer login. After that, only the user
   * can end the old one, on the provider's page.
   */
  readonly unendedSince?: number | undefined
  /**
   * Permissions that the login once had and that the server has removed at a refresh, separated by
   * spaces. Absent if none are known.
   */
  readonly lostScope?: string | undefined
  /**
   * True if a majority of the voters can be reached. Without one, a device refreshes only where
   * that is safe.
   */
  readonly quorum: boolean
  /**
   * Since when this session has seen no quorum, in ms since 1970. Absent if there is one, or if this
   * is the only device.
   */
  readonly noQuorumSince?: number | undefined
  /**
   * The standby login, which this device uses without a quorum. `active`: callers get its tokens.
   * `ready`: it exists, and callers get the shared login's tokens. `possible`: there is no quorum
   * and no working standby login, and `login({ standby: true })` would create one. `needed`: the
   * same, and callers have waited for two minutes, so ask the user. Absent otherwise.
   */
  readonly standby?: "active" | "ready" | "possible" | "needed" | undefined
  /**
   * True if the server revoked the shared login when it issued a standby login, so it seems to allow
   * one grant for each user and client. quorate then stops offering a standby login.
   */
  readonly singleGrant?: boolean | undefined
  /**
   * How many refreshes this session has seen this device make for its callers without the cluster:
   * of the standby login, or of the shared login without a quorum. Absent if none.
   */
  readonly fallbackRefreshes?: number | undefined
  readonly leader: MemberId | null
  readonly leaderSeenAt: number | null
  /** The member whose turn it is to refresh. */
  readonly holder: MemberId | null
  /**
   * Since when the holder may have used the refresh token without getting an answer, in ms since
   * 1970. Null if there is no such doubt.
   */
  readonly inDoubtSince: number | null
  /** Members that may hold a newer token than this cluster, while that isn't settled. */
  readonly suspects: readonly MemberId[]
  /**
   * Devices that this one doesn't know and that claim to belong to the cluster. They may have the
   * login. Absent if there are none.
   */
  readonly callers?: readonly MemberId[] | undefined
  /**
   * Members that described the cluster in an impossible way. This device no longer follows them.
   * Absent if there are none.
   */
  readonly distrusted?: readonly MemberId[] | undefined
  /** Members whose quorate is too old and should be updated. Absent if none are known. */
  readonly outdated?: readonly MemberId[] | undefined
  /** True if members vouch for all devices and keys (`quorate harden`). Absent if they don't. */
  readonly hardened?: boolean | undefined
  /**
   * Members that haven't sent a key that resists quantum computers yet. While there are any, such a
   * computer could one day read tokens that are recorded today. If the list is empty, all have sent
   * one, and the next refresh ends the risk. Absent if there is no such risk, or if `hardened` is
   * absent.
   */
  readonly withoutHybridKey?: readonly MemberId[] | undefined
  /** Absent if there is no login, or if this device isn't a member of its cluster. */
  readonly ifClosed?: IfClosed | undefined
  /**
   * If one of these devices disappears without warning (in a power failure, say), nothing can be
   * refreshed until it is back. Absent if unknown.
   */
  readonly irreplaceable?: readonly MemberId[] | undefined
  readonly role: "leader" | "follower" | "candidate" | "learner"
  /**
   * What sends this member's refresh requests: a separate process that survives its host, or the
   * host itself. If the host itself dies during a request, it is unclear whether the token was
   * used.
   */
  readonly courier: "process" | "inline"
  /**
   * Add this to the machine's clock to get the authorization server's time. Null if it isn't known
   * yet.
   */
  readonly clockOffsetMs: number | null
  readonly members: readonly MemberStatus[]
}

/** An attempt of this member to refresh has ended. */
export interface AttemptEvent {
  readonly type: "attempt"
  /**
   * `granted` means that the attempt brought a token. After `unspent` and `retry-later` nothing is
   * lost. For the other outcomes, see the stage.
   */
  readonly outcome: Outcome["type"]
  /**
   * A short identifier such as `invalid_grant` or `ECONNREFUSED`. Null if the attempt brought a
   * token.
   */
  readonly cause: CauseCode | null
  /** The epoch of the token that was to be replaced. */
  readonly epoch: Epoch
  readonly generation: Generation
  /** Null if an earlier run of this member started the attempt and only its record is known. */
  readonly durationMs: number | null
  /**
   * How long this member waited for the other members to give it the turn. Null if it needed no
   * turn or already had it.
   */
  readonly waitedMs: number | null
  /** True if the attempt was for the standby login. Absent for the shared login. */
  readonly standby?: boolean | undefined
}

export type CoordinatorEvent =
  | { readonly type: "token"; readonly token: CurrentToken | null }
  | { readonly type: "status"; readonly status: ClusterStatus }
  | { readonly type: "member"; readonly id: MemberId; readonly connected: boolean }
  | AttemptEvent

export interface Coordinator {
  /** Resolves when the member takes part. Doesn't wait for a quorum. */
  start(): Promise<void>
  /** The newest committed token, valid or not. Null before the first login and after a logout. */
  token(): CurrentToken | null
  /** A caller needs a newer token. Returns at once. */
  demand(demand: Demand): void
  /** A caller has used the token, so the login should be kept fresh. */
  used(target?: TokenTarget): void
  /**
   * Ends the pause after a failed refresh, for a caller that makes one attempt. Absent if another
   * process makes the attempts.
   */
  hurry?(): void
  /** The settings that the members have agreed on. Null before the first login. */
  provider(): ProviderSettings | null
  /**
   * @throws QuorateError as described for the command in {@link Commands}; `USAGE` if this program
   *   isn't a member.
   */
  run<C extends CommandName>(command: C, argument: Argument<C>): Promise<Answer<C>>
  /**
   * The machine is about to sleep. Starts no more refreshes, waits for the answer to one that is in
   * progress, and hands leadership to a member that stays awake. Resolves within 5 s whatever
   * happens, and never rejects.
   */
  suspend(): Promise<void>
  /**
   * The machine woke up, or didn't fall asleep after all. Without this call the member notices it
   * by its clocks.
   */
  resume(): void
  status(): ClusterStatus
  /**
   * Checks whether a login is really needed, because the notice about another process's login may
   * have been lost. Never rejects. Absent if no notice can be lost.
   */
  confirm?(): Promise<void>
  /**
   * @returns a function that unsubscribes. Listeners are called synchronously and must not throw.
   */
  subscribe(listener: (event: CoordinatorEvent) => void): () => void
  close(): Promise<void>
}

// Presents the token for one target as if it were the login's only token, so that most code doesn't
// have to know about targets.

/**
 * The earlier results of {@link tokenFor}. It returns the same object for the same token, because
 * callers compare objects.
 */
const cachedTokens = new WeakMap<CurrentToken, Map<string, CurrentToken | null>>()

/** True if the login can have a token for the target. */
export function isTargetOfLogin(token: CurrentToken, target: TokenTarget | null): boolean {
  return (
    isFirstTarget(token, target) || token.targets?.some((one) => isSameTarget(one, target)) === true
  )
}

function isFirstTarget(token: CurrentToken, target: TokenTarget | null): boolean {
  return target === null || isSameTarget(token.target ?? null, target)
}

/**
 * The token for the target, with the generation of the refresh that brought it. Null if there is
 * none yet.
 *
 * @param target null for the login's first token.
 */
export function tokenFor(
  token: CurrentToken | null,
  target: TokenTarget | null,
): CurrentToken | null {
  if (token === null || (token.since === undefined && isFirstTarget(token, target))) return token
  const tokensByTarget = cachedTokens.get(token) ?? new Map<string, CurrentToken | null>()
  cachedTokens.set(token, tokensByTarget)
  const key = target === null ? "" : keyOfTarget(target)
  const cachedToken = tokensByTarget.get(key)
  if (cachedToken !== undefined) return cachedToken
  const newToken = buildTokenFor(token, target)
  tokensByTarget.set(key, newToken)
  return newToken
}

function buildTokenFor(token: CurrentToken, target: TokenTarget | null): CurrentToken | null {
  const { others = [], since, ...first } = token
  if (isFirstTarget(token, target)) return { ...first, generation: since ?? token.generation }
  const other = others.find((otherToken) => isSameTarget(otherToken.target, target))
  if (other === undefined) return null
  const { since: generation, target: _, ...own } = other
  return { ...first, ...own, generation }
}

/** Why the server gives no token for the target. Null if it didn't refuse one. */
export function refusalOf(token: CurrentToken | null, target: TokenTarget | null): string | null {
  const refusal = token?.refused?.find((refused) => isSameTarget(refused.target, target))
  return refusal?.cause ?? null
}
