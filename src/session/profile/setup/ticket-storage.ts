/** The storage that a ticket names. The inviter chose it, so it is only a suggestion. */

import { tryOrNull } from "../../../core/base/errors.ts"
import { parseTicket } from "../../../io/crypto/ticket.ts"
import { urlForTicket } from "../../../io/wire/options/witness-url.ts"

/** Returns the URL that a ticket suggests. Null for a code, and for a URL that no ticket may name. */
export function storageNamedBy(ticket: string): string | null {
  return urlForTicket(tryOrNull(() => parseTicket(ticket))?.storage ?? "")
}
