/** The public types for logins that a fleet shares through a store. */

import type { PostgresPool } from "./stores/postgres-pool.ts"
import type { RedisClient } from "./stores/redis-link.ts"
import type { FleetKey } from "./secret.ts"
import type { WriteLog } from "#internal/core/ports/log"
import type { ProviderOptions } from "#internal/io/wire/options/session"
import type { GetTokenOptions, Session, Token } from "#api/types"

export type { FleetKey } from "./secret.ts"

/** The store that holds the logins of a fleet. Set one of `redis`, `postgres` and `etcd`. */
export interface FleetStoreOptions {
  /**
   * A URL that starts with `redis://` or `rediss://`, or your own client from `ioredis` or `redis`.
   * For Redis Sentinel: `redis+sentinel://HOST:26379,HOST:26379/NAME`.
   */
  readonly redis?: string | RedisClient | undefined
  /** A URL that starts with `postgres://`, or your own `Pool` from `pg`. */
  readonly postgres?: string | PostgresPool | undefined
  /** A URL that starts with `https://` or `http://`. Separate several members with commas. */
  readonly etcd?: string | undefined
  /**
   * The prefix of all names in the store: 1 to 32 characters of `a-z`, `0-9` and `_`, starting with
   * a letter.
   *
   * @defaultValue "quorate"
   */
  readonly prefix?: string | undefined
  /**
   * Redis only: how many replicas must acknowledge the refresh lock before it is used. `0` also
   * accepts a Redis that has neither an append-only file nor a replica, whose crash loses the
   * login.
   *
   * @defaultValue enough to form a majority with the primary, based on the highest number of
   *   replicas that were ever connected at once
   */
  readonly replicas?: number | undefined
  /**
   * Redis only: use a Redis that may evict the login, or that has neither an append-only file nor a
   * replica. Refreshes still wait for the replicas that there are.
   *
   * @defaultValue false
   */
  readonly acceptDataLoss?: boolean | undefined
  /** PostgreSQL only: a direct URL for `LISTEN`, if `postgres` goes through a pooler. */
  readonly listen?: string | undefined
  /**
   * The absolute path of a local directory. The refresh worker journals each response there,
   * encrypted, in case this process is killed. The fleet's processes on one machine can share the
   * directory. With `false`, a response is lost if its process ends.
   *
   * @defaultValue a private folder in the user's state directory, or else in the temporary one
   */
  readonly spool?: string | false | undefined
}

/** Options for a process that shares a login through a store instead of a cluster. */
export interface FleetSessionOptions {
  readonly cluster: FleetStoreOptions & {
    /** The name of the login, 1 to 128 characters. @defaultValue "default" */
    readonly account?: string | undefined
  }
  /**
   * The source of the fleet's key, which is 32 bytes in base64: `env:NAME`, `file:/PATH`, or
   * `command:/PATH` for a program that prints it. If you pass a list, the first key encrypts, and
   * any of them can decrypt.
   */
  readonly key: FleetKey | readonly FleetKey[]
  /** Required for the first login. */
  readonly provider?: ProviderOptions | undefined
  /**
   * See {@link SessionOptions.lastResort}.
   *
   * @defaultValue a process resends only its own requests, because another process may have
   *   received the response to its request
   */
  readonly lastResort?: "ask" | "resend" | undefined
  /** See {@link SessionOptions.origins}. */
  readonly origins?: readonly (string | URL)[] | undefined
  /** See {@link SessionOptions.failFast}. */
  readonly failFast?: boolean | undefined
  /** See {@link SessionOptions.log}. */
  readonly log?: WriteLog | undefined
}

/** Options for a process that uses many accounts. */
export interface AccountsOptions extends Omit<FleetSessionOptions, "cluster"> {
  /** The store that holds the logins. */
  readonly cluster: FleetStoreOptions
}

/** Many logins that share one connection to the store. An unused account uses no resources. */
export interface Accounts {
  /**
   * The same as {@link Session.getToken}, for the account with that name.
   *
   * @throws the same errors, and QuorateError `INVALID_OPTIONS` if the name is empty or longer than
   *   128 characters.
   */
  getToken(account: string, options?: GetTokenOptions): Promise<Token>
  /**
   * Returns the account's session, to log in and out or to receive events. All callers get the same
   * session until it is closed.
   */
  open(account: string): Promise<Session>
  /** Closes all accounts. Waits up to 120 s for the responses to refreshes in progress. */
  close(): Promise<void>
}
