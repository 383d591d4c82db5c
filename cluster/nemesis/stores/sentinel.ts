/**
 * Three machines with a Redis and a Sentinel each. The Sentinels promote a replica by themselves
 * when they miss the primary, and tell clients which node it is.
 */

import { SENTINEL_NAME, type SentinelServer, sentinelServer } from "../../stores/sentinel-server.ts"
import { inOrder, isPrimary, redis, type RedisNode, replicationOf } from "./redis.ts"
import { hosts, NODES, type StoreType, until } from "./store-type.ts"

type Machine = RedisNode & { readonly sentinelPort: number; readonly sentinel: SentinelServer }

/** When a Sentinel reports a node as missing. A busy machine must not cause failovers. */
const DOWN_MS = 5_000

export const sentinel: StoreType<Machine> = {
  ...redis,
  client: "sentinel",
  // Gateways get a URL. It names the Sentinels, whose ports follow those of their nodes.
  urlOf: (ports) =>
    `redis+sentinel://${hosts(ports.filter((_, at) => at % 2 === 1))}/${SENTINEL_NAME}`,
  async begin(directory) {
    const nodes = await redis.begin(directory)
    const primary = nodes[0]?.port ?? 0
    const machines = await Promise.all(nodes.map((node) => withSentinel(node, primary)))
    for (const { sentinel: own } of machines) {
      await until(async () =>
        String(await own.admin("SENTINEL", "CKQUORUM", SENTINEL_NAME)).startsWith(`OK ${NODES} `),
      )
    }
    return machines
  },
  async takeOver(standbys) {
    await until(async () => {
      const first = await primaryOf(standbys)
      return first !== undefined && isPrimary(await replicationOf(first))
    })
    return inOrder(standbys)
  },
  async follow(_, former) {
    await former.stop()
    await former.start()
    // Images with Sentinel do the same at each start. Without it, the node first believes that it
    // is the primary.
    const port = await former.sentinel.primary()
    if (port !== former.port) await former.admin("REPLICAOF", "127.0.0.1", String(port))
    return former
  },
  settled: inOrder,
}

async function primaryOf(machines: readonly Machine[]): Promise<Machine | undefined> {
  const port = await machines[0]?.sentinel.primary()
  return machines.find((machine) => machine.port === port)
}

async function withSentinel(node: RedisNode, primary: number): Promise<Machine> {
  const own = await sentinelServer(primary, { quorum: 2, downMs: DOWN_MS })
  const both = [node, own] as const
  return {
    ...node,
    sentinel: own,
    sentinelPort: own.port,
    async start() {
      await Promise.all(both.map((server) => server.start()))
    },
    async stop(signal) {
      await Promise.all(both.map((server) => server.stop(signal)))
    },
    signal: (signal) => both.forEach((server) => server.signal(signal)),
    async remove() {
      await Promise.all(both.map((server) => server.remove()))
    },
  }
}
