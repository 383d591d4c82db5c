/**
 * Lists this machine's IP addresses, ordered by how likely another device is to reach them. The
 * order matters because a code has room for one address, a ticket for eight and a hello for
 * sixteen, and a developer's laptop often has more.
 */

import { networkInterfaces, type NetworkInterfaceInfo } from "node:os"

import { tryOrNull } from "../../core/base/errors.ts"
import { isLoopback } from "../../core/oauth/loopback.ts"

export type Interfaces = ReturnType<typeof networkInterfaces>

const RANK = { public: 0, lan: 1, vpn: 2, gateway: 3, bridge: 4, proxy: 5, loopback: 6 } as const
const DIRECT: readonly number[] = [RANK.public, RANK.lan, RANK.gateway]

const VPN_NAME = /^(?:u?tun|tap|wg|zt|ppp|ipsec|nordlynx)|tailscale|wireguard|zerotier|vpn|warp/i
/** The tunnel of a local proxy such as Clash or sing-box, which leads to no other machine. */
const PROXY_NAME = /^meta$|clash|mihomo|sing-?(?:box|tun)/i
/** RFC 2544 and the reserved 240.0.0.0/4. Such tunnels use them because the internet doesn't. */
const UNROUTED = /^(?:198\.1[89]|24\d|25[0-5])\./
/** The host side of container and VM networks. A plain `br0` is usually the LAN itself. */
const BRIDGE_NAME =
  /^(?:docker|br-[0-9a-f]{12}|virbr|vboxnet|vmnet|lx[cd]br|incusbr|podman|cni|flannel|cali|veth[0-9a-f]|bridge\d{3})|\((?:WSL|Default Switch|nat)|VMware|VirtualBox/i
/** RFC 1918. */
const PRIVATE = /^(?:10\.|172\.(?:1[6-9]|2\d|3[01])\.|192\.168\.)/
/** RFC 6598, which Tailscale and similar VPNs use. */
const SHARED = /^100\.(?:6[4-9]|[7-9]\d|1[01]\d|12[0-7])\./
/**
 * Such an address is only valid on one link, and doesn't say which. 192.0.0.0/29 is the link to a
 * machine's own translator in a network that has only IPv6 (464XLAT, RFC 7335).
 */
const LINK_LOCAL = /^(?:169\.254\.|192\.0\.0\.[0-7]$|fe80:)/i
const LOOPBACK = /^(?:127\.|::1$)/
const WILDCARDS: Readonly<Record<string, { family: string; loopback: string }>> = {
  "0.0.0.0": { family: "IPv4", loopback: "127.0.0.1" },
  "::": { family: "IPv6", loopback: "::1" },
}

/** `os.networkInterfaces()` throws in sandboxes, on Android and under `RestrictAddressFamilies`. */
const systemInterfaces = (): Interfaces => tryOrNull(() => networkInterfaces()) ?? {}

/** Returns the addresses with which this machine is in a network, best first. Never throws. */
export function externalAddresses(
  interfaces: Interfaces = systemInterfaces(),
): readonly NetworkInterfaceInfo[] {
  return Object.values(interfaces)
    .flatMap((all = []) => all)
    .filter(({ address, internal }) => !internal && !LINK_LOCAL.test(address))
    .toSorted((a, b) => rankOf(a.address, interfaces) - rankOf(b.address, interfaces))
}

/** False if the server is on another machine, and this one is in no network. True if unknown. */
export function hasNetworkFor(
  server: string | undefined,
  interfaces: Interfaces = systemInterfaces(),
): boolean {
  const host = tryOrNull(() => new URL(server ?? "").hostname)
  if (host === null || isLoopback(host) || Object.keys(interfaces).length === 0) return true
  return externalAddresses(interfaces).length > 0
}

/**
 * Returns the multiaddrs at which others can dial these listeners, best first. A wildcard stands
 * for every current address of its family.
 */
export function dialableAddresses(
  listen: readonly string[],
  interfaces: Interfaces = systemInterfaces(),
): readonly string[] {
  const external = externalAddresses(interfaces)
  const expanded = listen.flatMap((multiaddr) => {
    const wildcard = WILDCARDS[hostOf(multiaddr)]
    if (wildcard === undefined) return [multiaddr]
    const hosts = external.filter(({ family }) => family === wildcard.family)
    return [...hosts.map(({ address }) => address), wildcard.loopback].map((host) =>
      multiaddr.split("/").with(2, host).join("/"),
    )
  })
  return [...new Set(expanded)].toSorted(
    (a, b) => rankOf(hostOf(a), interfaces) - rankOf(hostOf(b), interfaces),
  )
}

/** True if the machine's network has IPv6, and its IPv4 addresses are all of VPNs or local. */
export function hasOnlyIpv6(interfaces: Interfaces = systemInterfaces()): boolean {
  const direct = externalAddresses(interfaces).filter(({ address }) =>
    DIRECT.includes(rankOf(address, interfaces)),
  )
  return direct.length > 0 && direct.every(({ family }) => family === "IPv6")
}

/**
 * Returns the IPv6 listener that the default address needs in a network without IPv4. Null if none
 * is needed, or if the user has chosen the addresses.
 */
export function ipv6Fallback(listen: readonly string[], interfaces?: Interfaces): string | null {
  const isDefault = listen.length === 1 && listen[0] === "/ip4/0.0.0.0/tcp/0"
  return isDefault && hasOnlyIpv6(interfaces) ? "/ip6/::/tcp/0" : null
}

/** True if dialling the multiaddr leads to this machine, whichever machine announced it. */
export function isOwnAddress(multiaddr: string): boolean {
  const host = hostOf(multiaddr)
  return LOOPBACK.test(host) || externalAddresses().some(({ address }) => address === host)
}

const hostOf = (multiaddr: string): string => multiaddr.split("/")[2] ?? ""

function rankOf(host: string, interfaces: Interfaces): number {
  if (LOOPBACK.test(host)) return RANK.loopback
  const [name = ""] =
    Object.entries(interfaces).find(([, all = []]) => all.some((one) => one.address === host)) ?? []
  if (PROXY_NAME.test(name) || UNROUTED.test(host)) return RANK.proxy
  if (BRIDGE_NAME.test(name)) return RANK.bridge
  if (VPN_NAME.test(name) || SHARED.test(host)) return RANK.vpn
  // Even a global IPv6 address is usually behind a router's firewall.
  if (host.includes(":")) return RANK.lan
  if (!PRIVATE.test(host)) return RANK.public
  // A machine that is the gateway of a private subnet usually hosts that subnet, under any name.
  return host.endsWith(".1") ? RANK.gateway : RANK.lan
}
