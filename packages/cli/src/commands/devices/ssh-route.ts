/**
 * Chooses how this device dials a machine that it invites over SSH: directly, and through the SSH
 * connection in case no other port is open.
 */

import { execFile } from "node:child_process"
import { randomInt } from "node:crypto"
import { once } from "node:events"
import { type AddressInfo, connect, createServer, isIP } from "node:net"
import { promisify } from "node:util"

import { errorCodeOrNull } from "#base/errors"

export interface SshRoute {
  /** `HOST:PORT`. The machine will listen on that port. */
  readonly dial: string
  /** The address on this machine that `ssh` forwards there. Absent if there is no tunnel. */
  readonly tunnel?: string
}

/** The range in which members choose their ports, below those of outgoing connections. */
const PORTS = [20_000, 32_000] as const
const LOOPBACK = "127.0.0.1"
/** How long the machine may take to refuse a connection, in ms. Windows tries for two seconds. */
const PROBE_MS = process.platform === "win32" ? 4_000 : 1_500

/**
 * Returns undefined if there is no tunnel, and `ssh` doesn't say where the machine is. The machine
 * then has to dial this one.
 */
export async function chooseRoute(
  destination: string,
  { mayTunnel, signal }: { readonly mayTunnel: boolean; readonly signal: AbortSignal },
): Promise<SshRoute | undefined> {
  const [host, port] = [await hostNameOf(destination, signal), randomInt(...PORTS)]
  const dial = host === null ? null : `${isIP(host) === 6 ? `[${host}]` : host}:${port}`
  if (!mayTunnel) return dial === null ? undefined : { dial }
  // An address that never responds would hold up each attempt of the member for ten seconds.
  const isUsable = dial !== null && host !== null && (await responds(host, port))
  return {
    dial: isUsable ? dial : `${LOOPBACK}:${port}`,
    tunnel: `${LOOPBACK}:${await freePort()}`,
  }
}

/** Returns the options with which `ssh` opens the route's tunnel. */
export function tunnelOptions(route: SshRoute | undefined): readonly string[] {
  if (route?.tunnel === undefined) return []
  const forward = `${route.tunnel}:${LOOPBACK}:${route.dial.split(":").at(-1)}`
  // ssh would report each connection that comes before the machine listens.
  return ["-L", forward, "-o", "LogLevel=ERROR"]
}

/** Null if the name says nothing about where the machine is, as with a forwarded port. */
async function hostNameOf(destination: string, signal: AbortSignal): Promise<string | null> {
  const settings = await promisify(execFile)("ssh", ["-G", "--", destination], { signal }).catch(
    () => null,
  )
  const [, name] = /^hostname (\S+)/m.exec(settings?.stdout ?? "") ?? []
  if (name === undefined || /^(?:localhost$|127\.|::1$)/.test(name)) return null
  if (isIP(name) === 6) return name.includes("%") ? null : name
  return /^[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?$/i.test(name) ? name : null
}

/** Nothing listens there yet. So a refusal is the sign of a port that no firewall hides. */
async function responds(host: string, port: number): Promise<boolean> {
  const socket = connect(port, host)
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(PROBE_MS) })
    return true
  } catch (error) {
    return errorCodeOrNull(error) === "ECONNREFUSED"
  } finally {
    socket.destroy()
  }
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, LOOPBACK)
  await once(server, "listening")
  const { port } = server.address() as AddressInfo
  await once(server.close(), "close")
  return port
}
