/** A status and a token as a session returns them. The time is 1,000 s after the epoch. */

import type { ClusterStatus, Token } from "../../../src/session/contracts/types.ts"

export const SETTLED: ClusterStatus = {
  stage: "ready",
  cause: null,
  since: 1_000_000,
  nextAttemptAt: null,
  generation: 3,
  epoch: 1,
  expiresAt: 1_600_000,
  quorum: true,
  leader: "z6MkA.1",
  leaderSeenAt: 1_000_000,
  holder: null,
  suspects: [],
  inDoubtSince: null,
  clockOffsetMs: null,
  courier: "process",
  role: "leader",
  members: [
    {
      id: "z6MkA.1",
      name: "laptop",
      role: "voter",
      capability: "full",
      connected: true,
      generation: 3,
      lastSeen: 1_000_000,
      self: true,
    },
    {
      id: "z6MkB.1",
      name: "desk",
      role: "learner",
      capability: "full",
      connected: false,
      generation: null,
      lastSeen: null,
      self: false,
    },
  ],
}

export const TOKEN: Token = {
  accessToken: "at-3",
  tokenType: "Bearer",
  expiresAt: 1_600_000,
  generation: 3,
  epoch: 1,
  scope: null,
  source: "cache",
}
