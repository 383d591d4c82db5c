/** One story for every client that has the backoff of `src/io/http/endpoint-pauses.ts`. */

import type { IncomingMessage, ServerResponse } from "node:http"

/** After a 401, another there, one elsewhere, another at the first, a success, and a 401. */
export const REFRESHES_WITH_PAUSE: readonly number[] = [1, 1, 2, 2, 2, 3]

export interface RejectingEndpoint {
  /** The API's handler. */
  readonly answer: (request: IncomingMessage, response: ServerResponse) => void
  /**
   * Returns the number of refreshes after each request of the story.
   *
   * @param send makes a request to that path below the API's URL, which may fail.
   */
  readonly play: (
    send: (path: string) => Promise<unknown>,
    refreshes: () => number,
  ) => Promise<readonly number[]>
}

export function rejectingEndpoint(): RejectingEndpoint {
  let status = 401
  return {
    answer: (_, response) => void response.writeHead(status).end(),
    async play(send, refreshes) {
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
      return counts
    },
  }
}
