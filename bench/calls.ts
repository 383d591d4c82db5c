/**
 * Measures `getToken()` in a running process, which answers from its own memory, and a guest's
 * request to the host of its profile.
 */

import { once } from "node:events"
import { createServer } from "node:net"
import { dirname, join } from "node:path"

import { type CrowdProcess, withCrowd } from "./crowd.ts"
import { type Line, medianOf, percentile, print, short } from "./table.ts"

/** Each batch is 1,000 calls. */
const BATCHES = 400
const TRIPS = 5_000

export async function calls(): Promise<readonly Line[]> {
  print("A valid token in a running process, and a guest's round trip to its host")
  return withCrowd(2, 0, async ({ processes: [host, guest], options }) => {
    const lines: Line[] = []
    for (const [who, caller] of [["host", host] as const, ["guest", guest] as const]) {
      await caller?.ask({ type: "hot", batches: 50 })
      const plain = (await caller?.ask({ type: "plain", batches: BATCHES })) ?? []
      const ns = (await caller?.ask({ type: "hot", batches: BATCHES })) ?? []
      print(`  getToken() of a ${who}: p50 ${short(medianOf(ns))} ns`)
      lines.push({
        measured: `\`getToken()\` with a valid token, in the ${who}`,
        result: `${short(medianOf(ns))} ns`,
        beside: { "A minimal async function": `${short(medianOf(plain))} ns` },
      })
      print(`    p99 ${percentile(ns, 0.99).toFixed(0)} ns, over ${BATCHES} batches of 1,000 calls`)
    }
    await guest?.ask({ type: "trips", count: 500 })
    const trips = (await guest?.ask({ type: "trips", count: TRIPS })) ?? []
    const echoes = await echoed(join(dirname(options.profile), "echo"), guest)
    print(`  a guest's round trip: p50 ${medianOf(trips).toFixed(2)} ms, of ${TRIPS}`)
    print(`    p99 ${percentile(trips, 0.99).toFixed(2)} ms`)
    lines.push({
      measured: "a guest's request to its host",
      result: `${medianOf(trips).toFixed(3)} ms`,
      beside: { "A round trip over a Unix socket": `${medianOf(echoes).toFixed(3)} ms` },
    })
    return lines
  })
}

/** How long a byte takes from a guest to this process and back, many times. */
async function echoed(path: string, guest: CrowdProcess | undefined): Promise<readonly number[]> {
  const server = createServer((socket) => void socket.pipe(socket)).listen(path)
  try {
    await once(server, "listening")
    return (await guest?.ask({ type: "echo", path, count: TRIPS })) ?? []
  } finally {
    server.close()
  }
}
