/** Reads the multiaddrs that members exchange: a host and a TCP port. */

const PLAIN = /^\/(?:ip4|ip6|dns|dns4|dns6)\/([^/\s]{1,253})\/tcp\/(\d{1,5})$/

/** True for a plain TCP address, which every member can connect to. */
export function isPlainTcpAddress(address: string): boolean {
  return PLAIN.test(address)
}

export function parseTcpHostAndPort(
  address: string,
): { readonly host: string; readonly port: number } | null {
  const [, host, port] = PLAIN.exec(address) ?? []
  return host === undefined ? null : { host, port: Number(port) }
}

export function withPort(address: string, port: number | string): string {
  return address.replace(/\d+$/, String(port))
}
