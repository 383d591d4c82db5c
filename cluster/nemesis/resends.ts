/**
 * The one reuse that a run with the default replay policy excuses: the lock holder resends a token
 * after the fault injector has destroyed the response. The server then revokes the login, which was
 * lost with that response anyway.
 */

import type { Served } from "./account.ts"

/** A row of a refresh worker's journal. `failed` is a request that got no complete response. */
export interface RecordedRequest {
  readonly journal: string
  readonly lock: number
  readonly attempt: number
  readonly phase: string
}

/** A token has reached the server again. */
export interface Resend {
  readonly arrival: Extract<Served, { type: "arrived" }>
  readonly epoch: number
  /** What all journals said about that token at this moment. */
  readonly recorded: readonly RecordedRequest[]
}

/** When a fault could destroy a response, as `machineMs`. */
export interface Destruction {
  readonly from: number
  readonly until: number
}

/** A busy server may report a request this long after its connection was broken, in ms. */
const LATE_ARRIVAL_MS = 1_000

export function isExcused(
  { arrival, recorded }: Resend,
  events: readonly Served[],
  destructions: readonly Destruction[],
): boolean {
  const previous = events.find(
    (one) =>
      one.type === "arrived" && one.token === arrival.token && one.posts === arrival.posts - 1,
  )
  if (previous === undefined) return false
  const wasDestroyed = destructions.some(
    ({ from, until }) => from < arrival.at && until >= previous.at - LATE_ARRIVAL_MS,
  )
  const sent = recorded
    .filter(({ phase }) => phase !== "void")
    .toSorted((a, b) => a.attempt - b.attempt)
  const senders = new Set(sent.map(({ journal, lock }) => `${lock} ${journal}`))
  const hadResponse = sent.slice(0, -1).some(({ phase }) => phase === "answered")
  return wasDestroyed && senders.size === 1 && sent.length >= arrival.posts && !hadResponse
}
