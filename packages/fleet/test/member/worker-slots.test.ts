import { expect, test } from "vitest"

import type { RefreshWorker } from "../../../../src/core/ports/refresh-worker.ts"
import { createSlots, type WorkerSlot } from "../../src/member/worker-slots.ts"
import { OtherSenders } from "../../src/member/other-senders.ts"

function slot(spool: string): WorkerSlot {
  return { spool, worker: { sends: () => 0 } as unknown as RefreshWorker }
}

test("a further request waits for the slot that has the journal of the earlier ones", async () => {
  const left = [slot("a"), slot("b")]
  const open = (): WorkerSlot | null => left.shift() ?? null
  const slots = createSlots({ kind: "process", most: 2, open, takeOver: () => null })
  const [one, other] = [await slots.take(null, null), await slots.take(null, null)]
  slots.leave(other)
  let got: WorkerSlot | null = null
  const waiting = slots.take(null, one).then((given) => (got = given))

  expect(await slots.take(null, null)).toBe(other)
  expect(got).toBeNull()
  slots.leave(one)

  expect(await waiting).toBe(one)
})

test("a slot is kept while a further request waits for its busy refresh worker", async () => {
  let sends: number | null = 0
  const busy = { spool: "a", worker: { sends: () => sends } as unknown as RefreshWorker }
  const options = { kind: "process", most: 2, open: () => busy, takeOver: () => null } as const
  const slots = createSlots(options)
  slots.leave(await slots.take(null, null))
  sends = null
  void slots.take(null, busy)

  expect(slots.drop(busy)).toBe(false)
  expect(slots.opened).toEqual([busy])
})

test("a claim isn't this process's own if another one has taken over its journal", () => {
  const claim = { lock: 7, attempt: 1, run: "run", spool: "a", host: "host", atMs: 0 }
  const parts = { log: { claim }, claimant: { run: "run", host: "host" } }
  const hasOf = (has: boolean): boolean =>
    new OtherSenders({ ...parts, slots: { has: () => has } } as unknown as ConstructorParameters<
      typeof OtherSenders
    >[0]).has(7)

  expect([hasOf(true), hasOf(false)]).toEqual([false, true])
})
