/**
 * The types of the token endpoint: settings, requests, what was received, and what that means for
 * the refresh token.
 *
 * An `Exchange` only records what happened, so one process can keep it and another can judge it
 * later. An `Outcome` is that judgement. It is a value, never an exception.
 * `core/oauth/answers/outcome.ts` makes it.
 */

import type { ServerFields } from "./answers/server-fields.ts"

/** Names with their values, in order. A name may occur more than once. */
export type Pairs = readonly (readonly [name: string, value: string])[]

/**
 * What an authorization server does with a second use of a refresh token
 * (docs/concepts/replay-policies.md).
 */
export type ReplayPolicy =
  | { readonly type: "strict" | "reject" | "multi-use" | "confirm" | "idempotent" }
  /**
   * The old token keeps working for `windowSeconds` after its first use. The server then responds
   * with the same pair or with a new one.
   */
  | { readonly type: "grace"; readonly windowSeconds: number; readonly answers: "same" | "new" }

/** How the client proves itself. A public client (RFC 6749 §2.1) uses `none`. */
export type ClientAuthentication = "none" | "client_secret_basic" | "client_secret_post"

/**
 * The authorization server and the client, as all members know them. The client secret is sent
 * separately and encrypted.
 */
export interface ProviderSettings {
  /** The issuer (RFC 8414). Null if only `tokenEndpoint` is known. */
  readonly issuer: string | null
  /**
   * Replaces the endpoint in the server's metadata. Null if the metadata decides. At least one of
   * `issuer` and `tokenEndpoint` is set.
   */
  readonly tokenEndpoint: string | null
  readonly clientId: string
  readonly clientAuthentication: ClientAuthentication
  /**
   * Separated by spaces. Null means the server's default. Sent at login, but not with a refresh,
   * because the scope then stays the same (RFC 6749 §6).
   */
  readonly scope: string | null
  readonly replayPolicy: ReplayPolicy
}

/** The settings that say whose tokens a login has: the authorization server and the client. */
export type ClientIdentity = Pick<ProviderSettings, "issuer" | "tokenEndpoint" | "clientId">

/** How a server wants its requests. Stored and sent, so the field names must not change. */
export interface RequestFormat {
  /** A form if absent. `formatsFor` says to which requests it applies. */
  readonly encoding?: "form" | "json" | undefined
  /** With names in lower case. */
  readonly headers?: Pairs | undefined
}

/**
 * What every refresh of one login must send besides the refresh token. The refresh parameters are
 * encrypted together with that token, so a member that can't read them doesn't refresh.
 */
export interface RefreshParameters {
  /**
   * In order. A name may occur more than once, as `resource` does for several APIs (RFC 8707 §2).
   */
  readonly parameters: Pairs
  /**
   * The key that the login's tokens are bound to (RFC 9449). If it is absent, the tokens work
   * without a key.
   */
  readonly dpopKey?: SigningKey | undefined
  /**
   * The key with which the client proves its identity (`private_key_jwt`). If it is absent, the
   * provider's settings apply.
   */
  readonly clientKey?: ClientKey | undefined
  /**
   * Used for the `Idempotency-Key` of each refresh, so that nobody can compute that key from the
   * refresh token alone. Older logins lack it.
   */
  readonly idempotencySecret?: string | undefined
  /** The server and the client of a moved login. If it is absent, they are those in the log. */
  readonly client?: ClientIdentity | undefined
  /** Absent if the server takes the standard requests. */
  readonly format?: RequestFormat | undefined
}

/** A private JSON Web Key (RFC 7517), with its algorithm. */
export interface ClientKey {
  readonly kty: string
  readonly d: string
  readonly alg?: string
  readonly kid?: string
  readonly [member: string]: string | undefined
}

/** A private key on the curve P-256, as RFC 7518 §6.2 writes it. */
export interface SigningKey {
  readonly kty: "EC"
  readonly crv: "P-256"
  readonly x: string
  readonly y: string
  readonly d: string
}

/**
 * One complete request. Its sender needs nothing else. It holds secrets, so it is never logged and
 * never passed as a command-line argument.
 */
export interface PreparedRequest {
  readonly url: string
  readonly headers: Pairs
  readonly body: string
  /**
   * True if the response is journaled in the form for a moved login. A reader that doesn't know
   * that form finds no response, and so can't send its tokens to the server in the log.
   */
  readonly hidesResponse?: boolean | undefined
}

export interface RevocationRequest extends PreparedRequest {
  /** Builds the same request in the other encoding that the server may want. */
  readonly fallback?: (() => Promise<PreparedRequest>) | undefined
}

/**
 * How far a request came before it failed. Only `claim` and the phases before it prove that no byte
 * of the request was sent.
 */
