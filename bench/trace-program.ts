/**
 * Lets an IPC client refresh a number of times, and prints when each refresh passed the points that
 * are visible without a tracer. `trace.ts` runs this program under strace.
 *
 * Argument: the number of refreshes.
 */

import { setTimeout as pause } from "node:timers/promises"

import { machineMs } from "../cluster/harness/protocol.ts"
import { withCrowd } from "./crowd.ts"
import { print } from "./table.ts"

/** The times of one refresh, in ms since 1970 like those of strace. */
export interface TracedRefresh {
  readonly askedAt: number
  readonly requestAt: number
  readonly responseAt: number
  readonly receivedAt: number
}

const SERVER_MS = 50
const WARM_UPS = 5
/** Long enough for the primary process to clean up after a refresh. */
const GAP_MS = 250

const rounds = Number(process.argv[2])
const refreshes = await withCrowd(2, SERVER_MS, async ({ authority, processes: [, ipcClient] }) => {
  if (ipcClient === undefined) throw new Error("no guest")
  const calls: (readonly number[])[] = []
  for (let round = 0; round < WARM_UPS + rounds; round += 1) {
    await pause(GAP_MS)
    calls.push(await ipcClient.ask({ type: "get", atMs: 0 }))
  }
  const { served } = await authority.account()
  if (served.length !== calls.length) throw new Error("a call didn't cause exactly one request")
  const toWallMs = performance.timeOrigin + performance.now() - machineMs()
  return served.map(({ arrivedAt, committedAt }, at): TracedRefresh => {
    const [askedAt = NaN, receivedAt = NaN] = calls[at] ?? []
    return {
      askedAt: askedAt + toWallMs,
      requestAt: arrivedAt + toWallMs,
      responseAt: committedAt + SERVER_MS + toWallMs,
      receivedAt: receivedAt + toWallMs,
    }
  })
})
print(JSON.stringify(refreshes.slice(WARM_UPS)))
