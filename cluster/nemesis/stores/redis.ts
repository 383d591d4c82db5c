/** A Redis with two replicas. The fault injector promotes a replica, as an operator would. */

import { mkdirSync } from "node:fs"
import { rm } from "node:fs/promises"
import { join } from "node:path"

import { type RedisServer, redisServer } from "../../stores/redis-server.ts"
import { hosts, type Node, NODES, type StoreType, until } from "./store-type.ts"

export type RedisNode = RedisServer & Node

export const redis: StoreType<RedisNode> = {
  option: "redis",
  megabytes: 64,
  isEqual: false,
  crash: "SIGKILL",
  urlOf: (ports) => `redis://${hosts(ports)}`,
  async begin(directory) {
    const [first, ...others] = await redisNodes(directory)
    if (first === undefined) return []
    return [first, ...(await Promise.all(others.map((other) => redis.follow(first, other))))]
  },
  async takeOver(standbys) {
    const offsets = await Promise.all(
      standbys.map(async (standby) => {
        const info = await replicationOf(standby)
        return { standby, offset: Number(/slave_repl_offset:(\d+)/.exec(info)?.[1]) }
      }),
    )
    // Redis Sentinel also chooses the replica that has received the most.
    const [first, ...others] = offsets
      .toSorted((a, b) => b.offset - a.offset)
      .map(({ standby }) => standby)
    if (first === undefined) return []
    await first.admin("REPLICAOF", "NO", "ONE")
    return [first, ...(await Promise.all(others.map((other) => redis.follow(first, other))))]
  },
  async follow(first, former) {
    await former.stop()
    await former.start()
    await former.admin("REPLICAOF", "127.0.0.1", String(first.port))
    await until(async () => isFollowing(await replicationOf(former)))
    return former
  },
  empty: (first) => first.admin("FLUSHALL"),
}

/** @param settings more of `redis.conf`, as arguments, for the node with that number. */
export function redisNodes(
  directory: string,
  settings: (at: number) => readonly string[] = () => [],
): Promise<readonly RedisNode[]> {
  const numbers = Array.from({ length: NODES }, (_, at) => at)
  return Promise.all(
    numbers.map(async (at) => {
      const data = join(directory, String(at))
      mkdirSync(data)
      const own = ["--dir", data, "--repl-diskless-sync-delay", "0"]
      const server = await redisServer(...own, ...settings(at))
      // A full disk can leave a log that Redis can't read. Operators then start Redis without it.
      const start = (): Promise<void> =>
        server.start().catch(async () => {
          await rm(join(data, "appendonlydir"), { recursive: true, force: true })
          return server.start()
        })
      return { ...server, data, start }
    }),
  )
}

export async function replicationOf(node: RedisServer): Promise<string> {
  return String(await node.admin("INFO", "replication"))
}

export function isFollowing(replication: string): boolean {
  return replication.includes("master_link_status:up")
}

export function isPrimary(replication: string): boolean {
  return replication.includes("role:master")
}

/**
 * Waits until exactly one node is the primary and the others have its data. Returns the primary
 * first.
 */
export async function inOrder<N extends RedisNode>(nodes: readonly N[]): Promise<readonly N[]> {
  let ordered: readonly N[] = nodes
  await until(async () => {
    const infos = await Promise.all(nodes.map(replicationOf))
    const first = nodes.filter((_, at) => isPrimary(infos[at] ?? ""))
    const others = nodes.filter((_, at) => isFollowing(infos[at] ?? ""))
    ordered = [...first, ...others]
    return first.length === 1 && ordered.length === nodes.length
  })
  return ordered
}
