/**
 * The transport for a program that was started before its package was updated, and loads the
 * network only afterwards. Its member still uses the released name of a result's field `lock`.
 * `scripts/late-parts.ts` gives this module the file name that such a program asks for.
 *
 * Last release that needs this: 0.7.0.
 */

import type { Transport, TransportHandlers, WireMessage } from "../../../core/ports/transport.ts"
import type { ResultEntry } from "../../../core/refresh/types.ts"
import { type ReleasedResult, withLock, withTurn } from "../../wire/released-names.ts"
import type { P2pOptions } from "../options.ts"
import { p2pTransport as todaysTransport } from "../transport.ts"

// The types describe today's results, so those of the old member need casts.
const fromMember = (result: ResultEntry): ResultEntry =>
  withLock(result as unknown as ReleasedResult)
const forMember = (result: ResultEntry): ResultEntry => withTurn(result) as unknown as ResultEntry

export function p2pTransport(options: P2pOptions): Transport {
  const transport = todaysTransport(options)
  const send = transport.send.bind(transport)
  const start = transport.start.bind(transport)
  transport.send = (to, message) => send(to, convert(message, fromMember))
  transport.start = (handlers) => start(convertingHandlers(handlers))
  return transport
}

function convertingHandlers(handlers: TransportHandlers): TransportHandlers {
  return {
    ...handlers,
    message: (from, message) => handlers.message(from, convert(message, forMember)),
    dismissed: async (by) => ((await handlers.dismissed?.(by)) ?? []).map(fromMember),
    surrendered: (from, result) => handlers.surrendered?.(from, forMember(result)),
  }
}

function convert(message: WireMessage, result: (given: ResultEntry) => ResultEntry): WireMessage {
  return message.type === "show" ? { ...message, result: result(message.result) } : message
}
