/**
 * The JSON that is encrypted and then stored as a pair's access token. It contains the token itself
 * and everything else that only members with access to the tokens may read. New fields may be
 * added, but existing ones are never changed or removed. A program leaves the fields that it
 * doesn't know out of the pairs that it makes, so a stored pair may have only the first two.
 *
 * A pair has one access token of its own, which every release of quorate can read. The tokens for
 * the login's other targets are stored beside it, and may come from earlier refreshes.
 */

import { accountNameFromIdToken } from "../../core/oauth/answers/account.ts"
import { type ServerFields, serverFieldsIn } from "../../core/oauth/answers/server-fields.ts"
import { isJsonObject } from "../../core/oauth/json.ts"
import { isLoginRequest } from "../../core/oauth/login-request.ts"
import { isSigningKey } from "../../core/oauth/signing-key.ts"
import type { TokenTarget } from "../../core/oauth/targets.ts"
import type { SigningKey, TokenResponse, ClientIdentity } from "../../core/oauth/types.ts"
import type { LoginTokens } from "../../core/ports/commands.ts"
import type { LoginNotes } from "../../core/ports/login-notes.ts"
import type { PlaceholdersByDevice } from "../../core/ports/shared-programs.ts"
import type { ClusterState, Generation, Lineage } from "../../core/refresh/types.ts"
import { isGrantFinding } from "../../core/oauth/grant-finding.ts"
import { PAIR_BYTES_MAX } from "../../core/oauth/answers/tokens.ts"
import { asSecondLoginRisk, type SecondLoginRisk } from "../../core/oauth/servers/known-server.ts"
import { isClientIdentity } from "../../core/oauth/provider.ts"
import { encodeState } from "../../io/wire/entries.ts"
import { SNAPSHOT_BYTES_MAX } from "../../io/wire/schemas.ts"

/** What each pair takes over from the pair before it, until the next login. */
export interface LoginFacts extends LoginNotes {
  /** True if this library asked the user for the login. Otherwise absent. */
  readonly isOwn?: boolean | undefined
  /**
   * The key with which users of the tokens sign (RFC 9449). Absent if the tokens aren't bound to a
   * key.
   */
  readonly dpopKey?: SigningKey | undefined
  /** A copy of `RefreshParameters.client`, for those who only read the access token. */
  readonly client?: ClientIdentity | undefined
  /** See `LoginTokens.importedScope`. */
  readonly importedScope?: string | undefined
  /** The name of the account, such as an email address. */
  readonly account?: string | undefined
  /** What the first token is for, if the login names it. */
  readonly target?: TokenTarget | undefined
  /** The other targets for which callers may ask for tokens. */
  readonly targets?: readonly TokenTarget[] | undefined
  /** The hashes of the refresh tokens that callers gave to `login`. See `known-login.ts`. */
  readonly given?: readonly Lineage[] | undefined
  /**
   * True if the server has rejected a refresh because the access token hadn't expired yet.
   * Otherwise absent.
   */
  readonly refreshesLate?: boolean | undefined
  /** True if the server's metadata has shown that a refresh revokes the previous access token. */
  readonly hasOneToken?: boolean | undefined
  /** See `CurrentToken.secondLogin`. 0.14.2 leaves it out. */
  readonly secondLogin?: SecondLoginRisk | undefined
  /** The additional fields in the newest response of the server that had any. */
  readonly serverFields?: ServerFields | undefined
  /** What the devices tell each other about their programs. */
  readonly programs?: PlaceholdersByDevice | undefined
  /** The keys of shared-key placeholders. */
  readonly programKeys?: readonly string[] | undefined
}

/** When the server issued a token, by the server's clock, and how long it lives. */
export interface TokenLife {
  /** The generation that brought the token. */
  readonly since: Generation
  readonly issuedAtMs: number
  readonly lifetimeMs: number
}

/** A token for another target than the pair's own access token. */
export interface OtherToken extends TokenLife {
  readonly target: TokenTarget
  readonly accessToken: string
  readonly tokenType: string
  readonly scope: string | null
}

/** What is stored with the pair's own tokens and may change at every refresh. */
export interface TokenExtras {
  /** The life of the pair's own access token. Absent if that token came with this pair. */
  readonly life?: TokenLife | undefined
  readonly others?: readonly OtherToken[] | undefined
  /**
   * When the ID token expires, by the clock that dated this pair. Absent if that token came with
   * this pair.
   */
  readonly idTokenEndsAtMs?: number | undefined
  /**
   * Permissions that the login once had, but that the newest response for its own target no longer
   * contained. Absent if there are none.
   */
  readonly lostScope?: string | undefined
}

