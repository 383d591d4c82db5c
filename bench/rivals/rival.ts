/**
 * What an application could use instead of quorate to make sure that only one of its processes
 * refreshes. Measurements run these ways beside quorate, in the same processes and minutes. Of all
 * of them only `careful` can tell after a crash whether the refresh token was sent.
 */

export interface RivalPlace {
  /**
   * `alone`: the process refreshes for itself and shares nothing. `careful`: a broker that sends
   * its requests through a `Carrier`.
   */
  readonly type: "alone" | "broker" | "careful" | "sqlite" | "redis"
  /**
   * The socket of the broker, the file of the database or the URL of Redis. For `alone`, the
   * refresh token.
   */
  readonly at: string
  readonly tokenUrl: string
  readonly clientId: string
}

export const RIVAL_NAMES: Readonly<Record<RivalPlace["type"], string>> = {
  alone: "Bare request",
  broker: "Broker",
  careful: "Crash-safe broker",
  sqlite: "SQLite lock",
  redis: "Redis lock",
}

/** One process's access to the shared login. */
export interface Rival {
  /** Resolves when this process has a newer token than before the call. */
  refresh(): Promise<unknown>
}
