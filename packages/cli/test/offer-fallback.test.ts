import { join } from "node:path"

import { expect, test, vi } from "vitest"

import { QuorateError } from "#base/errors"
import type { ClusterStatus } from "#api/types"
import { askForFallback } from "../src/commands/devices/offer-fallback.ts"
import { setUpWitness } from "../src/commands/devices/witness.ts"
import type { Context } from "../src/context.ts"
import { answered, confirmed } from "../src/terminal/confirm.ts"

// The real setup takes a minute to give up.
vi.mock("../src/commands/devices/witness.ts", () => ({ setUpWitness: vi.fn<() => void>() }))
vi.mock("../src/terminal/confirm.ts", () => ({
  answered: vi.fn<() => Promise<string>>(async () => ""),
  canAsk: () => true,
  confirmed: vi.fn<() => void>(),
}))

test.each([
  ["no other advice", {}],
  ["a missing scope", { missingScope: "write" }],
  [
    "a planned resend",
    { inDoubtSince: 1, nextAttemptAt: 2, ifClosed: { successors: [] }, suspects: ["laptop"] },
  ],
])(
  "with %s, a storage witness is offered, and nothing else once its URL is saved",
  async (_, more) => {
    vi.clearAllMocks()
    const member = { capability: "full", connected: true, lastSeen: 1, role: "voter" }
    const status = {
      stage: "ready",
      cause: null,
      quorum: true,
      leader: "desk",
      suspects: [],
      fallbackAdvice: "standby-login",
      members: [
        { ...member, id: "desk", name: "desk", self: false },
        { ...member, id: "laptop", name: "laptop", role: "learner", self: true },
      ],
      ...more,
    } as unknown as ClusterStatus
    const output = { fail: vi.fn<() => void>(), note: vi.fn<() => void>() }
    const context = { output, signal: new AbortController().signal } as unknown as Context
    const unfinished = new QuorateError("NO_QUORUM", "retryable", "the URL is saved")
    vi.mocked(answered).mockResolvedValueOnce("git@localhost:private.git")
    vi.mocked(setUpWitness).mockRejectedValue(unfinished)

    expect(await askForFallback(context, status, async () => [])).toBe(true)

    expect(output.fail).toHaveBeenCalledWith(unfinished)
    expect(answered).toHaveBeenCalledOnce()
    expect(confirmed).not.toHaveBeenCalled()
  },
)

test("a failed search for a namesake is reported, and doesn't fail the command", async () => {
  vi.clearAllMocks()
  const member = { capability: "full", role: "voter" }
  const status = {
    stage: "ready",
    cause: null,
    quorum: true,
    suspects: [],
    members: [
      { ...member, id: "old", name: "laptop", connected: false, lastSeen: null, self: false },
      { ...member, id: "desk", name: "desk", connected: true, lastSeen: 1, self: false },
      { ...member, id: "new", name: "laptop", connected: true, lastSeen: 1, self: true },
    ],
  } as unknown as ClusterStatus
  const output = { fail: vi.fn<() => void>(), note: vi.fn<() => void>() }
  const profile = join(import.meta.dirname, "no-such-profile")
  const context = { output, profile, signal: new AbortController().signal } as unknown as Context

  await askForFallback(context, status, async () => [])

  expect(output.fail).toHaveBeenCalledWith(expect.objectContaining({ code: "NOT_INITIALIZED" }))
  expect(confirmed).not.toHaveBeenCalledWith(expect.stringMatching(/Remove/), expect.anything())
})
