// A consumer that never asks for a token itself, such as a token file.
// @module-tag long

import { expect, onTestFinished, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { seededRandom } from "../../src/core/base/random.ts"
import { followToken } from "../../src/session/features/tokens/follow-token.ts"
import { Apart } from "./storage-household.ts"

test.each(["sleep", "pause"] as const)(
  "after a night's %s, a passive consumer has a valid token within 15 s",
  async (stop) => {
    const apart = await Apart.paired()
    const { home, laptop } = apart
    await apart.open(laptop)
    const { clock, session } = laptop.application
    const ended = new AbortController()
    onTestFinished(() => ended.abort())
    let expiresAt = 0
    void followToken({
      clock,
      session,
      random: seededRandom(1),
      signal: ended.signal,
      write: (token) => ({ expiresAt } = token),
      remove: () => {},
      report: () => {},
    })
    await home.runFor(20_000)

    laptop[stop]()
    await home.runFor(8 * HOUR_MS)
    laptop.wake()
    await home.runFor(15_000)

    expect(expiresAt).toBeGreaterThan(clock.wallMs())
  },
)
