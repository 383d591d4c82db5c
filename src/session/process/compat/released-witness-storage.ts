/**
 * What a program gets that was started before its package was updated, and loads the storage
 * witness only afterwards. The witness reads its member's own state, whose fields had other names
 * then, and can't vote safely without them. So the import fails, and asks for a restart.
 * `scripts/late-parts.ts` gives this module the file names that such a program asks for.
 *
 * Last release that needs this: 0.9.0.
 */

import { retryableError } from "../../../core/base/errors.ts"

throw retryableError(
  "RESTART_NEEDED",
  "quorate was updated while this program was running: restart this program to use the storage witness",
)
