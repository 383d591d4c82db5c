/**
 * Counts what the members of a cluster have done so far: the messages and timers that their Raft
 * cores have handled, and the packets on their connections.
 */

import { execFileSync } from "node:child_process"

import type { Devices } from "./devices.ts"
import { raftActivityOf } from "./quiet.ts"

export interface Traffic {
  readonly messages: number
  readonly timers: number
  /** All packets of all connections, each counted at its sender. */
  readonly packets: number
  /** The packets with content. The others only acknowledge. */
  readonly filled: number
}

export async function readTraffic({ members, ports }: Devices): Promise<Traffic> {
  const activity = await raftActivityOf(members)
  return {
    messages: activity.reduce((sum, one) => sum + one.messages, 0),
    timers: activity.reduce((sum, one) => sum + one.timers, 0),
    ...packetsOf(ports),
  }
}

export function trafficSince(after: Traffic, before: Traffic): Traffic {
  return {
    messages: after.messages - before.messages,
    timers: after.timers - before.timers,
    packets: after.packets - before.packets,
    filled: after.filled - before.filled,
  }
}

/** Both ends of each connection are on this machine, and each knows the packets that it sent. */
export function packetsOf(ports: readonly number[]): Pick<Traffic, "filled" | "packets"> {
  const ours = ports.map((port) => `sport = :${port} or dport = :${port}`).join(" or ")
  const told = execFileSync("ss", ["-tinH", "state", "established", `( ${ours} )`], {
    encoding: "utf8",
  })
  const sum = (name: string): number =>
    [...told.matchAll(new RegExp(`\\b${name}:(\\d+)`, "g"))].reduce(
      (total, [, count]) => total + Number(count),
      0,
    )
  return { packets: sum("segs_out"), filled: sum("data_segs_out") }
}
