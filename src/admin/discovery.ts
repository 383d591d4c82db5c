/** Finds the other members in the local network. */

export { createMdnsResponder, queryMdns } from "../io/network/mdns.ts"
export { inviterAddresses, localDiscovery } from "../session/devices/discovery.ts"
