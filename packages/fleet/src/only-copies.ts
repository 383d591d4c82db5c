/**
 * Warns that this process has the only copy of a new refresh token: once when the store fails to
 * save it, and again if its session or the process ends before the store has.
 */

import { writeSync } from "node:fs"

import { isQuorateError, tryOrNull } from "#base/errors"
import type { Log } from "#internal/core/ports/log"
import type { OnlyCopyWarning } from "./member/types.ts"

const CODE = "QUORATE_UNSAVED_TOKEN"
const SPOOL =
  "To keep such a token on the disk, set the option `spool` (QUORATE_SPOOL for the CLI)."

/** The warnings to print if the process ends now. */
const atExit = new Map<OnlyCopyWarning, string>()

/** Node prints warnings asynchronously, which is too late here. */
function warnAtExit(): void {
  for (const text of atExit.values()) tryOrNull(() => writeSync(2, `[${CODE}] Warning: ${text}\n`))
}

/** @param account the name that the warnings use for the login. */
export function onlyCopyWarning(account: string, log: Log | null): OnlyCopyWarning {
  const token = `the only copy of the new token of ${account}`
  const warning: OnlyCopyWarning = {
    held(error) {
      const isNew = !atExit.has(warning)
      const why = `The store has not saved it: ${reasonOf(error)} ${SPOOL}`
      if (atExit.size === 0) process.on("exit", warnAtExit)
      atExit.set(
        warning,
        `quorate: this process is discarding ${token}, so you may have to log in again. ${why}`,
      )
      if (!isNew) return
      log?.info("this process has the only copy of the new token", { error })
      process.emitWarning(
        `quorate: this process has ${token}, and keeps trying to save it. Don't stop it. ${why}`,
        { code: CODE },
      )
    },
    settled() {
      if (atExit.delete(warning) && atExit.size === 0) process.off("exit", warnAtExit)
    },
    closed() {
      const text = atExit.get(warning)
      if (text === undefined) return
      log?.info("closed with the only copy of the new token")
      process.emitWarning(text, { code: CODE })
      // The application may exit before Node has printed that.
      process.nextTick(() => warning.settled())
    },
  }
  return warning
}

function reasonOf(error: unknown): string {
  if (!isQuorateError(error)) return "it does not respond."
  const message = error.message.replace(/\.$/, "")
  return error.hint === undefined ? `${message}.` : `${message} (${error.hint}).`
}
