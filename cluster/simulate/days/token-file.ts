/** A program that never calls, and only reads what the production loop of a token file writes. */

import { seededRandom } from "../../../src/core/base/random.ts"
import { followToken } from "../../../src/session/features/tokens/follow-token.ts"
import type { Device } from "../availability/device.ts"
import { refreshTokenOf } from "../world/server.ts"

export class TokenFile {
  /** The refresh token that came with the file's access token. Null if there is no file. */
  content: string | null = null
  #running = new AbortController()

  /** Call this at each start of the application. */
  keep({ application: { clock, session } }: Device): void {
    this.stop()
    this.#running = new AbortController()
    void followToken({
      session,
      clock,
      random: seededRandom(1),
      signal: this.#running.signal,
      write: ({ accessToken }) => (this.content = refreshTokenOf(accessToken)),
      remove: () => (this.content = null),
      report: () => {},
    })
  }

  stop(): void {
    this.#running.abort()
  }
}
