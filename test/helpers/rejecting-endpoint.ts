/** One story for every client that has the backoff of `src/io/http/endpoint-pauses.ts`. */

import type { IncomingMessage, ServerResponse } from "node:http"

import { expect } from "vitest"

export interface RejectingEndpoint {
  /** The API's handler. */
  readonly answer: (request: IncomingMessage, response: ServerResponse) => void
  /**
   * Checks that 401s for a new token stop the refreshes until the next success, and only there.
   *
   * @param send makes a request to that path below the API's URL, which may fail.
   */
  expectPause(send: (path: string) => Promise<unknown>, refreshes: () => number): Promise<void>
}

export function rejectingEndpoint(): RejectingEndpoint {
  let status = 401
  return {
    answer: (_, response) => void response.writeHead(status).end(),
    async expectPause(send, refreshes) {
      const counts: number[] = []
      const steps = [
        ["a?1", 401],
        ["a?2", 401],
        ["b", 401],
        ["a", 401],
        ["a", 200],
        ["a", 401],
      ] as const
      for (const [path, next] of steps) {
        status = next
        await send(path).catch(() => {})
        counts.push(refreshes())
      }
      expect(counts).toEqual([1, 1, 2, 2, 2, 3])
    },
  }
}
