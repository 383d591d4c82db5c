/** Turns the `store` option into a {@link RefreshStore}. */

import type { RefreshStore } from "../types.ts"
import { memoryStore } from "./memory.ts"
import { postgresStore } from "./postgres.ts"
import { type RedisClient, redisStore } from "./redis.ts"
import type { PostgresPool } from "./reserving-pool.ts"
import type { Store } from "./types.ts"

/** Clients are recognized by their methods, so that this package depends on none of them. */
export function resolveStore(store: unknown): Store {
  const has = (...methods: readonly string[]): boolean =>
    methods.every((name) => typeof Reflect.get(Object(store), name) === "function")
  if (store === "memory") return memoryStore()
  if (has("get", "compareAndSet")) return store as RefreshStore
  if (has("get", "eval", "defineCommand")) return redisStore(store as RedisClient, "ioredis")
  if (has("get", "eval", "evalSha")) return redisStore(store as RedisClient, "node-redis")
  if (has("query", "connect")) return postgresStore(store as PostgresPool)
  // The value isn't quoted: it may be a connection URL with a password.
  throw new TypeError(
    'refreshOnce: store must be an ioredis or node-redis client, a pg pool, "memory", or an ' +
      `object with the methods get and compareAndSet${has("then") ? ". Await it first" : ""}.`,
  )
}
