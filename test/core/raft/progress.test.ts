import { expect, test } from "vitest"
import {
  acknowledge,
  canSendMore,
  newProgress,
  recordAppendRejection,
} from "../../../src/core/raft/progress.ts"

test("a leader does not resend entries that a peer acknowledged unasked", () => {
  const progress = newProgress(3, 0)

  acknowledge(progress, 5)

  expect(progress).toMatchObject({ match: 5, next: 6, commit: 0, inflight: null })
})

test("a response to an older message leaves the newer one in flight", () => {
  const progress = newProgress(3, 0)
  progress.inflight = { type: "append", last: 4, commit: 4, holds: true }

  acknowledge(progress, 3)
  const early = { ...progress }
  acknowledge(progress, 4)

  expect(early).toMatchObject({ match: 3, next: 4, commit: 0, inflight: { last: 4 } })
  expect(progress).toMatchObject({ match: 4, next: 5, commit: 4, inflight: null })
})

test("a leader tells a peer no commit index beyond what the peer has", () => {
  const progress = newProgress(1, 0)
  progress.inflight = { type: "append", last: 2, commit: 9, holds: true }

  acknowledge(progress, 2)

  expect(progress.commit).toBe(2)
})

test("a commit notice does not delay the next message to a peer, but entries and snapshots do", () => {
  const progress = newProgress(1, 0)
  const states = [
    null,
    { type: "append", last: 0, commit: 0, holds: false },
    { type: "append", last: 1, commit: 0, holds: true },
    { type: "snapshot", index: 1, sentAt: 0 },
  ] as const

  const free = states.map((inflight) => canSendMore(Object.assign(progress, { inflight })))

  expect(free).toEqual([true, true, false, false])
})

test("a snapshot that arrived has told the peer of the commit that it contains", () => {
  const progress = newProgress(1, 0)
  progress.inflight = { type: "snapshot", index: 5, sentAt: 0 }

  acknowledge(progress, 5)

  expect(progress).toMatchObject({ match: 5, next: 6, commit: 5, inflight: null })
})

test("a rejection from before a snapshot does not interrupt that snapshot", () => {
  const progress = newProgress(3, 0)
  progress.inflight = { type: "snapshot", index: 5, sentAt: 0 }

  recordAppendRejection(progress, 2, 0)

  expect(progress).toMatchObject({ next: 3, inflight: { type: "snapshot", index: 5 } })
})

test("a rejection moves a leader back by one entry at least, and never below what is known to match", () => {
  const progress = newProgress(9, 0)

  recordAppendRejection(progress, 8, 8)
  const one = progress.next
  progress.match = 4
  recordAppendRejection(progress, 7, 1)

  expect([one, progress.next]).toEqual([8, 5])
})
