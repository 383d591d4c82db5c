/** The stand-ins for HTTP. Every request goes to the simulated provider. */

import type { Exchange } from "../../../../src/core/oauth/types.ts"
import type {
  PreopenedConnection,
  SendExchange,
} from "../../../../src/core/ports/token-endpoint.ts"
import type * as SmallRequest from "../../../../src/io/http/small-request.ts"
import { SimulatedProcess } from "./process.ts"

/** The time of a connection, of a request, and of its response. */
const TRIP_MS = 20
const OFFLINE = "ENETUNREACH"

export const connectEarly = (): PreopenedConnection => ({ close: () => {} })

export const sendExchange: SendExchange = async ({ body, url }, { claim, sent }) => {
  const process = SimulatedProcess.current
  const startedAtMs = Date.now()
  const unsent = (failure: NonNullable<Exchange["failure"]>): Exchange => ({
    startedAtMs,
    finishedAtMs: Date.now(),
    connected: failure.phase === "claim",
    bodySent: false,
    response: null,
    failure,
  })
  await process.pause(TRIP_MS)
  if (!process.machine.isOnline) return unsent({ phase: "connect", code: OFFLINE })
  if (!claim()) return unsent({ phase: "claim", code: "CLAIM_REFUSED" })
  process.openRefreshes += 1
  sent?.()
  await process.pause(TRIP_MS)
  const answer = await process.around.provider.respond(url, new URLSearchParams(body))
  await process.pause(TRIP_MS)
  process.after(1, () => (process.openRefreshes -= 1))
  const response = { ...answer, body: new TextEncoder().encode(answer.body) }
  const times = { startedAtMs, finishedAtMs: Date.now() }
  return { ...times, connected: true, bodySent: true, response, failure: null }
}

export const sendSmallRequest: typeof SmallRequest.sendSmallRequest = async (
  url,
  _headers,
  signal,
  { form } = {},
) => {
  const process = SimulatedProcess.current
  await process.pause(2 * TRIP_MS)
  signal?.throwIfAborted()
  if (!process.machine.isOnline) throw Object.assign(new Error(OFFLINE), { code: OFFLINE })
  const { provider } = process.around
  const { body, headers, status } = await provider.respond(url, form)
  await process.pause(TRIP_MS)
  signal?.throwIfAborted()
  return new Response(body, { status, headers: Object.fromEntries(headers) })
}
