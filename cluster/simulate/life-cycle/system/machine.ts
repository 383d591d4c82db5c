/** Stand-ins for a machine with one process on each profile, which never sleeps. */

import type { Clock } from "../../../../src/core/ports/clock.ts"
import type { ContactResult } from "../../../../src/io/machine/ipc/client-socket.ts"
import type { IpcServer } from "../../../../src/io/machine/ipc/primary-socket.ts"
import { SimulatedProcess } from "./process.ts"

/** How long the machines had been on when the story began. */
const UPTIME_MS = 3_600_000

const doNothing = (): void => {}

export const systemClock: Clock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  uptimeMs: () => UPTIME_MS + performance.now(),
  bootId: () => SimulatedProcess.current.machine.host,
  timer(atMs, fire) {
    const handle = setTimeout(fire, atMs - performance.now())
    return () => clearTimeout(handle)
  },
}

/** Time stands still during an import, which ends at the same point whether it was cached or not. */
export async function awaitLazyImport<T>(part: Promise<T>): Promise<T> {
  const process = SimulatedProcess.current
  process.around.waitFor(part)
  await process.pause(0)
  return part
}

export async function connectToPrimary(): Promise<ContactResult> {
  return { type: "absent" }
}

export async function serveProfile(_: unknown, __: unknown, ready: unknown): Promise<IpcServer> {
  await ready
  const server = { clients: 0, isAnswering: false, hasOldClient: false, close: async () => {} }
  return server
}

export function onNetworkChange(moved: () => void): () => void {
  const process = SimulatedProcess.current
  const { reconnected } = process.machine
  const listener = (): void => void process.after(0, moved)
  reconnected.add(listener)
  return () => void reconnected.delete(listener)
}

export const beforeSleep = (): (() => void) => doNothing
export const leavesTimeBeforeSleep = (): boolean => true
export const watchStopSignal = (): (() => void) => doNothing
export const refreshWorkerArguments = (): null => null
export const startRefreshWorkerAhead: () => void = doNothing
