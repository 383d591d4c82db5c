/**
 * What a test can tell the authorization server and ask it: options, settings that change while it
 * runs, counters and answers.
 */

import type { ReplayPolicy } from "../../src/core/oauth/types.ts"

/**
 * An error response that is sent before the refresh token is checked, so the token stays unused.
 */
export interface TurnAway {
  /** The HTTP status, from 400 to 599. */
  readonly status: number
  /** How many more requests get this response. */
  remaining: number
  /** The `Retry-After` header, sent unchanged: seconds or an HTTP date. Null omits it. */
  readonly retryAfter: string | null
  /** The value of `error` in the JSON body. @defaultValue `temporarily_unavailable` */
  readonly error?: string | undefined
}

/**
 * The settings that can be changed while the server runs. Each request reads the current values.
 */
export interface AuthorizationServerKnobs {
  /** What happens when a refresh token is used a second time. */
  replayPolicy: ReplayPolicy
  /**
   * What another login of the same user and client does, in the browser, with a code or by `mint`.
   *
   * - `own-grant`: it gets a grant of its own.
   * - `shared-grant`: it joins the user's grant, so reuse or revocation of either ends both.
   * - `single-grant`: it revokes the user's earlier grants.
   */
  secondLogin: "own-grant" | "shared-grant" | "single-grant"
  /** If false, the refresh token stays valid, and the response returns it again. */
  rotate: boolean
  /** In whole seconds, at least 1. */
  accessTokenTtlSeconds: number
  /** In whole seconds, at least 1, counted from each refresh. */
  refreshTokenTtlSeconds: number
  /**
   * The delay between looking up the refresh token and consuming it, in ms. `Infinity` waits until
   * this value is changed.
   */
  delayBeforeCommitMs: number
  /**
   * The delay between storing the new token pair and sending it, in ms. `Infinity` waits until this
   * value is changed.
   */
  delayAfterCommitMs: number
  /**
   * Closes the connection without responding, after the new token pair was stored. A number does so
   * for that many requests, and `true` for all.
   */
  dropReplyAfterCommit: number | boolean
  /**
   * How many requests fail with HTTP 500 after their refresh token was consumed. The new token pair
   * is lost.
   */
  failAfterConsume: number
  /** An error response, such as 429 or 503, that is sent before the refresh token is checked. */
  turnAway: TurnAway | null
}

/**
 * A refresh request that was received in full. Tokens are identified by number, starting at 1 in
 * order of creation.
 */
export interface RequestEvent {
  /** The number of the refresh token in the request. */
  readonly token: number
  /** How many times this token has been sent, including this request. */
  readonly posts: number
}

/** A refresh that took effect. The new token pair exists, whether or not the response arrives. */
export interface CommitEvent {
  /** The number of the refresh token in the request. */
  readonly token: number
  /**
   * The number of the refresh token in the response. It equals `token` if the server doesn't rotate
   * refresh tokens.
   */
  readonly successor: number
  /** The SHA-256 hashes of both tokens in the response, in hexadecimal. */
  readonly hashes: { readonly access: string; readonly refresh: string }
}

/** A refresh that was rejected. */
export interface RejectEvent {
  /** The number of the refresh token in the request. */
  readonly token: number
  /** The HTTP status of the response. */
  readonly status: number
  /** The OAuth error code of the response. */
  readonly error: string
}

export interface AuthorizationServerOptions extends Partial<AuthorizationServerKnobs> {
  /** The TCP port on 127.0.0.1. @defaultValue 0, which selects a free port */
  readonly port?: number | undefined
  /**
   * The scopes of APIs. Setting them enables dynamic client registration (RFC 7591) and resource
   * indicators (RFC 8707): a token is valid only for the API that the client requested. The client
   * `basic` may introspect tokens.
   *
   * @defaultValue none
   */
  readonly apiScopes?: readonly string[] | undefined
  /**
   * Issues sender-constrained tokens to clients that send a DPoP proof (RFC 9449), and requires a
   * nonce in each proof.
   *
   * @defaultValue false
   */
  readonly dpop?: boolean | undefined
  /**
   * The public key of the client `quorate-key`, which authenticates with `private_key_jwt`.
   *
   * @defaultValue no such client
   */
  readonly clientKey?: Readonly<Record<string, unknown>> | undefined
  /** Requires pushed authorization requests (RFC 9126). @defaultValue false */
  readonly pushed?: boolean | undefined
  /** Called when a refresh request has arrived, before it is processed. */
  readonly onRequest?: ((event: RequestEvent) => void) | undefined
  /** Called when a refresh has taken effect, before the response is sent. */
  readonly onCommit?: ((event: CommitEvent) => void) | undefined
  /** Called when a refresh was rejected. */
  readonly onReject?: ((event: RejectEvent) => void) | undefined
  /** Called when the server has revoked a grant because a refresh token was reused. */
  readonly onFamilyRevoked?: (() => void) | undefined
}

/**
 * Counters that the server records as requests arrive and tokens are stored.
 *
 * `posts` always equals `refreshes + replays + rejected + turnedAway + serverErrors + inFlight`.
 */
