import { expect, onTestFinished, test, vi } from "vitest"

import type { ReplayPolicy } from "../../../../src/core/oauth/types.ts"
import type { Clock } from "../../../../src/core/ports/clock.ts"
import type { ClusterStatus } from "../../../../src/core/ports/coordinator.ts"
import {
  DEFAULT_REFRESH_POLICY,
  type RefreshPolicy,
} from "../../../../src/core/refresh/planner/refresh-policy.ts"
import {
  type CommitterRole,
  runCommitter,
} from "../../../../src/session/process/committer/committer-life.ts"

/** Starts a committer whose device holds a lock in doubt. The test changes the returned facts. */
async function committer(policy: RefreshPolicy = DEFAULT_REFRESH_POLICY) {
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => void vi.useRealTimers())
  const timer: Clock["timer"] = (atMs, fire) => (setTimeout(fire, atMs - Date.now()), () => {})
  const facts = {
    owes: true,
    isAnswering: false,
    isEnding: false,
    isIpcClient: false,
    replayPolicy: { type: "strict" } as ReplayPolicy,
    quorum: true,
    clients: 0,
    cause: "in_doubt",
  }
  const seen = { isOpen: false, isUsed: false, hasEnded: false }
  const held = { holder: "a", inDoubtSince: 0, members: [{ id: "a", self: true }] }
  const coordinator = {
    status: () => ({ ...facts, ...held }) as unknown as ClusterStatus,
    used: () => void (seen.isUsed = true),
    close: async () => void (seen.isOpen = false),
  }
  const opened = Promise.withResolvers<CommitterRole>()
  void runCommitter({
    clock: { nowMs: Date.now, wallMs: Date.now, timer } as Clock,
    policy,
    owes: () => facts.owes,
    isEnding: () => facts.isEnding,
    async open(role) {
      opened.resolve(role)
      seen.isOpen = true
      return {
        coordinator,
        replayPolicy: () => facts.replayPolicy,
        clients: () => facts.clients,
        isAnswering: () => facts.isAnswering,
        isIpcClient: () => facts.isIpcClient,
      }
    },
  }).then(() => (seen.hasEnded = true))
  const after = (ms: number) => vi.advanceTimersByTimeAsync(ms).then(() => seen)
  return { after, facts, role: await opened.promise }
}

test.for([
  [{ owes: false }, 1_000],
  [{ cause: "removed" }, 1_000],
  [{ isEnding: true }, 11_000],
  [{ quorum: false }, 541_000],
] as const)("after a minute and %j, a committer ends within %d ms", async ([change, ms]) => {
  const { after, facts } = await committer()
  await after(60_000)
  Object.assign(facts, change)

  expect(await after(Math.max(0, ms - 2_000))).toMatchObject({ isOpen: true, hasEnded: false })
  expect(await after(Math.min(ms, 2_000))).toMatchObject({ isOpen: false, hasEnded: true })
})

test("a committer refreshes only for a caller, and sends nothing once it was told to end", async () => {
  const { facts, role } = await committer()
  expect([role.limits.mayStartRefresh(), role.limits.sendsUntilMs()]).toEqual([false, 540_000])

  Object.assign(facts, { clients: 1, isEnding: true })

  expect([role.limits.mayStartRefresh(), role.limits.sendsUntilMs()]).toEqual([true, -Infinity])
})

test("a committer serves an application while it has a quorum, and otherwise yields", async () => {
  const { after, facts } = await committer()
  facts.clients = 1
  expect(await after(6_000)).toMatchObject({ isOpen: true, isUsed: true })

  facts.quorum = false

  expect(await after(6_000)).toMatchObject({ isOpen: false, hasEnded: false })
  expect(await after(2_000)).toMatchObject({ isOpen: true })
})

test("in its last minute, a committer yields to an application", async () => {
  const { after, facts } = await committer()
  facts.clients = 1
  expect(await after(540_000)).toMatchObject({ isOpen: true })

  expect(await after(6_000)).toMatchObject({ isOpen: false, hasEnded: false })
})

test("a committer answers the command that has ended its work", async () => {
  const { after, facts } = await committer()
  Object.assign(facts, { clients: 1, isAnswering: true, owes: false })
  expect(await after(3_000)).toMatchObject({ isOpen: true })

  facts.isAnswering = false

  expect(await after(100)).toMatchObject({ hasEnded: true })
})

const grace = (windowSeconds: number): ReplayPolicy => ({
  type: "grace",
  windowSeconds,
  answers: "new",
})

test.for([
  ["ask", { type: "strict" }, false],
  ["ask", grace(5), false],
  ["ask", grace(60), true],
  ["resend", { type: "strict" }, true],
] as const)(
  "with %s and %j, a committer makes another primary process resend after 10 s: %s",
  async ([lastResort, replayPolicy, isUsed]) => {
    const { after, facts } = await committer({ ...DEFAULT_REFRESH_POLICY, lastResort })
    Object.assign(facts, { isIpcClient: true, replayPolicy })
    Object.assign(await after(10_000), { isUsed: false })

    expect(await after(1_000)).toMatchObject({ isUsed })
  },
)
