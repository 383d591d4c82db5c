/**
 * The network between the members. There is a proxy for each direction of each pair, so that a
 * member can be cut off from the others while it still reaches the authorization server.
 */

import { freePorts } from "../free-port.ts"
import { type Proxy, startProxy } from "../proxy.ts"
import type { Detours } from "../port-redirect.ts"

export interface Links {
  /**
   * Returns the address at which `from` reaches `to`. If both are the same, the address at which
   * the member listens.
   */
  address(from: string, to: string): string
  /** Leads this member's connections to the others through the proxies. */
  detours(from: string): Detours
  /** Resets all connections of this member with the others, and every new one. */
  cut(name: string): void
  heal(name: string): void
  /** Returns the proxies between this member and the others. `from` is the member that connects. */
  of(name: string): readonly Link[]
  close(): Promise<void>
}

export interface Link {
  readonly from: string
  readonly to: string
  readonly proxy: Proxy
}

const HOST = "127.0.0.1"

export function loopback(port: number): string {
  return `/ip4/${HOST}/tcp/${port}`
}

export async function startLinks(names: readonly string[]): Promise<Links> {
  const free = await freePorts(names.length)
  const ports = new Map(names.map((name, at) => [name, free[at] ?? 0]))
  const links: readonly Link[] = await Promise.all(
    names
      .flatMap((from) => names.filter((to) => to !== from).map((to) => ({ from, to })))
      .map(async ({ from, to }) => ({
        from,
        to,
        proxy: await startProxy({ target: { host: HOST, port: ports.get(to) ?? 0 } }),
      })),
  )
  const of = (name: string): readonly Link[] =>
    links.filter(({ from, to }) => from === name || to === name)
  return {
    address(from, to) {
      const link = links.find((one) => one.from === from && one.to === to)
      return loopback(link?.proxy.port ?? ports.get(to) ?? 0)
    },
    detours: (from) =>
      Object.fromEntries(
        links
          .filter((link) => link.from === from)
          .map(({ proxy, to }) => [ports.get(to) ?? 0, proxy.port]),
      ),
    of,
    cut: (name) => of(name).forEach(({ proxy }) => proxy.cut()),
    heal: (name) => of(name).forEach(({ proxy }) => proxy.heal()),
    close: async () => {
      await Promise.all(links.map(({ proxy }) => proxy.close()))
    },
  }
}
