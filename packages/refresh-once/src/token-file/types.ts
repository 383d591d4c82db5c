/**
 * The types of `quorate/file`. This file imports nothing, because the package contains it
 * unchanged. So TypeScript finds the types with all its settings, and also with an older
 * `@types/node`.
 */

/** Where a file has its tokens. Only needed if the names in the file don't show that. */
export interface TokenFields {
  /**
   * The object that holds the tokens, as a JSON Pointer such as `/profiles/default` or
   * `/accounts/0`.
   *
   * @defaultValue the whole file
   */
  readonly at?: string | undefined
  /** @defaultValue `access_token` in any spelling, such as `accessToken` */
  readonly accessToken?: string | undefined
  /** @defaultValue `refresh_token` in any spelling */
  readonly refreshToken?: string | undefined
  /** When the access token ends. @defaultValue `expires_at` and the other names in use */
  readonly expiresAt?: string | undefined
  /**
   * How a time is written. With `local`, an ISO date without a time zone is in local time instead
   * of UTC.
   *
   * @defaultValue as the file has it, and `seconds` where it has none
   */
  readonly time?: "seconds" | "milliseconds" | "iso" | "local" | undefined
}

/** Where the tokens come from, and the client they belong to. */
export interface TokenServer {
  /**
   * The server's issuer, whose metadata names the endpoints. One of `issuer` and `tokenEndpoint` is
   * needed.
   */
  readonly issuer?: string | undefined
  readonly tokenEndpoint?: string | undefined
  readonly clientId: string
  /** Absent if the client is public. */
  readonly clientSecret?: string | undefined
  /**
   * @defaultValue `none` without a secret. With a secret, `client_secret_basic`, or what the
   *   server's metadata wants
   */
  readonly clientAuthentication?: "none" | "client_secret_basic" | "client_secret_post" | undefined
  /** Further parameters for each refresh request, such as `scope` or `resource`. */
  readonly refreshParameters?: Readonly<Record<string, string>> | undefined
  /** Further headers for each refresh request, such as `User-Agent`. */
  readonly headers?: Readonly<Record<string, string>> | undefined
}

export interface RefreshFileOptions extends TokenServer {
  /**
   * Refreshes a token that expires sooner than this, in ms, unless it has just been refreshed.
   *
   * @defaultValue 60_000
   */
  readonly minTtlMs?: number | undefined
  /**
   * The access token that an API has just refused with 401. If the file still has this token, it is
   * refreshed, even if it hasn't expired.
   */
  readonly rejected?: string | undefined
  /** Refreshes in any case. @defaultValue false */
  readonly force?: boolean | undefined
  /**
   * The longest wait, in ms. Afterwards the file's token is returned if it is still valid.
   * @defaultValue 30_000
   */
  readonly timeoutMs?: number | undefined
  /**
   * Ends the wait. A request that was already sent continues, and its answer is saved in the file.
   */
  readonly signal?: AbortSignal | undefined
  /** Only for files whose names or times are not recognised. */
  readonly fields?: TokenFields | undefined
  /**
   * The URL of the proxy, for tools that read the proxy variables themselves.
   *
   * @defaultValue what Node uses for the tool's other requests
   */
  readonly proxy?: string | undefined
  /**
   * Sends the requests, for instance in a test. A refresh then needs the tool to live until the
   * answer comes.
   *
   * @defaultValue the global `fetch`, or a separate process that sends in the same way
   */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined
  /**
   * A command that runs a JavaScript program from its standard input, such as `["node", "-"]`. Only
   * an executable that contains its own Node needs it, so that `kill -9` loses no login.
   */
  readonly sender?: readonly [string, ...string[]] | undefined
}

/** The object that holds the tokens, as it is in the file. */
export interface TokenObject {
  readonly access_token: string
  readonly refresh_token?: string
  readonly [name: string]: unknown
}

/**
 * The tokens that leave a file, with the names of RFC 6749. The object also has everything else
 * that was next to the tokens.
 */
export interface TakenTokens {
  readonly access_token: string
  readonly refresh_token: string
  readonly token_type?: string
  readonly scope?: string
  readonly id_token?: string
}

/** What `refreshFile` throws. Match on `code`, never on the message. */
export interface RefreshFileError extends Error {
  readonly code:
    | "LOGIN_REQUIRED" // the user has to log in
    | "NO_VALID_TOKEN" // the server cannot be reached, or asks to try again later; the login is kept
    | "TIMEOUT" // no token came within `timeoutMs`; the login is kept
    | "DISCOVERY_FAILED" // the server's metadata cannot be used: check `issuer`
    | "CLIENT_REFUSED" // the server refuses the client: check `clientId` and `clientSecret`
    | "STORE_UNUSABLE" // the file cannot be read, understood, written or locked; the login is kept
    | "STORE_FULL" // the disk is full
    | "INVALID_OPTIONS"
    | "INTERNAL" // a defect
  /** What the caller can do about it. */
  readonly kind: "usage" | "login" | "retryable" | "store" | "refused" | "internal"
  /** One sentence for the user that says what to do. */
  readonly hint: string | undefined
  /** Why, in a short word such as `ECONNREFUSED` or `invalid_grant`. */
  readonly statusCause?: string
}
