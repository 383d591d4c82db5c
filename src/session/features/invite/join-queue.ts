/** Runs the joins of a profile one after another, whichever call has asked for them. */

import { resolve } from "node:path"

import { changedError, isQuorateError } from "../../../core/base/errors.ts"
import { raceWithAbort } from "../../../io/machine/keep-alive.ts"
import { profileDirectory } from "../../../io/machine/profile.ts"
import type { JoinClusterOptions, Joined } from "../../contracts/types.ts"
import { hasLeft, savedLoginName, wasUsed } from "../../profile/state/joinable.ts"
import { hasJoinedWith } from "./join-steps.ts"

export interface JoinAttempt extends JoinClusterOptions {
  /** With `discardLogin`: names the login that the profile had when the call was made. */
  readonly login: string | undefined
}

/** This process's attempt for each profile. */
const attempts = new Map<string, Promise<Joined>>()

/** After a double click, the second call waits for the first. Each keeps its own signal. */
export async function joinInTurn(
  options: JoinClusterOptions,
  join: (attempt: JoinAttempt) => Promise<Joined>,
): Promise<Joined> {
  const { discardLogin, profile, signal } = options
  const path = resolve(profile)
  const directory = profileDirectory(path)
  const login = discardLogin === true ? savedLoginName(directory) : undefined
  for (let first = attempts.get(path); first !== undefined; first = attempts.get(path)) {
    const ended = first.catch(() => null)
    const joined = await (signal === undefined ? ended : raceWithAbort(ended, signal))
    if (joined !== null && hasJoinedWith(options)) return joined
  }
  const attempt = join({ ...options, login }).finally(() => attempts.delete(path))
  attempts.set(path, attempt)
  return attempt.catch((error: unknown) => {
    if (!isQuorateError(error)) throw error
    // `describeError` offers to give that login up.
    if (error.problem === "has_own_login" || error.problem === "cut_off")
      throw changedError(error, { login: savedLoginName(directory) })
    // The button that names the ticket's storage repeats this call, with the user's consent.
    const hasConsent = error.ticketStorage !== undefined && login !== undefined
    const mayNeedIt = wasUsed(directory) && !hasLeft(directory)
    throw hasConsent && mayNeedIt ? changedError(error, { login }) : error
  })
}