export interface AccessBox extends LoginFacts, TokenExtras {
  readonly accessToken: string
  readonly tokenType: string
  /**
   * Null if the server gave none that was still valid. Absent if a program that keeps no ID token
   * made the pair.
   */
  readonly idToken?: string | null
}

/** The text that is encrypted. JSON leaves out what is undefined. */
export function serializeAccessBox(
  tokens: TokenResponse,
  facts: LoginFacts = {},
  { idTokenEndsAtMs, life, lostScope, others = [] }: TokenExtras = {},
): string {
  const { accessToken, idToken = null, tokenType } = tokens
  const { account, dpopKey, given = [], isOwn, programKeys, programs = {} } = facts
  const { finding, refreshesLate, request, serverFields, target, targets } = facts
  const box: AccessBox = {
    accessToken,
    tokenType,
    isOwn: isOwn === true || undefined,
    dpopKey,
    client: facts.client,
    importedScope: facts.importedScope,
    account,
    target,
    targets,
    given: given.length > 0 ? given : undefined,
    refreshesLate: refreshesLate === true || undefined,
    hasOneToken: facts.hasOneToken === true || undefined,
    secondLogin: facts.secondLogin,
    serverFields,
    request,
    finding,
    programKeys,
    programs: Object.keys(programs).length > 0 ? programs : undefined,
    idToken,
    idTokenEndsAtMs,
    life,
    others: others.length > 0 ? others : undefined,
    lostScope,
  }
  return JSON.stringify(box)
}

/**
 * Returns null if the text isn't such a box. Decryption proves that a member encrypted it, but not
 * that it is well formed.
 */
export function readAccessBox(text: string): AccessBox | null {
  const value = JSON.parse(text) as Partial<AccessBox> | null
  const { accessToken, account, dpopKey, finding, idToken, isOwn, request, tokenType } = value ?? {}
  const { given, life, lostScope, others, programKeys, programs, refreshesLate, target, targets } =
    value ?? {}
  const { client, hasOneToken, idTokenEndsAtMs, importedScope } = value ?? {}
  const serverFields = serverFieldsIn({ ...value?.serverFields })
  const secondLogin = asSecondLoginRisk(value?.secondLogin)
  if (typeof accessToken !== "string" || typeof tokenType !== "string") return null
  return {
    accessToken,
    tokenType,
    ...(isOwn === true && { isOwn }),
    ...(isSigningKey(dpopKey) && { dpopKey }),
    ...(isClientIdentity(client) && { client }),
    ...(isText(importedScope) && { importedScope }),
    ...(typeof account === "string" && { account }),
    ...((idToken === null || typeof idToken === "string") && { idToken }),
    ...(Number.isFinite(idTokenEndsAtMs) && { idTokenEndsAtMs }),
    ...(isTarget(target) && { target }),
    ...(Array.isArray(targets) && { targets: targets.filter(isTarget) }),
    ...(Array.isArray(given) && { given }),
    ...(serverFields !== undefined && { serverFields }),
    ...(isLoginRequest(request) && { request }),
    ...(isGrantFinding(finding) && { finding }),
    ...(isPrograms(programs) && { programs }),
    ...(Array.isArray(programKeys) && { programKeys: programKeys.filter(isText) }),
    ...(isLife(life) && { life }),
    ...(Array.isArray(others) && { others: others.filter(isOther) }),
    ...(typeof lostScope === "string" && { lostScope }),
    ...(refreshesLate === true && { refreshesLate }),
    ...(hasOneToken === true && { hasOneToken }),
    ...(secondLogin !== undefined && { secondLogin }),
  }
}

function isText(value: unknown): value is string {
  return typeof value === "string"
}

function isPrograms(value: unknown): value is PlaceholdersByDevice {
  return isJsonObject(value) && Object.values(value).every((one) => Array.isArray(one))
}

function isTarget(value: unknown): value is TokenTarget {
  return typeof value === "object" && value !== null
}

function isLife(value: unknown): value is TokenLife {
  const { issuedAtMs, lifetimeMs, since } = (value ?? {}) as Partial<TokenLife>
  return [issuedAtMs, lifetimeMs, since].every((item) => Number.isFinite(item))
}

