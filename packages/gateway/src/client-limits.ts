/**
 * Limits how many requests and streams each client has open, so that one client can't take all the
 * room.
 */

import { type Problem, problem } from "./problem.ts"

/**
 * Half of the gateway's total. That is enough for a thousand open tabs, but low enough to stop a
 * client that loops.
 */
const OPEN_MAX = 2_048

export interface CloseEmitter {
  once(event: "close", listener: () => void): unknown
}

/**
 * Counts a request of a client until it closes. Returns the problem if the client has too many open
 * requests, or null.
 */
export type CountRequest = (client: string, request: CloseEmitter) => Problem | null

export function requestCounter(): CountRequest {
  const counts = new Map<string, number>()
  return (client, request) => {
    const open = counts.get(client) ?? 0
    if (open >= OPEN_MAX)
      return problem("TOO_MANY_REQUESTS", `this client already has ${OPEN_MAX} open requests`)
    counts.set(client, open + 1)
    request.once("close", () => {
      const left = (counts.get(client) ?? 1) - 1
      if (left === 0) counts.delete(client)
      else counts.set(client, left)
    })
    return null
  }
}
