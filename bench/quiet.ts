/**
 * Waits until a cluster is idle: no Raft core in it has a timer, so nothing happens until a caller
 * needs a token.
 */

import { setTimeout as pause } from "node:timers/promises"

import type { Member } from "../cluster/harness/child.ts"
import type { RaftActivity } from "../cluster/harness/protocol.ts"
import { PATIENCE_MS } from "./devices.ts"

const LOOK_MS = 250

/** @returns false if a member still had a timer after `withinMs`. */
export async function becomesQuiet(members: readonly Member[], withinMs: number): Promise<boolean> {
  for (const endMs = performance.now() + withinMs; performance.now() < endMs;) {
    if ((await raftActivityOf(members)).every(({ armed }) => !armed)) return true
    await pause(LOOK_MS)
  }
  return false
}

export function raftActivityOf(members: readonly Member[]): Promise<readonly RaftActivity[]> {
  return Promise.all(members.map((one) => one.ask({ type: "raft" })))
}

/** The leader that all members follow. @throws Error when they do not agree on one in time. */
export async function leaderOf(members: readonly Member[]): Promise<Member> {
  for (const endMs = performance.now() + PATIENCE_MS; performance.now() < endMs;) {
    const told = await Promise.all(members.map((one) => one.ask({ type: "leader" })))
    const [name] = new Set(told.map(({ leader }) => leader))
    const leader = members.find((one) => one.name === name)
    if (leader !== undefined && told.every((one) => one.leader === name)) return leader
    await pause(50)
  }
  throw new Error("the devices know no leader")
}
