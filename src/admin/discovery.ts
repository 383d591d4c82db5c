/** Finds the other members in the local network. */

export { createMdnsResponder, queryMdns } from "../io/network/mdns.ts"
export type { ReportedAddresses } from "../io/network/peer-addresses.ts"
export { localDiscovery } from "../session/devices/discovery.ts"
