import { expect, test } from "vitest"

import type { Courier } from "../../../src/core/ports/courier.ts"
import { createPlaces, type Place } from "../../../src/fleet/member/sending-places.ts"
import { OtherSenders } from "../../../src/fleet/member/other-senders.ts"

function place(spool: string): Place {
  return { spool, courier: { sends: () => 0 } as unknown as Courier }
}

test("a further request waits for the place that has the journal of the earlier ones", async () => {
  const left = [place("a"), place("b")]
  const open = (): Place | null => left.shift() ?? null
  const places = createPlaces({ kind: "process", most: 2, open, takeOver: () => null })
  const [one, other] = [await places.take(null, null), await places.take(null, null)]
  places.leave(other)
  let got: Place | null = null
  const waiting = places.take(null, one).then((given) => (got = given))

  expect(await places.take(null, null)).toBe(other)
  expect(got).toBeNull()
  places.leave(one)

  expect(await waiting).toBe(one)
})

test("a place is kept while a further request waits for its busy courier", async () => {
  let sends: number | null = 0
  const busy = { spool: "a", courier: { sends: () => sends } as unknown as Courier }
  const options = { kind: "process", most: 2, open: () => busy, takeOver: () => null } as const
  const places = createPlaces(options)
  places.leave(await places.take(null, null))
  sends = null
  void places.take(null, busy)

  expect(places.drop(busy)).toBe(false)
  expect(places.opened).toEqual([busy])
})

test("a claim isn't this process's own if another one has taken over its journal", () => {
  const claim = { turn: 7, attempt: 1, run: "run", spool: "a", host: "host", atMs: 0 }
  const parts = { log: { claim }, claimant: { run: "run", host: "host" } }
  const hasOf = (has: boolean): boolean =>
    new OtherSenders({ ...parts, places: { has: () => has } } as unknown as ConstructorParameters<
      typeof OtherSenders
    >[0]).has(7)

  expect([hasOf(true), hasOf(false)]).toEqual([false, true])
})
