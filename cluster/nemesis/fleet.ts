/** What the processes of a fleet share in a run: a store with its standbys, and a spool. */

import { chmodSync, existsSync, mkdirSync, mkdtempSync, readdirSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { fleetKeys } from "../../packages/fleet/src/member/fleet-key.ts"
import { profileDirectory } from "../../src/io/machine/profile.ts"
import { type Pooler, pooler } from "../stores/pooler.ts"
import { SENTINEL_NAME } from "../stores/sentinel-server.ts"
import type { FleetStore } from "../harness/protocol.ts"
import { programOf } from "../programs.ts"
import { mountDisk } from "./disk.ts"
import { Store, type StoreLink } from "./store-faults.ts"
import { type StoreKind, STORES } from "./stores/kinds.ts"
import type { StoreType } from "./stores/store-type.ts"
import type { Ground, WorldOptions } from "./world.ts"

const KEY = Buffer.alloc(32, 7)
const REMOVED = { recursive: true, force: true, maxRetries: 5 } as const

/** @param gateways the profiles whose process uses the login through its own gateway. */
export function fleetGround(
  kind: StoreKind,
  profiles: readonly string[],
  gateways: readonly string[],
): WorldOptions["ground"] {
  const type: StoreType = STORES[kind]
  return async (provider): Promise<Ground> => {
    process.env["QUORATE_KEY"] = KEY.toString("base64")
    const root = mkdtempSync(join(tmpdir(), "quorate-fleet-"))
    // PostgreSQL runs as another user.
    chmodSync(root, 0o711)
    const directory = join(root, "store")
    mkdirSync(directory)
    const disk = mountDisk(directory, type.megabytes)
    const remove = async (): Promise<void> => {
      disk.unmount()
      await rm(root, REMOVED)
    }
    const beginning = Store.begin(type, profiles, disk, root)
    const store = await beginning.catch(async (error: unknown) => {
      await remove()
      throw error
    })
    const pool = kind === "pgbouncer" ? await poolTo(store.links) : null
    const program = programOf("packages/cli/src/entry.ts")
    const { identity } = fleetKeys([new Uint8Array(KEY)])
    // All processes run on one machine, so they share its spool.
    const spool = join(root, "spool")
    const storeOf = (profile: string): FleetStore => {
      const links = store.linksOf(profile)
      return {
        type: type.option,
        url:
          pool === null ? type.urlOf(links.map(({ proxy }) => proxy.port)) : poolUrl(pool, profile),
        gateway: gateways.includes(profile) ? program : null,
        ...clientOf(type, store, links),
      }
    }
    return {
      links: { of: (profile) => store.linksOf(profile) },
      disk,
      strikeStore: (how) => store.strike(how),
      opening: (profile) => ({ profile: spool, provider, store: storeOf(profile) }),
      directories() {
        const names = existsSync(spool) ? readdirSync(spool) : []
        return names.map((name) => profileDirectory(join(spool, name)))
      },
      identity: () => identity,
      async close() {
        await pool?.remove()
        await store.close()
        await remove()
      },
    }
  }
}

function clientOf(
  { client }: StoreType,
  { entrances }: Store,
  links: readonly StoreLink[],
): Pick<FleetStore, "client"> {
  if (client === undefined) return {}
  const reachedAt = Object.fromEntries(links.map(({ port, proxy }) => [port, proxy.port]))
  const ports = entrances.map((port) => reachedAt[port] ?? port)
  return { client: { type: client, name: SENTINEL_NAME, ports, reachedAt } }
}

/**
 * PgBouncer connects to PostgreSQL through the proxies. It has one database for each process.
 */
function poolTo(links: readonly StoreLink[]): Promise<Pooler> {
  const ports = links.map(({ from, proxy }) => [databaseOf(from), proxy.port] as const)
  return pooler(ports[0]?.[1] ?? 0, Object.fromEntries(ports))
}

function poolUrl({ port }: Pooler, profile: string): string {
  return `postgres://ada@127.0.0.1:${port}/${databaseOf(profile)}`
}

function databaseOf(profile: string): string {
  return profile.replace(" ", "_")
}