function isOther(value: unknown): value is OtherToken {
  const { accessToken, target, tokenType } = (value ?? {}) as Partial<OtherToken>
  const isToken = typeof accessToken === "string" && typeof tokenType === "string"
  return isToken && isTarget(target) && isLife(value)
}

/** The facts of a new login. */
export function newFacts(login: LoginTokens, programs?: PlaceholdersByDevice): LoginFacts {
  const { hasOneToken, importedScope, isOwn, request, target, targets, tokens } = login
  const account = accountNameFromIdToken(tokens.idToken) ?? undefined
  const { serverFields } = tokens
  const { client, dpopKey } = login.terms ?? {}
  return {
    isOwn,
    dpopKey,
    client,
    hasOneToken,
    secondLogin: login.secondLogin,
    importedScope,
    account,
    target,
    targets,
    serverFields,
    request,
    programs,
  }
}

/** Returns what the next pair of the same login takes over. An account may be renamed. */
export function nextFacts(
  box: LoginFacts | null,
  { idToken, serverFields = box?.serverFields }: TokenResponse,
  programs: PlaceholdersByDevice | undefined = box?.programs,
): LoginFacts {
  const account = accountNameFromIdToken(idToken) ?? box?.account
  return { ...box, account, serverFields, programs }
}

// Limits the size of a token pair in the log. If the tokens are too long, the ID token is left out
// first, since few programs ask for it, then the tokens for other targets, then the scope, since it
// is only shown, and then the access token, since the refresh token brings a new one. The refresh
// token is never left out: it is the login. All members reject an entry that is too long. A pair
// that does not fit would never be committed, and the login would be lost.

/** The limits that readers of the log enforce. */
const SCOPE_LENGTH_MAX = 16_384
const SUBJECT_LENGTH_MAX = 4_096
/** Pairs up to this size always fit. Only for longer ones is the state measured. */
const SMALL_BYTES = 20_000
/** Room for the growth of the state until the next refresh: members, keys and the audit log. */
const SPARE_BYTES = 16_384

/** The tokens of a pair and everything that is encrypted with them. */
export interface BoxContent {
  readonly tokens: TokenResponse
  readonly facts?: LoginFacts | undefined
  readonly extras?: TokenExtras | undefined
}

/**
 * Leaves out what doesn't fit together with the refresh token. An access token that is left out
 * becomes "" and counts as expired.
 */
export function trimTokensToFit(
  state: ClusterState,
  refreshToken: string,
  { extras = {}, facts, tokens }: BoxContent,
): Required<Pick<BoxContent, "tokens" | "extras">> {
  const within = (text: string | null, lengthMax: number): string | null =>
    text !== null && text.length <= lengthMax ? text : null
  const scope = within(tokens.scope, SCOPE_LENGTH_MAX)
  const bounded = { ...tokens, scope, subject: within(tokens.subject, SUBJECT_LENGTH_MAX) }
  const whole = { tokens: bounded, extras }
  const bytesOf = (content: typeof whole): number =>
    [refreshToken, serializeAccessBox(content.tokens, facts, content.extras)]
      .concat(content.tokens.scope ?? "", content.tokens.subject ?? "")
      .map((text) => Buffer.byteLength(text))
      .reduce((sum, bytes) => sum + bytes, 0)
  if (bytesOf(whole) <= SMALL_BYTES) return whole
  const roomBytes = roomFor(state)
  const short = { ...bounded, idToken: undefined }
  const { life, others = [] } = extras
  // The newest token is left out before those in use. Otherwise, if there is room for only one of
  // two tokens, each would push out the other forever.
  const older = { life, others: others.slice(1) }
  const withoutAccessToken = { ...short, accessToken: "", expiresInSeconds: 0 }
  const least = { ...withoutAccessToken, scope: null }
  const ways = [
    whole,
    { tokens: short, extras },
    { tokens: short, extras: older },
    { tokens: short, extras: { life } },
    { tokens: { ...short, scope: null }, extras: { life } },
    { tokens: withoutAccessToken, extras: {} },
    { tokens: least, extras: {} },
  ]
  const last = { tokens: { ...least, subject: null }, extras: {} }
  return ways.find((way) => bytesOf(way) <= roomBytes) ?? last
}

/**
 * Returns the room for the pair. The whole state has to fit into a snapshot, so large clusters
 * leave less.
 */
function roomFor(state: ClusterState): number {
  const others = encodeState({ ...state, pair: null }).length
  return Math.min(PAIR_BYTES_MAX, SNAPSHOT_BYTES_MAX - SPARE_BYTES - others)
}
