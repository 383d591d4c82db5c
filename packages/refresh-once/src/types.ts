/**
 * The types of `quorate/fetch`. This file imports nothing, because the package contains it
 * unchanged. So TypeScript finds the types with all its settings.
 */

/** Any function that is called like `fetch`, including one with narrower types. */
export type AnyFetch = (input: never, init: never) => Promise<Response>

export interface RefreshOnceOptions {
  /**
   * The directory that stores the server's responses for other processes. All processes that share
   * a login must use the same one. A local tool that refreshes inside incoming HTTP requests should
   * name it. A web server needs `store` instead.
   *
   * @defaultValue `refresh-once` in the user's state directory
   */
  readonly folder?: string | undefined
  /**
   * Whether a separate process sends each refresh, so that the response is stored even if this
   * process is killed. `true` uses that process even if you pass your own `fetch`, which then sends
   * no refreshes. That suits a tracer that wraps the global `fetch`. An executable that embeds Node
   * must pass a command that runs JavaScript from its standard input, such as `["node", "-"]`.
   *
   * @defaultValue a separate process, unless `fetch` or its connections aren't Node's own
   */
  readonly sender?: boolean | readonly [string, ...string[]] | undefined
  /**
   * For web servers: the store through which all instances share each user's refresh, instead of
   * `folder`. Pass an ioredis or node-redis client, a `pg` pool, your own store, or `"memory"` for
   * a single instance.
   */
  readonly store?: RefreshStore | RedisLike | PoolLike | "memory" | undefined
  /**
   * With a `store`: how long a request with a rotated refresh token still gets the stored response,
   * in ms. After that, the request goes to the authorization server, which may revoke the grant.
   *
   * @defaultValue 60000
   */
  readonly windowMs?: number | undefined
  /**
   * With a `store`: whether a refresh is sent unprotected if the store doesn't respond for 2
   * seconds. Otherwise `fetch` rejects after 10 seconds. A token whose claim or record this
   * instance has seen is never sent unprotected.
   *
   * @defaultValue false
   */
  readonly sendIfStoreFails?: boolean | undefined
  /**
   * In a browser: what sends a refresh. `true` selects a shared worker, and `false` the page. The
   * URL of this package's `worker.js` on your origin selects a service worker, which outlives its
   * tab in more browsers.
   *
   * @defaultValue true, unless you pass your own `fetch`
   */
  readonly worker?: boolean | string | { readonly href: string } | undefined
  /**
   * The server's grace period: how long it still accepts a refresh token after its first use, in
   * ms. Within that period, a retry after a lost response is always sent. After it, the retry is
   * held back while the access token is known to be valid, because the server would revoke that
   * token too. With a `store`, a stalled instance is then overtaken after 5 seconds, instead of 60.
   *
   * @defaultValue 0
   */
  readonly gracePeriodMs?: number | undefined
  /**
   * Called after each refresh, with a report of how it was protected. The report contains no token.
   */
  readonly onRefresh?: ((report: RefreshReport) => void) | undefined
}

/** How one refresh was protected. */
export interface RefreshReport {
  /** True if this call sent nothing, and got the result of another call. */
  readonly shared: boolean
  /** True if no other caller could send the refresh token at the same time. */
  readonly locked: boolean
  /** True if the response would have been stored even if this process had been killed. */
  readonly crashSafe: boolean
  /** Why `locked` or `crashSafe` is false. */
  readonly reason?: string
}

/** A key-value store that all instances of a server share. It never sees a token in plain text. */
export interface RefreshStore {
  /** Returns the latest value, or null if there is none or it has expired. */
  get(key: string): Promise<string | null>
  /**
   * Atomically sets the value if the current one is `expected`, and lets it expire after `ttlMs`.
   *
   * @param expected null if the key must be missing or expired
   * @returns whether the value was set
   */
  compareAndSet(
    key: string,
    expected: string | null,
    value: string,
    ttlMs: number,
  ): Promise<boolean>
}

/** An ioredis or node-redis client. */
export interface RedisLike {
  /** Redis's `GET` command. */
  get(...args: never): unknown
  /** Redis's `EVAL` command. */
  eval(...args: never): unknown
}

/** A `pg` pool. */
export interface PoolLike {
  /** Runs a statement on any connection of the pool. */
  query(...args: never): unknown
  /** Takes a connection from the pool. */
  connect(...args: never): unknown
}
