/** A {@link RefreshStore} in Redis, through the application's ioredis or node-redis client. */

import type { RefreshStore } from "../types.ts"

const PREFIX = "refresh-once:"
/** Redis runs a script atomically. No record is empty, so "" stands for a missing key. */
const COMPARE_AND_SET = `if (redis.call("GET", KEYS[1]) or "") ~= ARGV[1] then return 0 end
redis.call("SET", KEYS[1], ARGV[2], "PX", ARGV[3])
return 1`

export interface RedisClient {
  get(key: string): Promise<string | Uint8Array | null>
  eval(script: string, ...args: readonly unknown[]): Promise<unknown>
}

export function redisStore(client: RedisClient, library: "ioredis" | "node-redis"): RefreshStore {
  return {
    // node-redis can be configured to return buffers.
    get: async (key) => (await client.get(PREFIX + key))?.toString() ?? null,
    async compareAndSet(key, expected, value, ttlMs) {
      const args = [expected ?? "", value, String(ttlMs)]
      const reply = await (library === "ioredis"
        ? client.eval(COMPARE_AND_SET, 1, PREFIX + key, ...args)
        : client.eval(COMPARE_AND_SET, { keys: [PREFIX + key], arguments: args }))
      return Number(reply) === 1
    },
  }
}
