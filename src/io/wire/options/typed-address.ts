/**
 * Converts addresses that users type, such as `4001` and `192.0.2.1:4001`, to multiaddrs, which
 * members use. Also finds addresses that can't be reached.
 */

import { isIP } from "node:net"

import { withoutPasteMarks } from "../../../core/base/typed.ts"

const HOST_PORT =
  /^(?:tcp:\/\/)?(?:\[([0-9a-f:.]+)\]|([a-z0-9](?:[a-z0-9.-]*[a-z0-9])?)):(\d{1,5})$/i

/** Only a port, which means every address of the machine. */
const PORT = /^(?:\*?:)?(\d{1,5})$/

/**
 * Returns the multiaddr that the user meant, or the text itself if it isn't an address. A multiaddr
 * looks like a path, so the shell of Git for Windows changes it to
 * `C:/Program Files/Git/ip4/0.0.0.0/tcp/4001` before it starts a program.
 */
export function asMultiaddr(text: string): string {
  const plain = withoutPasteMarks(text)
    .replace(/(?<=[^/])\/+$/, "")
    .replace(/^[a-z]:\/.*(?=\/ip[46]\/)/i, "")
  const [, alone] = PORT.exec(plain) ?? []
  if (alone !== undefined) return `/ip4/0.0.0.0/tcp/${alone}`
  const [, ip6, name = "", port] = HOST_PORT.exec(plain) ?? []
  if (port === undefined) return plain
  if (ip6 !== undefined) return `/ip6/${ip6}/tcp/${port}`
  if (name.toLowerCase() === "localhost") return `/ip4/127.0.0.1/tcp/${port}`
  // Keep `999.1.1.1` as an IPv4 address, so that it is rejected as one. It isn't a name.
  return /^[\d.]+$/.test(name) ? `/ip4/${name}/tcp/${port}` : `/dns/${name}/tcp/${port}`
}

/** Returns the reason why a multiaddr can't be connected to, or null if it may be possible. */
export function addressProblem(address: string): string | null {
  const [, family = "", host = "", , port] = address.split("/")
  const version = family === "ip4" ? 4 : family === "ip6" ? 6 : 0
  if (version !== 0 && isIP(host) !== version)
    return `${host} isn't an ${family.replace("ip", "IPv")} address`
  if (host === "0.0.0.0" || host === "::")
    return `${host} is only for listening; specify an address of the device`
  return Number(port) === 0
    ? "port 0 is only for listening; specify the port on which the device listens"
    : null
}
