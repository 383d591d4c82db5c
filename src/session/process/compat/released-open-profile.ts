/**
 * `openSession` for a program that was started before its package was updated, and opens a profile
 * only afterwards. It passes its choices by position. `scripts/late-parts.ts` gives this module the
 * file name that such a program asks for.
 *
 * Last release that needs this: 0.8.0.
 */

import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { Session, SessionOptions } from "../../types.ts"
import { openSession as openWithChoices } from "../open-profile.ts"

export { hostLock, setUp } from "../open-profile.ts"

type Choices = readonly [
  isShortLived?: boolean,
  patienceMs?: number,
  isLogged?: boolean,
  refreshes?: boolean | null,
  key?: AtRestCipher | null,
]

export function openSession(options: SessionOptions, ...choices: Choices): Promise<Session> {
  const [isShortLived, patienceMs, isLogged, refreshes, key] = choices
  return openWithChoices(options, { isShortLived, patienceMs, isLogged, refreshes, key })
}
