/** One reason for each failed call. A report's `days` has them in its keys, so the words stay. */

import * as EXCUSE from "./excuses.ts"

const IN_ORDER: readonly EXCUSE.Excuse[] = [
  EXCUSE.NO_QUORUM,
  EXCUSE.ENDED,
  EXCUSE.LOGGED_OUT,
  EXCUSE.DESTROYED,
  EXCUSE.HOLDER_AWAY,
  EXCUSE.REPLACED,
  EXCUSE.OUTDATED,
]

export function mainReasonOf(excuses: ReadonlySet<EXCUSE.Excuse>): string {
  return IN_ORDER.find((one) => excuses.has(one))?.name ?? "the server failed"
}
