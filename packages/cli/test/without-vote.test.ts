// What the CLI says on a third device, which has no vote while the other two are off.

import { expect, test, vi } from "vitest"

import { directory } from "../../../test/session/profiles.ts"
import { QuorateError } from "#base/errors"
import type { ClusterStatus, Session } from "#api/types"
import { STORAGE_WITNESS_KEY } from "../../../src/core/refresh/state/member-id.ts"
import { setUpWitness } from "../src/commands/devices/witness.ts"
import type { Context } from "../src/context.ts"
import { storageCheck } from "../src/doctor/login.ts"
import { confirmed } from "../src/terminal/confirm.ts"
import { devicesText } from "../src/terminal/status-text.ts"
import { withSession } from "../src/with-session.ts"
import { SETTLED } from "./samples.ts"

// The real setup takes a minute to give up.
vi.mock("../src/with-session.ts")
vi.mock("../src/terminal/confirm.ts", () => ({
  canAsk: () => true,
  confirmed: vi.fn<() => Promise<boolean>>(async () => true),
}))

const AWAY = {
  capability: "full",
  connected: false,
  generation: 3,
  lastSeen: 1,
  role: "voter",
  self: false,
} as const
const THIRD: ClusterStatus = {
  ...SETTLED,
  storageWitness: "ok",
  members: [
    { ...AWAY, id: "a", name: "desk" },
    { ...AWAY, id: "b", name: "laptop" },
    { ...AWAY, id: `${STORAGE_WITNESS_KEY}.1`, name: "storage", capability: "witness" },
    { ...AWAY, id: "c", name: "third", connected: true, role: "learner", self: true },
  ],
}

test("doctor lists the storage's warning and every precaution", () => {
  const checks = storageCheck({
    ...THIRD,
    missingScope: "write",
    storageWitnessWarning: "local_path",
  })

  expect(checks.map(({ detail }) => detail)).toEqual([
    expect.stringContaining("all devices reach the same files"),
    expect.stringContaining("more permissions"),
    expect.stringContaining("has no vote"),
  ])
})

test("the table of devices marks the one without a vote", () => {
  const table = devicesText(THIRD, { columns: 80, nowMs: 2, paint: (_, text) => text })

  expect(table.match(/^\w+(?=.*no vote)/gm)).toEqual(["third"])
})

test("the setup says what a vote needs, what No means, and what it waits for", async () => {
  const note = vi.fn<(text: string) => void>()
  const { signal } = new AbortController()
  const context = { output: { note }, profile: directory(), signal } as unknown as Context
  const pending = new QuorateError("NO_QUORUM", "retryable", "saved", { problem: "vote_pending" })
  const setWitnessStorage = async (): Promise<void> => {
    await expect
      .poll(() => note.mock.calls.join(), { timeout: 10_000 })
      .toMatch(/waiting for .*"desk", "laptop"/)
    throw pending
  }
  const session = { setWitnessStorage, status: () => THIRD } as unknown as Session
  vi.mocked(withSession).mockImplementation(async (_, work) => work(session))

  await expect(setUpWitness(context, "/storage.git")).rejects.toBe(pending)

  expect(vi.mocked(confirmed).mock.lastCall?.[0]).toMatch(/Without one[^]*already votes is on/)
})
