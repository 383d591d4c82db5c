/**
 * Finds out whether the way in which the application is packaged leaves it without a committer, or
 * rules out a refresh worker. Its author would otherwise learn that only from a user's crash.
 */

import { join } from "node:path"

import { warnOnce } from "../../io/http/warn-once.ts"
import {
  isCompiledApplication,
  isMacStore,
  siblingProgramArgument,
} from "../../io/machine/child-program.ts"
import {
  AS_REFRESH_WORKER,
  dependsOnFuse,
  refreshWorkerArguments,
} from "../../member/refresh-worker/start-process.ts"

const LOSES_LOGIN = "a crash during a refresh can lose the login"
const BLOCKS = "after a crash during a refresh, other devices wait until it starts again"
const CALL = 'Call runProgram() of "quorate/program" first in the main file'

/** The argument that runs `committer.ts`, which must stay beside this file. Null if it is missing. */
export function committerProgram(): string | null {
  return siblingProgramArgument(import.meta.url, "committer")
}

/** Returns what is missing, with its consequence and remedy. Null if nothing is. */
export function packagingProblem(): string | null {
  const worker = refreshWorkerArguments()
  if (isMacStore()) return `The Mac App Store's sandbox forbids a refresh worker, so ${LOSES_LOGIN}`
  // Such an application has passed `requireWorker: false`, or is a witness.
  if (dependsOnFuse() || (worker === null && isCompiledApplication())) return null
  if (worker === null) return `This executable has no refresh worker, so ${LOSES_LOGIN}. ${CALL}`
  if (isAppImage()) return `An AppImage's files can vanish when it ends, so ${BLOCKS}`
  if (worker.includes(AS_REFRESH_WORKER)) return null
  return committerProgram() === null
    ? `This bundle has no committer, so ${BLOCKS}. ${CALL}. In an editor extension, keep quorate out of the bundle`
    : null
}

export function warnAboutPackaging(): void {
  const problem = packagingProblem()
  if (problem !== null) warnOnce(`${problem}.`, "QUORATE_PACKAGING")
}

/** A program that was only started from an AppImage, such as a terminal, has the variable too. */
function isAppImage(): boolean {
  const { APPDIR, APPIMAGE } = process.env
  return Boolean(APPIMAGE && APPDIR && process.execPath.startsWith(join(APPDIR, "/")))
}
