// A member only tells its peers the time that it knows, never a guess.

import { expect, test } from "vitest"
import type { PeerMessage } from "../../../src/core/refresh/types.ts"
import { VersionAnnouncer } from "../../../src/member/membership/version-announcer.ts"

/**
 * Returns the time that a member with the current pair tells its peers, depending on what it knows
 * about the time.
 */
function announcedTime(
  sure: boolean,
  learnt: boolean,
  loggingIn: boolean,
  disputedMs = 0,
): number | null | undefined {
  const sent: PeerMessage[] = []
  const parts = {
    self: "a",
    server: { sure, learnt, disputedMs, nowMs: () => 7 },
    stateMachine: { state: { epoch: 1, pair: { by: "a", generation: 1 } } },
    transport: { send: (_: string, message: PeerMessage) => sent.push(message) },
  }
  new VersionAnnouncer(
    parts as unknown as ConstructorParameters<typeof VersionAnnouncer>[0],
  ).announce(["b"], loggingIn)
  const [message] = sent
  return message?.type === "newest" ? message.serverMs : undefined
}

test("a member tells its peers the time only if it knows it, and never a guess", () => {
  expect(announcedTime(true, true, false)).toBe(7)
  expect(announcedTime(true, false, true)).toBe(7)
  expect(announcedTime(false, false, false)).toBe(null)
  expect(announcedTime(false, false, true)).toBe(null)
  expect(announcedTime(true, true, false, 60_000)).toBe(null)
})
