/** A `RefreshStore` in Redis, through the application's ioredis or node-redis client. */

import { CONNECTIONS, type Store } from "./types.ts"

const PREFIX = "refresh-once:"
/** Redis runs a script atomically. No record is empty, so "" stands for a missing key. */
const COMPARE_AND_SET = `if (redis.call("GET", KEYS[1]) or "") ~= ARGV[1] then return 0 end
redis.call("SET", KEYS[1], ARGV[2], "PX", ARGV[3])
return 1`

export interface RedisClient {
  get(key: string): Promise<string | Uint8Array | null>
  eval(script: string, ...args: readonly unknown[]): Promise<unknown>
  /** Only in ioredis. */
  call(...command: readonly string[]): Promise<unknown>
  /** With this signature only in node-redis. */
  sendCommand(command: readonly string[]): Promise<unknown>
}

export function redisStore(client: RedisClient, library: "ioredis" | "node-redis"): Store {
  /** An ID alone could name another connection, after a restart or on another node. */
  const connectionFrom = async (...command: readonly string[]): Promise<string | undefined> => {
    const reply = await (library === "ioredis"
      ? client.call(...command)
      : client.sendCommand(command))
    return /^id=(\d+) addr=(\S+)/.exec(String(reply))?.slice(1).join("/")
  }
  return {
    [CONNECTIONS]: {
      own: () => connectionFrom("CLIENT", "INFO"),
      isOpen: async (name) =>
        (await connectionFrom("CLIENT", "LIST", "ID", String(parseInt(name)))) === name,
    },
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
