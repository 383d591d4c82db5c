/** Describes the events of a run in words, to explain why the model rejected one. */

import type { AttemptKey } from "../../src/core/refresh/types.ts"
import type { TraceEvent } from "./events.ts"

const attempt = ({ epoch, generation, lock, attempt: nth }: AttemptKey): string =>
  `lock ${lock} (${epoch}.${generation}, attempt ${nth})`

export function describeEvent(event: TraceEvent): string {
  switch (event.type) {
    case "minted":
      return `a login gave ${event.token}`
    case "started":
      return `m${event.member} starts from its snapshot at ${event.snapshotIndex}`
    case "crashed":
      return `the application of m${event.member} dies`
    case "snapshot":
      return `m${event.member} has a snapshot at ${event.index}`
    case "proposed":
      return `m${event.member} proposes ${withoutSecrets(event.entry)}`
    case "applied":
      return `m${event.member} applies ${event.index}: ${withoutSecrets(event.entry)}, ${JSON.stringify(event.verdict)}`
    case "ordered":
      return `m${event.member} orders a request with ${event.token} for ${attempt(event.key)}`
    case "row":
      return `m${event.member}: ${attempt(event.key)} is ${event.row}`
    case "forgotten":
      return `m${event.member} has lost the newest row, ${event.row}`
    case "gone":
      return `no request with ${event.token} is on its way any more`
    case "arrived": {
      const who = event.heard ? "" : ", no refresh worker waits"
      return `the request of m${event.member} with ${event.token} arrives${who}: ${JSON.stringify(event.reply)}`
    }
    case "ended":
      return `the request of m${event.member} ends: ${event.end}`
    default:
      return event satisfies never
  }
}

/** Returns the entry without encrypted tokens and keys. */
function withoutSecrets(entry: object): string {
  return JSON.stringify(entry, (name, value: unknown) =>
    ["accessBox", "refreshBox", "signature", "keys", "settings"].includes(name) ? undefined : value,
  )
}
