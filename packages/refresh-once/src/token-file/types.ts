/**
 * The types of `quorate/file`. This file imports nothing, because the package contains it
 * unchanged. So TypeScript finds the types with all its settings, and also with an older
 * `@types/node`.
 */

/** The location of the tokens in a file. Needed only if its field names aren't recognised. */
export interface TokenFields {
  /**
   * The object that holds the tokens, as a JSON Pointer such as `/profiles/default` or
   * `/accounts/0`. A time in its parent also counts and is renewed if it is clearly the token's, or
   * if `expiresAt` names it.
   *
   * @defaultValue the whole file
   */
  readonly at?: string | undefined
  /** @defaultValue `access_token` in any spelling, such as `accessToken` */
  readonly accessToken?: string | undefined
  /** @defaultValue `refresh_token` in any spelling */
  readonly refreshToken?: string | undefined
  /**
   * The field with the access token's expiry time.
   * @defaultValue `expires_at` or another common name
   */
  readonly expiresAt?: string | undefined
  /**
   * The format of times. With `local`, an ISO date without a time zone is always local time.
   *
   * @defaultValue the format that the file already uses, otherwise `seconds`
   */
  readonly time?: "seconds" | "milliseconds" | "iso" | "local" | undefined
}

/** The authorization server and the client. */
export interface TokenServer {
  /**
   * The server's issuer, whose metadata lists the endpoints. Either this or `tokenEndpoint` is
   * required.
   */
  readonly issuer?: string | undefined
  /** The URL of the token endpoint. */
  readonly tokenEndpoint?: string | undefined
  /** The OAuth client ID (RFC 6749 §2.2). */
  readonly clientId: string
  /** Absent if the client is public. */
  readonly clientSecret?: string | undefined
  /**
   * @defaultValue `none` without a secret. With a secret, `client_secret_basic`, or the method that
   * the server's metadata requires
   */
  readonly clientAuthentication?: "none" | "client_secret_basic" | "client_secret_post" | undefined
  /** Extra parameters for each refresh request, such as `scope` or `resource`. */
  readonly refreshParameters?: Readonly<Record<string, string>> | undefined
  /**
   * How the refresh request is encoded.
   *
   * @defaultValue `form`
   */
  readonly encoding?: "form" | "json" | undefined
  /** Extra headers for the refresh request and the issuer's metadata, such as `User-Agent`. */
  readonly headers?: Readonly<Record<string, string>> | undefined
}

export interface RefreshFileOptions extends TokenServer {
  /**
   * Allows a `tokenEndpoint` with `http:` on another machine. Anyone on the network can then read
   * the tokens.
   *
   * @defaultValue false
   */
  readonly allowHttp?: boolean | undefined
  /**
   * The minimum remaining lifetime of the token, in ms. A token with less is refreshed, unless it
   * has just been refreshed and a new one would not last that long either.
   *
   * @defaultValue 60_000
   */
  readonly minTtlMs?: number | undefined
  /**
   * An access token that an API rejected with 401. If the file still contains it, it is refreshed
   * even if it hasn't expired.
   */
  readonly rejected?: string | undefined
  /** Refreshes even if the current token is valid. @defaultValue false */
  readonly force?: boolean | undefined
  /**
   * The maximum wait, in ms. After that, the file's token is returned if it is still valid.
   * @defaultValue 30_000
   */
  readonly timeoutMs?: number | undefined
  /**
   * Aborts the wait. A request that was already sent continues, and its response is saved in the
   * file.
   */
  readonly signal?: AbortSignal | undefined
  /** Needed only if the file's field names or time format aren't recognised. */
  readonly fields?: TokenFields | undefined
  /**
   * The proxy for `https:` URLs, for applications that read the proxy environment variables
   * themselves. It wins over a global dispatcher or a wrapped global `fetch`, whose certificates
   * then don't apply, but not over the option `fetch`.
   *
   * @defaultValue the proxy that Node uses for the application's other requests
   */
  readonly proxy?: string | undefined
  /**
   * Sends the requests, for example in a test. The application must then keep running until the
   * response to a refresh arrives.
   *
   * @defaultValue the global `fetch`, or a separate process that sends the same request
   */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined
  /**
   * A command that runs JavaScript from its standard input, such as `["node", "-"]`. Only an
   * executable that embeds Node needs it, to keep the login safe from `kill -9`.
   */
  readonly sender?: readonly [string, ...string[]] | undefined
}

/** The object that holds the tokens, as stored in the file. */
export interface TokenObject {
  /** The access token. */
  readonly access_token: string
  /** The refresh token. */
  readonly refresh_token?: string
  /** Any other fields of the file. */
  readonly [name: string]: unknown
}

/**
 * The tokens taken from a file, with the field names of RFC 6749. The object also contains all
 * other fields that were stored beside them.
 */
export interface TakenTokens {
  /** The access token. */
  readonly access_token: string
  /** The refresh token. */
  readonly refresh_token: string
  /** The type of the access token, usually `Bearer`. */
  readonly token_type?: string
  /** The granted scope, separated by spaces. */
  readonly scope?: string
  /** The ID token of OpenID Connect. */
  readonly id_token?: string
}

/** The error that `refreshFile` throws. Match on `code`, never on the message. */
export interface RefreshFileError extends Error {
  /** Identifies the error. */
  readonly code:
    | "LOGIN_REQUIRED" // the user has to log in
    | "NO_VALID_TOKEN" // the server is unreachable, or asks for a later retry; the login is intact
    | "TIMEOUT" // no token arrived within `timeoutMs`; the login is intact
    | "DISCOVERY_FAILED" // the server's metadata cannot be used: check `issuer`
    | "CLIENT_REFUSED" // the server rejects the client: check `clientId` and `clientSecret`
    | "STORE_UNUSABLE" // the file cannot be read, parsed, written or locked; the login is intact
    | "STORE_FULL" // the disk is full
    | "INVALID_OPTIONS"
    | "INTERNAL" // a bug
  /** What the caller can do about it. */
  readonly kind: "usage" | "login" | "retryable" | "store" | "refused" | "internal"
  /** What to do, for developers: it may name an option. Not every error has one. */
  readonly hint: string | undefined
  /** A short identifier of the cause, such as `ECONNREFUSED` or `invalid_grant`. */
  readonly statusCause?: string
}