export type ExchangePhase = "prepare" | "dns" | "connect" | "tls" | "claim" | "send" | "response"

/**
 * What happened, without any judgement. `body` and `headers` may hold tokens, so they are encrypted
 * on disk and never logged.
 */
export interface Exchange {
  /**
   * This device's clock at the start, in epoch ms. Lifetimes count from here, so that no token is
   * used for too long.
   */
  readonly startedAtMs: number
  readonly finishedAtMs: number
  /** True if the connection was established: TCP, and TLS where it is used. */
  readonly connected: boolean
  /**
   * True if the whole request was handed to the operating system. It doesn't prove that the server
   * received it.
   */
  readonly bodySent: boolean
  readonly response: {
    readonly status: number
    /** Names in lower case, in the order in which they came. */
    readonly headers: Pairs
    readonly body: Uint8Array
    /** False if the body was truncated or was longer than the limit. */
    readonly complete: boolean
  } | null
  /**
   * Null if the response is complete. `code` is a short identifier such as ECONNREFUSED, never text
   * that a server sent.
   */
  readonly failure: { readonly phase: ExchangePhase; readonly code: string } | null
}

/**
 * The validated fields of a token response (RFC 6749 §5.1) that quorate uses. A missing field is
 * null, and the caller keeps its previous value.
 */
export interface TokenResponse {
  /** Empty if only the refresh token could be saved. `expiresInSeconds` is then 0. */
  readonly accessToken: string
  /** The scheme of the `Authorization` header, such as `Bearer` or `DPoP`. */
  readonly tokenType: string
  /**
   * Null if the server sent no new refresh token. The one that was sent then stays valid (RFC 6749
   * §6).
   */
  readonly refreshToken: string | null
  /** In seconds. Null if the field is missing or unusable. */
  readonly expiresInSeconds: number | null
  /** Null if the scope is unchanged (RFC 6749 §5.1). */
  readonly scope: string | null
  /**
   * The refresh token's lifetime in seconds, from any of the fields that servers use for it. Null
   * if unknown.
   */
  readonly refreshExpiresInSeconds: number | null
  /**
   * The `sub` claim of the ID token, if there was one, which identifies the account. It is
   * authenticated only by TLS (OIDC Core §3.1.3.7 point 6).
   */
  readonly subject: string | null
  /**
   * The unmodified ID token, if it is a JWT with an expiry time. It contains personal data, so it
   * is never logged.
   */
  readonly idToken?: string | undefined
  /**
   * Non-standard fields that clients of this server need. See
   * `core/oauth/answers/server-fields.ts`.
   */
  readonly serverFields?: ServerFields | undefined
}

/**
 * The reason, as a short identifier for status and metrics, such as `invalid_grant` or
 * `ECONNREFUSED`.
 */
export type CauseCode = string

/**
 * Why a server rejects a refresh although nothing is wrong with the refresh token, as far as its
 * response says.
 *
 * - `place`: it rejects this device or its network.
 * - `early`: the current access token hasn't expired yet.
 * - `unclear`: it doesn't say.
 */
export type RefusalReason = "place" | "early" | "unclear"

/** What one attempt means for the token that was sent. */
export type Outcome =
  /** A 200: the old token has been used. */
  | { readonly type: "granted"; readonly tokens: TokenResponse }
  /** The refresh token was certainly not used. Any member may try again. */
  | { readonly type: "unspent"; readonly cause: CauseCode }
  /**
   * The refresh token was not used. If `maybeSpent` is true, that is only probable. The server said
   * when to try again, and that holds for the whole cluster.
   */
  | {
      readonly type: "retry-later"
      readonly delayMs: number
      readonly maybeSpent: boolean
      readonly cause: CauseCode
      /**
       * Set if the server rejected the request but said nothing against the refresh token. If it is
       * absent, the server only asks to come back later.
       */
      readonly refusal?: RefusalReason
      /** With `refusal`: the delay that the server requested in `Retry-After`, in ms. */
      readonly askedMs?: number
    }
  /**
   * The refresh token was rejected. Either the login is no longer valid, or another member has used
   * the token.
   */
  | { readonly type: "rejected"; readonly cause: CauseCode }
  /**
   * The refresh token may have been used, and the response is lost. If `spent` is true, there was a
   * 200, but nothing could be saved from it.
   */
  | { readonly type: "in-doubt"; readonly spent: boolean; readonly cause: CauseCode }
  /**
   * The server rejects the client or the request, not the refresh token. Trying again doesn't help
   * until somebody changes the settings.
   */
  | { readonly type: "misconfigured"; readonly cause: CauseCode }

/** The response to a `HEAD` request at the token endpoint. */
export interface ProbeResponse {
  readonly status: number
  readonly headers: Pairs
}
