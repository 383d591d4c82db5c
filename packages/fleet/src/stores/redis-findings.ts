/**
 * Checks what the settings of Redis mean for a login. They come from `INFO`, because managed
 * servers don't show their configuration.
 */

import type { StoreFinding } from "./fleet-store.ts"
import { findingsOf, type Verdict } from "./finding.ts"

export interface Replication {
  /** True if the server can confirm that replicas have a write. */
  readonly canWait: boolean
  /** The option `replicas`, or null if it wasn't given. */
  readonly option: number | null
  /** How many replicas must confirm a refresh lock before it is used. */
  readonly wanted: number
}

/** @param info null if the server doesn't tell. */
export function redisFindings(info: string | null, replicas: Replication): readonly StoreFinding[] {
  if (info === null) return findingsOf({ replicas: unknownReplicas(replicas) })
  const settings = new Map(
    [...info.matchAll(/^(\w+):(.*?)\r?$/gm)].map(([, name = "", value = ""]) => [name, value]),
  )
  const number = (name: string): number => Number(settings.get(name) ?? 0)
  // A backup looks like a replica without a port, but Azure Managed Redis and Redis Software list
  // their real replicas the same way.
  const portless = [...info.matchAll(/^slave\d+:.*\bport=0,/gm)].length
  return findingsOf({
    eviction: eviction(settings.get("maxmemory_policy") ?? "noeviction", number("maxmemory")),
    persistence: persistence(
      settings.get("aof_enabled") === "1",
      settings.get("aof_last_write_status") ?? "ok",
    ),
    replicas: replicas.canWait
      ? replication(number("connected_slaves"), portless, replicas)
      : unknownReplicas(replicas),
  })
}

/** True if Redis may evict a key that has no expiry. `eviction` is Dragonfly's cache mode. */
export function evictsAnyKey(policy: string): boolean {
  return policy.startsWith("allkeys-") || policy === "eviction"
}

function eviction(policy: string, bytesMax: number): Verdict {
  if (!evictsAnyKey(policy)) return [`Redis never evicts a login (${policy})`]
  const when =
    bytesMax > 0 ? `above ${Math.round(bytesMax / 1_048_576)} MiB` : "once it has a memory limit"
  const hint =
    "set maxmemory-policy to noeviction (in Dragonfly, turn off cache_mode), or use a separate Redis"
  return [`Redis may evict any login ${when} (${policy})`, hint]
}

function persistence(isLogged: boolean, lastWrite: string): Verdict {
  if (!isLogged) {
    return [
      "after a restart, Redis has lost its last writes or all of them",
      "set appendonly to yes",
    ]
  }
  if (lastWrite === "ok") return ["every write is in the append-only file"]
  return ["Redis can't write to its append-only file", "check its disk"]
}

function unknownReplicas({ canWait, option }: Replication): Verdict {
  if (!canWait) {
    const hint =
      option === 0
        ? "use a store that confirms its writes"
        : "grant the user the permission +wait. If this Redis has no WAIT " +
          "command, set `replicas` to 0, and tokens are refreshed anyway"
    return [
      "Redis confirms no writes, so a failover may lose the refresh lock, which can cause the loss of a login",
      hint,
    ]
  }
  if (option !== null && option > 0) return [`each refresh waits for ${option}`]
  const hint =
    "grant the user the permission +info, or set `replicas` to the number that a refresh must wait for"
  return [
    "Redis doesn't report how many there are, so a failover may lose " +
      "the refresh lock, which can cause the loss of a login",
    hint,
  ]
}

function replication(
  connected: number,
  portless: number,
  { option, wanted }: Replication,
): Verdict {
  if (portless > 0 && portless === connected && option === null) {
    const hint = "if this is a hosted Redis with a replica, set `replicas` to 1"
    const detail =
      `${portless} may be replicas or backups, so no refresh waits for them. A ` +
      "failover may lose the refresh lock, which can cause the loss of a login"
    return [detail, hint]
  }
  const there = option === null ? connected - portless : connected
  if (there < wanted) {
    const hint =
      "start the missing ones. If they are permanently gone, set `replicas` to the number that is enough"
    return [`a refresh waits for ${wanted}, but only ${there} are connected`, hint]
  }
  if (there === 0) {
    const hint = "add a replica, or keep its data on a disk that survives the machine"
    return ["there are none, so you lose every login if you lose the disk of Redis", hint]
  }
  if (option === 0) {
    const hint = "set `replicas` to 1 or more"
    return [
      "no refresh waits for them, so a failover may lose the refresh lock, which can cause the loss of a login",
      hint,
    ]
  }
  // New replicas count from the next refresh on.
  const needed = Math.max(wanted, 1)
  if (needed === there) {
    const hint = "add one more, so that refreshes continue after a failover"
    return [`a refresh waits for all ${there}, so nothing is refreshed while one is missing`, hint]
  }
  return [`${there} are connected, and a refresh waits for ${needed}`]
}
