/**
 * Names the network that this machine is in. If a server rejects requests from a network, other
 * devices in the same network don't have to try, but a device elsewhere can.
 *
 * The name is a hash of the subnets. So two devices in one office have the same name, and a VPN
 * changes it. A café and a home can have the same private subnet, and then they have the same name.
 * In that case the device elsewhere doesn't try earlier than it would without names.
 */

import { hash } from "node:crypto"
import type { NetworkInterfaceInfo } from "node:os"

import { networkName } from "../wire/released-failures.ts"
import { externalAddresses } from "./interfaces.ts"

/**
 * Returns null if this machine isn't connected to a network.
 *
 * @param key a key of the cluster. It prevents others from finding out the subnets from the name.
 */
export function currentNetwork(key: string): string | null {
  const subnets = externalAddresses().map(subnetOf)
  if (subnets.length === 0) return null
  const text = [key, ...new Set(subnets.toSorted())].join("\n")
  return networkName(hash("sha256", text))
}

function subnetOf({ address, family, netmask }: NetworkInterfaceInfo): string {
  // Leave out the second half of an IPv6 address, because it is the device's own and may change
  // every day.
  if (family === "IPv6") return address.split(":").slice(0, 4).join(":")
  const masks = netmask.split(".").map(Number)
  return address
    .split(".")
    .map((part, at) => Number(part) & (masks[at] ?? 255))
    .join(".")
}
