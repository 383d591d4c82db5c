import { once } from "node:events"

import { expect, test } from "vitest"

import type { ClusterStatus, Joiner } from "../../../../src/session/contracts/types.ts"
import { waitUntilStarted } from "../../../../src/session/features/devices/setup-result.ts"

test("the wait for a new device's first write ends when the device connects instead", async () => {
  const joiner = { did: "did:key:laptop", throughStorage: true } as Joiner
  const laptop = { id: "laptop.1", neverMet: true }
  const inviter = { status: () => ({ members: [laptop] }) as unknown as ClusterStatus }
  let polling: Promise<boolean> | undefined
  const hasWritten = (signal: AbortSignal) => (polling = once(signal, "abort").then(() => false))

  const started = waitUntilStarted(inviter, { hasWritten }, joiner, new AbortController().signal)
  laptop.neverMet = false

  expect(await started).toBe(true)
  expect(await polling).toBe(false)
})
