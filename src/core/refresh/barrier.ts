/** The entry that a member commits to confirm that its state is current. */

import type { LogEntry } from "./types.ts"

/** No login has epoch 0, so every release commits this entry, and none changes its state. */
export const BARRIER: LogEntry = { type: "logout", epoch: 0 }

export function isBarrier(entry: LogEntry): boolean {
  return entry.type === "logout" && entry.epoch === 0
}
