/**
 * The token endpoint in three steps that can run in three processes: prepare, exchange, interpret.
 */

import type { KnownServer } from "../oauth/servers/known-server.ts"
import type { TokenTarget } from "../oauth/targets.ts"
import type {
  CauseCode,
  Exchange,
  RefreshParameters,
  Outcome,
  PreparedRequest,
  ProbeResponse,
  RequestFormat,
  RevocationRequest,
} from "../oauth/types.ts"

export interface ExchangeOptions {
  /**
   * Called once, after the connection is made and before the first byte is sent. If it returns
   * false, nothing is sent and the exchange ends in phase `claim`. The sender uses this moment to
   * write its record to the disk.
   */
  readonly claim: () => boolean
  /**
   * Called when the request has been sent. There is time for other work until the response comes.
   * May never be called.
   */
  readonly sent?: (() => void) | undefined
  /** Aborted when the response is no longer needed. */
  readonly signal?: AbortSignal | undefined
  /** The longest total time in ms. @defaultValue 120_000 */
  readonly timeoutMs?: number | undefined
  /**
   * A connection that was made in advance. The exchange uses it if it is still open and leads to
   * the same server. If not, the exchange closes it and makes a new one.
   */
  readonly ahead?: PreopenedConnection | undefined
  /**
   * The URL of the proxy to use, which may contain a password. Null for none.
   *
   * @defaultValue what the environment says
   */
  readonly proxy?: string | null | undefined
}

/**
 * A new connection, made before its only request is known. It carries nothing until then, and
 * closes after a few seconds without use.
 */
export interface PreopenedConnection {
  /** Does nothing once the connection has been handed over. */
  close(): void
}

/** Connects to the host of a URL without sending a byte. Never throws. */
export type PreopenConnection = (url: string, proxy?: string | null) => PreopenedConnection

/**
 * Sends one prepared request on a new connection. Never retries and never follows a redirect.
 * Always resolves.
 */
export type SendExchange = (request: PreparedRequest, options: ExchangeOptions) => Promise<Exchange>

export interface TokenEndpoint {
  /**
   * Builds the refresh request. If only the issuer is known, finds out the endpoint first.
   *
   * @param refreshParameters of the login and of the target. Absent or null if there are none.
   * @param target what the token is for. Absent or null for the login's first target. The
   *   idempotency key depends on the target, because different requests need different keys.
   * @throws QuorateError `DISCOVERY_FAILED` (retryable) if the metadata can't be fetched.
   */
  prepare(
    refreshToken: string,
    refreshParameters?: RefreshParameters | null,
    target?: TokenTarget | null,
  ): Promise<PreparedRequest>
  /**
   * Builds the request that revokes the token and its family (RFC 7009). {@link SendExchange} sends
   * this request too. Since it uses up nothing, it may be sent again. `isRevoked` of core/oauth
   * interprets the response.
   *
   * @returns null if the server has no revocation endpoint. If this method is absent, there is none
   *   either.
   * @throws QuorateError `DISCOVERY_FAILED` (retryable) if the metadata can't be fetched.
   */
  revoke?(
    refreshToken: string,
    refreshParameters?: RefreshParameters | null,
  ): Promise<RevocationRequest | null>
  /**
   * Connects to the endpoint, and sends nothing. If this method is absent, the endpoint counts as
   * reachable.
   *
   * @param format of the login, in case the metadata has to be fetched.
   * @returns why no connection could be made, or null.
   * @throws QuorateError `DISCOVERY_FAILED` (retryable) if the metadata can't be fetched.
   */
  tryConnection?(signal: AbortSignal, format?: RequestFormat): Promise<CauseCode | null>
  /**
   * Sends a `HEAD` request to the endpoint, without a token or a client secret. Never rejects. If
   * this method is absent, no resend is postponed.
   *
   * @param format as for `tryConnection`. Its headers are sent, except `Authorization`.
   * @returns null if there was no response.
   */
  probe?(signal: AbortSignal, format?: RequestFormat): Promise<ProbeResponse | null>
  /**
   * Asks for the server's time, with requests that change nothing. Never rejects.
   *
   * @returns an exchange that tells the time, or null.
   */
  requestTime?(timeoutMs: number, format?: RequestFormat): Promise<Exchange | null>
  /** Saves `LoginTokens.metadata` for later requests. Never throws. */
  adoptMetadata?(text: string): void
  /** Returns the server that `prepare` has recognised, or null. */
  knownServer?(): KnownServer | null
  /**
   * Judges a recorded exchange. The result depends only on the record. Never rejects.
   *
   * @param format as for `tryConnection`.
   */
  interpret(exchange: Exchange, format?: RequestFormat): Promise<Outcome>
}
