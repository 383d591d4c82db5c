/**
 * Keeps adopted programs working after a new login. A program's file still has the access token of
 * the previous login. The server rejects that token, but the program would go on using it until its
 * expiry time, which may be an hour away.
 */

import { readFileSync, realpathSync } from "node:fs"
import { join } from "node:path"

import { tryOrNull } from "#base/errors"
import {
  adoptedPrograms,
  expireProgramTokens,
  finishMovesInBackground,
  hasPrograms,
  publishPlaceholders,
  readLoginReleaseNote,
} from "#gateway/programs"
import { userLogins } from "#gateway/clients"
import { writeDurably } from "#files/change-file"
import { earlierClusters, openProfileDirectory } from "#profile"
import { onDisk } from "#plugin/inspect"
import type { Session } from "#api/types"
import type { Context } from "./context.ts"
import { describeFailure } from "./failure.ts"
import { hasLastingMember, disableAutostart } from "./service/keep-running.ts"

/**
 * The name of a file next to the gateway's clients. It has the number of the login for which the
 * programs' tokens were last expired.
 */
const EPOCH = ".epoch"

/**
 * Makes the adopted programs ask for a new token at once, unless that was done for this login
 * already.
 *
 * @param epoch the number of the login.
 */
export async function expireTokensOnce(profile: string, epoch: number): Promise<void> {
  const directory = openProfileDirectory(profile)
  if (adoptedPrograms(directory).length === 0) return
  const path = join(directory.gatewayClients, EPOCH)
  const known = tryOrNull(() => readFileSync(path, "utf8"))
  const earlier = earlierClusters(directory.path)
  const login = earlier === 0 ? String(epoch) : `${earlier} ${epoch}`
  if (known === login) return
  await expireProgramTokens(directory)
  writeDurably(path, login)
}

/**
 * Stops the processes that only ran for programs, after the last program has got its login back.
 *
 * @param profile of that login.
 */
export async function stopIfUnneeded(profile: string): Promise<void> {
  const logins = [...new Set([realpathSync(profile), ...userLogins()])]
  // One process serves the programs of all logins.
  if (logins.some(hasPrograms)) return
  for (const login of logins) {
    const directory = openProfileDirectory(login)
    const isEmpty =
      readLoginReleaseNote(directory.gatewayClients) !== null && onDisk(directory).epoch === 0
    if (isEmpty && hasLastingMember(login)) await disableAutostart(login)
  }
}

/**
 * For processes that keep running. For each new login, wherever the user logged in, calls
 * {@link expireTokensOnce}, and tells the other devices about the programs. Also finishes
 * interrupted moves of logins.
 * @returns a function that ends this.
 */
export function syncProgramsOnNewLogin(session: Session, { output, profile }: Context): () => void {
  const failed = (error: unknown): void =>
    output.note(
      `your adopted programs may still use an old token: ${describeFailure(error).message}`,
    )
  const clients = openProfileDirectory(profile).gatewayClients
  let last = -1
  const follow = (epoch: number): void => {
    if (epoch === last || epoch === 0) return
    last = epoch
    expireTokensOnce(profile, epoch)
      .then(() => publishPlaceholders(clients, session))
      .catch(failed)
  }
  const { epoch, stage } = session.status()
  if (stage !== "relogin") follow(epoch)
  const unsubscribe = session.subscribe((event) => {
    if (event.type !== "token") return
    // The next token may be of another cluster, with the same epoch.
    if (event.token === null) last = -1
    else follow(event.token.epoch)
  })
  const stop = finishMovesInBackground(clients, session)
  return () => {
    unsubscribe()
    stop()
  }
}
