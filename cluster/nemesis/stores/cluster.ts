/**
 * A Redis Cluster of three primaries. All logins are on the first one, which has two replicas. The
 * other two primaries only vote when a replica takes over.
 */

import { freePorts } from "../../free-port.ts"
import { redisServer } from "../../stores/redis-server.ts"
import { inOrder, isPrimary, redis, redisNodes, type RedisNode, replicationOf } from "./redis.ts"
import { type StoreType, until } from "./store-type.ts"

/** When the other nodes report a node as missing. A busy machine must not cause failovers. */
const DOWN_MS = "5000"
const SLOT_MAX = 16_383

export const cluster: StoreType<RedisNode> = {
  ...redis,
  client: "cluster",
  // Gateways get a URL. It names one node, which leads to the others.
  urlOf: (ports) => redis.urlOf(ports.slice(0, 1)),
  async begin(directory) {
    const busPorts = await freePorts(5)
    const settings = (at: number): readonly string[] =>
      Object.entries({
        "--cluster-enabled": "yes",
        "--cluster-node-timeout": DOWN_MS,
        "--cluster-port": String(busPorts[at]),
        // This file isn't on the small disk, because a node that can't write it ends.
        "--cluster-config-file": `${directory}-node-${at}.conf`,
      }).flat()
    const nodes = await redisNodes(directory, settings)
    const voters = await Promise.all([3, 4].map((at) => redisServer(...settings(at))))
    const [first, ...others] = nodes
    if (first === undefined) return []
    // Only a primary with slots has a vote. The slot of the logins isn't one of these two.
    await voters[0]?.admin("CLUSTER", "ADDSLOTS", "0")
    await voters[1]?.admin("CLUSTER", "ADDSLOTS", String(SLOT_MAX))
    await first.admin("CLUSTER", "ADDSLOTSRANGE", "1", String(SLOT_MAX - 1))
    const all = [...nodes, ...voters]
    for (const [at, { port }] of all.entries()) {
      if (at > 0)
        await first.admin("CLUSTER", "MEET", "127.0.0.1", String(port), String(busPorts[at]))
    }
    for (const node of all) {
      const known = new RegExp(`state:ok[^]*known_nodes:${all.length}`)
      await until(async () => known.test(String(await node.admin("CLUSTER", "INFO"))))
    }
    const id = String(await first.admin("CLUSTER", "MYID"))
    for (const other of others) await other.admin("CLUSTER", "REPLICATE", id)
    const remove = async (): Promise<void> => {
      await Promise.all([first, ...voters].map((node) => node.remove()))
    }
    return inOrder([{ ...first, remove }, ...others])
  },
  async takeOver(standbys) {
    await until(async () => (await Promise.all(standbys.map(replicationOf))).some(isPrimary))
    return inOrder(standbys)
  },
  async follow(_, former) {
    await former.stop()
    await former.start()
    return former
  },
  settled: inOrder,
}