export interface AuthorizationServerCounters {
  /** How many refresh requests arrived. */
  readonly posts: number
  /** How many times each token was sent, indexed by its number. */
  readonly postsPerToken: Readonly<Record<number, number>>
  /**
   * How many tokens were checked more than once. Requests that got a response before their token
   * was checked don't count.
   */
  readonly tokensSentTwice: number
  /** How many grants were revoked because a refresh token was reused. */
  readonly familiesRevoked: number
  /** How many refreshes took effect. */
  readonly refreshes: number
  /** How many requests reused a token and got the same token pair as the first use. */
  readonly replays: number
  /** How many requests were rejected with a 4xx status. */
  readonly rejected: number
  /** How many requests got the response of `turnAway`. */
  readonly turnedAway: number
  /** How many requests failed with HTTP 500. */
  readonly serverErrors: number
  /** How many refresh requests are in progress. */
  readonly inFlight: number
  /** The most refresh requests that were in progress at once. */
  readonly inFlightMax: number
  /** How many grants `mint` created. */
  readonly minted: number
  /**
   * The server's processing time for each of the last 10,000 refreshes that took effect, in ms,
   * excluding the configured delays.
   */
  readonly refreshMs: readonly number[]
  /** Null before the first refresh. */
  readonly lastRefreshMs: number | null
}

/** A registered client. */
export interface RegisteredClient {
  /** The OAuth client ID (RFC 6749 §2.2). */
  readonly clientId: string
  /** Null for a public client. */
  readonly clientSecret: string | null
}

export interface MintOptions {
  /** @defaultValue `ada` */
  readonly accountId?: string | undefined
  /** One of the registered clients. @defaultValue the public one */
  readonly clientId?: string | undefined
  /**
   * The APIs for which tokens may be requested, with all `apiScopes`. The access token is for the
   * first one.
   *
   * @defaultValue none
   */
  readonly resources?: readonly string[] | undefined
}

/** A token response (RFC 6749 §5.1), like that of an interactive login. */
export interface MintedTokens {
  /** The access token. */
  readonly access_token: string
  /** The refresh token. */
  readonly refresh_token: string
  /** The lifetime of the access token, in seconds. */
  readonly expires_in: number
  /** The type of the access token, usually `Bearer`. */
  readonly token_type: "Bearer"
  /** The granted scope, separated by spaces. */
  readonly scope: string
}

/** Options for `openSession`. */
export interface TestSessionOptions {
  /** A new directory for temporary files. */
  readonly profile: string
  /** This server and its public client. */
  readonly provider: { readonly issuer: string; readonly clientId: string }
  /** This server's origin. */
  readonly origins: readonly string[]
  /** The key is in the profile. */
  readonly key: "file"
}

export interface AuthorizationServer {
  /** `http://127.0.0.1:PORT`. The metadata is served at both well-known URLs. */
  readonly issuer: string
  /** The URL of the token endpoint. */
  readonly tokenEndpoint: string
  /** The URL of the introspection endpoint (RFC 7662). */
  readonly introspectionEndpoint: string
  /** The URL of the revocation endpoint (RFC 7009). */
  readonly revocationEndpoint: string
  /** A protected resource that requires a valid access token. It responds with 200 or 401. */
  readonly userinfoEndpoint: string
  /** The public client. */
  readonly clientId: string
  readonly clients: {
    /** A client without a secret. */
    readonly public: RegisteredClient
    /** Authenticates with `client_secret_basic`. */
    readonly basic: RegisteredClient
    /** Authenticates with `client_secret_post`. */
    readonly post: RegisteredClient
  }
  /** The settings that a test can change while the server runs. */
  readonly knobs: AuthorizationServerKnobs
  /** Creates a grant without a browser. */
  mint(options?: MintOptions): Promise<MintedTokens>
  /**
   * Completes a login page of this server as the user `ada`. Pass it as `openBrowser`, or call it
   * with the `completeUrl` of the device flow.
   */
  completeLogin(this: void, url: string): Promise<void>
  /**
   * Returns options for `openSession` with this server and a new, temporary profile, which uses
   * neither the keychain nor the home directory. Close the session first, because `close` deletes
   * the profile.
   */
  sessionOptions(): TestSessionOptions
  /** Returns what the server has counted so far. */
  counters(): AuthorizationServerCounters
  /** Returns the number of a refresh token that this server has seen. */
  numberOf(refreshToken: string): number | undefined
  /**
   * True if the token's grant hasn't been revoked and the token hasn't been rotated. Has no side
   * effects.
   */
  isAlive(refreshToken: string): boolean
  /** Revokes the grant, as an administrator would. `familiesRevoked` doesn't count this. */
  revokeFamily(refreshToken: string): void
  /**
   * If true, closes all connections and refuses new ones. If false, listens again on the same port.
   */
  setOffline(offline: boolean): Promise<void>
  /** Stops the server, and deletes the profiles of `sessionOptions`. */
  close(): Promise<void>
}
