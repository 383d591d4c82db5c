/** The TCP ports on which the members listen, as far as a profile knows them. */

import { createHash } from "node:crypto"

import { quote } from "../../../core/base/errors.ts"
import { publicKeyFromMemberId } from "../../../core/refresh/state/member-id.ts"
import type { AdviceStatus } from "../../../core/status/advice-types.ts"
import { absentDevices } from "../../../core/status/devices.ts"
import { isLoopbackAddress } from "../../../io/crypto/ticket.ts"

/** Below the ports that systems give to outgoing connections. */
const PORTS = { first: 20_000, count: 12_000 }
/** A hint names the ports of at most this many other devices. */
const NAMED_MAX = 3

/**
 * Always the same port for the same member. Other devices then find it where it was, even if it was
 * restored from a time when it had no other device.
 */
export function firstPort(key: string): string {
  const number = createHash("sha256").update(key).digest().readUInt32BE()
  return String(PORTS.first + (number % PORTS.count))
}

export interface KnownPorts {
  /** Where this member listens, or will once it has a peer. */
  readonly own: readonly string[]
  /** By each member's public key. */
  readonly others: ReadonlyMap<string, readonly string[]>
}

export const NO_PORTS: KnownPorts = { own: [], others: new Map() }

/** Leaves out loopback, where no firewall interferes. */
export function portsOf(addresses: readonly string[]): readonly string[] {
  const outside = addresses.filter((address) => !isLoopbackAddress(address))
  return [...new Set(outside.flatMap((address) => /\/tcp\/(\d+)$/.exec(address)?.[1] ?? []))]
}

/** Returns null if every device is connected, or if none listens beyond its own machine. */
export function firewallHint(
  status: Pick<AdviceStatus, "members">,
  { others, own }: KnownPorts,
): string | null {
  const absent = absentDevices(status)
  const there = absent
    .map(({ id, name }) => [others.get(publicKeyFromMemberId(id)) ?? [], quote(name)] as const)
    .filter(([ports]) => ports.length > 0)
    .slice(0, NAMED_MAX)
  const here = own.length === 0 || absent.length === 0 ? [] : [[own, "this device"] as const]
  const places = [...there, ...here].map(
    ([ports, name]) => `port ${ports.join(" and ")} on ${name}`,
  )
  if (places.length === 0) return null
  return `A firewall may block the connection: allow incoming TCP ${places.join(", and ")}.`
}
