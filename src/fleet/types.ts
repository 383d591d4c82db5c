/** The public types for logins that a fleet shares through a store. */

import type { PostgresPool } from "./stores/postgres-pool.ts"
import type { RedisClient } from "./stores/redis-link.ts"
import type { FleetKey } from "../io/machine/keys/fleet-secret.ts"
import type { WriteLog } from "../core/ports/log.ts"
import type { ProviderOptions } from "../io/wire/options/session.ts"
import type { GetTokenOptions, Session, Token } from "../session/types.ts"

export type { FleetKey } from "../io/machine/keys/fleet-secret.ts"

/** The store that keeps the logins of a fleet. Name one of `redis`, `postgres` and `etcd`. */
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
   * All names in the store start with this. 1 to 32 of `a-z`, `0-9` and `_`, starting with a
   * letter.
   *
   * @defaultValue "quorate"
   */
  readonly prefix?: string | undefined
  /**
   * Redis only: how many replicas must confirm a turn before it is used.
   *
   * @defaultValue enough to be a majority together with the primary, counting the most replicas
   *   that were ever connected at one time
   */
  readonly replicas?: number | undefined
  /** PostgreSQL only: a direct URL for `LISTEN`, if `postgres` leads through a pooler. */
  readonly listen?: string | undefined
  /**
   * Absolute path of a directory on this machine. A separate process keeps the answer to each
   * refresh there, encrypted, in case this process is killed. Processes of one machine can share
   * the directory.
   *
   * @defaultValue none, so an answer is lost if its process is killed
   */
  readonly spool?: string | undefined
}

/** For processes that share a login through a store, without devices. */
export interface FleetSessionOptions {
  readonly cluster: FleetStoreOptions & {
    /** The name of the login, 1 to 128 characters. @defaultValue "default" */
    readonly account?: string | undefined
  }
  /**
   * Where to find the fleet's key, which is 32 bytes in base64: `env:NAME`, `file:/PATH`, or
   * `command:/PATH` for a program that prints it. In a list, the first key encrypts, and every key
   * decrypts.
   */
  readonly key: FleetKey | readonly FleetKey[]
  /** Needed for the first login. */
  readonly provider?: ProviderOptions | undefined
  /**
   * The same as for a session with a profile.
   *
   * @defaultValue a process sends again only what it has sent itself, because another one may have
   *   the answer
   */
  readonly lastResort?: "ask" | "resend" | undefined
  /** The same as for a session with a profile. */
  readonly log?: WriteLog | undefined
}

/** For a process that uses many accounts. */
export interface AccountsOptions extends Omit<FleetSessionOptions, "cluster"> {
  readonly cluster: FleetStoreOptions
}

/** Many logins over one connection to the store. An unused account costs nothing. */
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
  /** Waits for the answers to refreshes in progress, up to 120 s. */
  close(): Promise<void>
}
