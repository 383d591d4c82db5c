/** The addresses on this machine to which the browser may bring the result of a login. */

import { hash } from "node:crypto"

import type { RedirectChoice } from "./remote-name.ts"

/**
 * Everything that distinguishes a login from others at the same server, without the client's
 * secret.
 */
export function loginIdentityOptions(options: RedirectChoice): RedirectChoice {
  const { account, callbackPath, client, host, metadataUrl, parameters, port, resource, url } =
    options
  const own = client && { clientId: client.clientId }
  return { account, callbackPath, client: own, host, metadataUrl, parameters, port, resource, url }
}

/** These ports are free for programs. Systems use the ports above them for outgoing connections. */
const PORTS = { first: 3_335, count: 45_816 }
/** Browsers refuse to open these ports (Fetch Standard, "Port blocking"). */
const BLOCKED = new Set([
  3_659, 4_045, 4_190, 5_060, 5_061, 6_000, 6_566, 6_665, 6_666, 6_667, 6_668, 6_669, 6_679, 6_697,
  10_080,
])
/** How many ports to try, because another program may use one of them. */
const TRIES = 3

/**
 * Servers compare a registered address exactly. So each remote server has its own ports, which are
 * the same at each login. A client that the user registered has one address. Its port, host and
 * path are those of mcp-remote 0.15.1, so that existing registrations still work. Only a port that
 * browsers refuse is replaced, because no login can come back to it.
 */
export function redirectUris(choice: RedirectChoice): readonly string[] {
  const { callbackPath = "/oauth/callback", client, metadataUrl, port } = choice
  const isRegistered = client !== undefined || metadataUrl !== undefined
  const { host = isRegistered ? "localhost" : "127.0.0.1" } = choice
  const ports = port === undefined ? portsOf(choice).slice(0, isRegistered ? 1 : TRIES) : [port]
  return ports.map((one) => `http://${host}:${one}${callbackPath}`)
}

function portsOf({ metadataUrl, parameters = {}, resource, url }: RedirectChoice): number[] {
  const names = Object.keys(parameters).toSorted()
  const more = names.length === 0 ? null : JSON.stringify(parameters, names)
  const named = [url, resource, more, metadataUrl].filter((part) => typeof part === "string")
  const digest = hash("md5", named.join("|"), "hex").slice(0, 4)
  const first = PORTS.first + (Number.parseInt(digest, 16) % PORTS.count)
  const ports: number[] = []
  for (let port = first; ports.length < TRIES; port += 1) if (!BLOCKED.has(port)) ports.push(port)
  return ports
}
