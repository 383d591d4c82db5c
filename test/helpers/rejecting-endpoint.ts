/** One story for every client that has the backoff of `src/io/http/endpoint-pauses.ts`. */

import type { IncomingMessage, ServerResponse } from "node:http"

import { onTestFinished, vi } from "vitest"

import type { AuthorizationServer } from "../../cluster/authorization-server/types.ts"
import type { Session } from "../../src/session/contracts/types.ts"
import { EndpointPauses } from "../../src/io/http/endpoint-pauses.ts"

/** After a 401, another there, one elsewhere, another at the first, a success, and a 401. */
export const REFRESHES_WITH_PAUSE: readonly number[] = [1, 1, 2, 2, 2, 3]

/** Gives the session a token that is old enough to be replaced at its first 401. */
export async function useOldToken(as: AuthorizationServer, session: Session): Promise<void> {
  await session.login(await as.mint(), Date.now() - 11_000)
}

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
      keepPauses()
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

/** On a busy machine the story could outlast the first pause, so no time passes for a pause. */
function keepPauses(): void {
  const startMs = performance.now()
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
  const { isPaused } = EndpointPauses.prototype
  const spy = vi.spyOn(EndpointPauses.prototype, "isPaused")
  onTestFinished(() => spy.mockRestore())
  spy.mockImplementation(function (this: EndpointPauses, endpoint) {
    const clock = vi.spyOn(performance, "now").mockReturnValue(startMs)
    try {
      return isPaused.call(this, endpoint)
    } finally {
      clock.mockRestore()
    }
  })
}
