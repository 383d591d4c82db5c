/** A three-node etcd with its default settings, to compare with quorate's Raft in the same run. */

import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { freePort } from "../cluster/free-port.ts"
import { type Daemon, daemon } from "../cluster/stores/daemon.ts"
import { isThere } from "../test/external/programs.ts"
import { print } from "./table.ts"
import { packetsOf } from "./traffic.ts"

const NODES = 3
/** etcd forwards a write to the dead leader and waits for seconds, so a client has to retry. */
const RETRY_MS = 50
const FAILOVER_MS_MAX = 30_000
const RESTING_MS = 1_500

interface Node {
  readonly url: string
  readonly peerPort: number
  readonly process: Daemon
}

interface Status {
  readonly leader: string
  readonly header: { readonly member_id: string }
}

/**
 * Returns the times from killing the leader until a write is committed, in ms. Null without etcd.
 */
export function etcdFailovers(rounds: number): Promise<readonly number[] | null> {
  return withEtcd(async (nodes) => {
    const times: number[] = []
    for (let round = 0; round < rounds; round += 1) {
      await pause(RESTING_MS)
      const statuses = await Promise.all(nodes.map(statusOf))
      const leader = nodes[statuses.findIndex((one) => one.leader === one.header.member_id)]
      const follower = nodes.find((node) => node !== leader)
      if (leader === undefined || follower === undefined) throw new Error("etcd has no leader")
      await leader.process.stop("SIGKILL")
      const startedAt = performance.now()
      while (!(await writes(follower))) {
        if (performance.now() - startedAt > FAILOVER_MS_MAX) throw new Error("etcd elects nobody")
      }
      times.push(performance.now() - startedAt)
      await leader.process.start()
    }
    return times
  })
}

/** Returns how many packets with data the idle nodes exchange in that time. Null without etcd. */
export function etcdIdlePackets(ms: number): Promise<number | null> {
  return withEtcd(async (nodes) => {
    const ports = nodes.map(({ peerPort }) => peerPort)
    await pause(RESTING_MS)
    const before = packetsOf(ports).filled
    await pause(ms)
    return packetsOf(ports).filled - before
  })
}

async function withEtcd<T>(work: (nodes: readonly Node[]) => Promise<T>): Promise<T | null> {
  if (!isThere("etcd")) {
    print("  (without etcd, which is not installed)")
    return null
  }
  const directory = mkdtempSync(join(tmpdir(), "quorate-etcd-"))
  const ports: (readonly [client: number, peer: number])[] = []
  while (ports.length < NODES) ports.push([await freePort(), await freePort()])
  const urlOf = (port: number): string => `http://127.0.0.1:${port}`
  const cluster = ports.map(([, peer], at) => `node${at}=${urlOf(peer)}`).join()
  const nodes = ports.map(([client, peerPort], at): Node => {
    const [url, peerUrl] = [urlOf(client), urlOf(peerPort)]
    const args = [
      ["--name", `node${at}`, "--data-dir", join(directory, `node${at}`), "--logger", "zap"],
      ["--listen-client-urls", url, "--advertise-client-urls", url],
      ["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
      ["--initial-cluster", cluster],
    ].flat()
    const ready = (): Promise<Status> => statusOf({ url })
    return { url, peerPort, process: daemon({ command: "etcd", args, cwd: directory, ready }) }
  })
  try {
    await Promise.all(nodes.map((node) => node.process.start()))
    return await work(nodes)
  } finally {
    await Promise.all(nodes.map((node) => node.process.stop()))
    rmSync(directory, { recursive: true, force: true })
  }
}

async function statusOf({ url }: Pick<Node, "url">): Promise<Status> {
  const response = await fetch(`${url}/v3/maintenance/status`, { method: "POST", body: "{}" })
  if (!response.ok) throw new Error(`etcd responded with ${response.status}`)
  return (await response.json()) as Status
}

async function writes({ url }: Node): Promise<boolean> {
  const body = JSON.stringify({ key: btoa("key"), value: btoa("value") })
  const request = { method: "POST", body, signal: AbortSignal.timeout(RETRY_MS) }
  return fetch(`${url}/v3/kv/put`, request).then(
    ({ ok }) => ok,
    () => false,
  )
}
