/**
 * What `adopt` and `release` share: reading the program's file, and comparing its login with this
 * profile's.
 */

import { realpathSync } from "node:fs"

import { errorCodeOrNull, isQuorateError, retryableError } from "#base/errors"
import { shownUrl } from "#base/shown-url"
import type { ProviderSettings } from "#oauth/types"
import { type FileLogin, Mover, readProgramFile } from "#gateway/adoption"
import { hasMoves } from "#gateway/programs"
import { resolveUserPath, openProfileDirectory } from "#profile"
import { discover } from "#internal/io/oauth/metadata"
import { readFacts } from "#admin/inspect"
import { hasRecord } from "#admin/settings"
import type { Session } from "#api/types"
import type { Context } from "../../context.ts"
import { cliUsageError } from "../../failure.ts"
import {
  isProfile,
  FIND_DEVICES_MS,
  waitForClusterState,
  waitForFullyLoadedState,
  withSession,
} from "../../with-session.ts"

/**
 * Returns the real path of the program's file, with links resolved.
 *
 * @throws QuorateError `USAGE` if the file can't be read.
 */
export function programFile(command: string, named: string): string {
  try {
    const path = realpathSync(resolveUserPath(named))
    readProgramFile(path)
    return path
  } catch (error) {
    if (isQuorateError(error)) throw error
    const code = errorCodeOrNull(error) ?? "unknown"
    throw cliUsageError(
      `${command}: ${named} cannot be read (${code})`,
      "specify the program's own file",
    )
  }
}

/** True if `init` or a join has set the profile up. */
export function isSetUp(profile: string): boolean {
  return isProfile(profile) && hasRecord(openProfileDirectory(profile))
}

/** How long another command may take to finish its move, in ms. */
export const LOGIN_MOVE_WAIT_MS = 30_000

/**
 * Finishes interrupted moves of logins, as far as possible.
 * @throws QuorateError if a login has to wait. The message says why.
 */
export async function finishEarlierMoves(context: Context): Promise<void> {
  if (!isProfile(context.profile)) return
  const { gatewayClients } = openProfileDirectory(context.profile)
  if (!hasMoves(gatewayClients)) return
  await withSession(context, async (session) => {
    await waitForClusterState(session, context.signal, FIND_DEVICES_MS)
    const [waiting] = await Mover.run(gatewayClients, session, (mover) => mover.settle())
    if (waiting !== undefined) throw waiting
  })
}

/**
 * Runs `work` with the cluster's whole state, while no other command moves a login of this profile.
 * Finishes interrupted moves first, as far as possible.
 *
 * @param file the program's file. It may have been renamed during such a move.
 * @throws QuorateError `NO_QUORUM`.
 */
export function withLoginMoveLock<T>(
  context: Context,
  file: string,
  work: (mover: Mover, session: Session) => Promise<T> | T,
): Promise<T> {
  const { gatewayClients } = openProfileDirectory(context.profile)
  const settled = async (mover: Mover, session: Session): Promise<T> => {
    const waiting = await mover.settle(readProgramFile(file).text)
    // A login whose file is gone must not keep other programs from using quorate.
    for (const { hint, message } of waiting) context.output.note(`${message}: ${hint ?? ""}`)
    return work(mover, session)
  }
  return withSession(context, async (session) => {
    const isWhole = await waitForFullyLoadedState(session, context, FIND_DEVICES_MS)
    const { cause, stage } = session.status()
    const isConnecting = stage === "connecting" || (stage === "retrying" && cause === "no_quorum")
    if (isWhole && !isConnecting && cause !== "removed")
      return Mover.run(
        gatewayClients,
        session,
        (mover) => settled(mover, session),
        LOGIN_MOVE_WAIT_MS,
      )
    const message = "it is not known whether your devices have a login; nothing was changed"
    throw retryableError("NO_QUORUM", message, "see: quorate status")
  })
}

/**
 * The server and the client of this profile. The token endpoint may come from the server's
 * metadata.
 */
export interface ProfileServer {
  readonly provider: ProviderSettings
  /** Null if the metadata can't be read now. */
  readonly tokenEndpoint: string | null
}

/** Returns null if no server is set for this profile. */
export async function serverOfProfile({ profile }: Context): Promise<ProfileServer | null> {
  const { format, provider } = await readFacts(profile)
  if (provider === null) return null
  const { issuer, tokenEndpoint } = provider
  if (tokenEndpoint !== null || issuer === null) return { provider, tokenEndpoint }
  const found = await discover(issuer, { format }).catch(() => null)
  return { provider, tokenEndpoint: found?.tokenEndpoint ?? null }
}

/**
 * Compares the program's login with the server and the client of this profile.
 *
 * @param tokenUrl the program's own token URL. Null if its file doesn't name one.
 * @returns the first difference, in words. Null if the file shows none.
 */
export function describeProviderMismatch(
  { provider, tokenEndpoint }: ProfileServer,
  { clientId, hasSecret }: Pick<FileLogin, "clientId" | "hasSecret">,
  tokenUrl: string | null,
): string | null {
  if (clientId !== null && provider.clientId !== clientId) return `the client ${clientId}`
  if (hasSecret && provider.clientAuthentication === "none") return "a client with a secret"
  if (tokenUrl === null) return null
  const own = URL.parse(tokenUrl)
  if (tokenEndpoint === null) {
    // The metadata can't be read now. But if the token URL is at the issuer's own host, the login
    // goes to no other server.
    if (own !== null && own.origin === URL.parse(provider.issuer ?? "")?.origin) return null
    const message = "the server's metadata cannot be read"
    throw retryableError(
      "DISCOVERY_FAILED",
      message,
      "try again when the server can be reached; nothing was changed",
    )
  }
  return own?.href === URL.parse(tokenEndpoint)?.href ? null : `the token URL ${shownUrl(tokenUrl)}`
}
