/**
 * Leads connections to some ports of this machine to other ports. Members tell each other their
 * addresses, and would connect directly. This puts a proxy between them, which can cut them off.
 */

import { Socket } from "node:net"

/** The port that a connection really goes to, for each port that is named. */
export type Detours = Readonly<Record<number, number>>

export function detourConnections(detours: Detours): void {
  const connect = Reflect.get(Socket.prototype, "connect") as (...args: unknown[]) => Socket
  const led = function (this: Socket, ...args: unknown[]): Socket {
    // Node's own code passes the arguments as one list.
    const list: unknown[] = Array.isArray(args[0]) ? args[0] : args
    const to = list[0] as { readonly port?: unknown } | null
    const port = detours[Number(to?.port)]
    if (port !== undefined) list[0] = { ...to, port }
    return Reflect.apply(connect, this, args)
  }
  Reflect.set(Socket.prototype, "connect", led)
}
