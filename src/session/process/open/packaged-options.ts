/**
 * Demands the options without which a packaged application would keep its key in a file unasked, or
 * lose its login in a crash or an update. The demands depend on the packaging and not on the
 * machine, so they fail for the developer first.
 */

import { resolve } from "node:path"

import { type QuorateError, usageError } from "../../../core/base/errors.ts"
import { awaitLazyImport } from "../../../core/base/late.ts"
import { isCommandProcess } from "../../../io/http/proxy.ts"
import {
  isBundled,
  isCompiledApplication,
  isElectronMain,
  isMacStore,
} from "../../../io/machine/child-program.ts"
import { keyLocation } from "../../../io/machine/keys/profile-key.ts"
import { profileDirectory } from "../../../io/machine/profile.ts"
import { withProfilePath } from "../../../io/machine/profile-path.ts"
import { isInside } from "../../../io/machine/shared-folder.ts"
import {
  dependsOnFuse,
  refreshWorkerArguments,
} from "../../../member/refresh-worker/start-process.ts"
import { checkProfileOption, keyOptions } from "../../contracts/check-options.ts"
import { hasRecord, openKey } from "../../profile/setup/settings.ts"
import { CATCHING_UP_MS, waitUntil } from "../../features/status/wait-for-status.ts"
import type { Session, SessionOptions } from "../../contracts/types.ts"

/**
 * Checks the place of a new profile and of its key, and returns the options to open it with. Where
 * `key` is required, it only says where a new key goes, because the application's users may have
 * their keys in different places.
 *
 * @param mayCreate whether the call would create the profile if it didn't exist.
 * @throws QuorateError `INVALID_OPTIONS`.
 */
export function packagedOptions<T extends Pick<SessionOptions, "profile" | "key">>(
  options: T,
  mayCreate: boolean,
): T {
  if (mayCreate) refuseSnapRevision(options)
  if (!isBundled() && !isElectronMain()) return options
  const profile = checkProfileOption(withProfilePath(options))
  const { key } = keyOptions(options)
  if (key === undefined && mayCreate) throw keyRequired()
  const isPlaced = typeof key === "string" && keyLocation(profileDirectory(profile)) !== null
  return isPlaced ? { ...options, key: undefined } : options
}

/**
 * Each update of a snap copies this folder, and a copied profile doesn't refresh. The CLI's users
 * only get the warning of `openProfileDirectory`, because they haven't chosen the packaging.
 */
function refuseSnapRevision(options: Pick<SessionOptions, "profile">): void {
  const { HOME: home, SNAP_USER_DATA: revision } = process.env
  // A terminal that a snap has started has the variable too, but keeps the user's home.
  if (!revision || home !== revision || isCommandProcess()) return
  const profile = resolve(checkProfileOption(withProfilePath(options)))
  if (!isInside(profile, revision) || hasRecord(profileDirectory(profile))) return
  throw usageError(
    "INVALID_OPTIONS",
    `a profile in ${revision} would stop working at the snap's next update: pass \`profile: join(process.env.SNAP_USER_COMMON ?? homedir(), ".my-app", "login")\``,
    "each update copies that folder, and a copied profile doesn't refresh",
  )
}

function keyRequired(): QuorateError {
  const [application, safer] = isElectronMain()
    ? [
        "a packaged Electron application",
        '`key: safeStorageKey(safeStorage)` of "quorate/electron"',
      ]
    : ["a bundle or an executable", 'a `KeyHolder`, or `key: "helper:/PATH"`']
  return usageError(
    "INVALID_OPTIONS",
    `the option \`key\` is required, because ${application} can't use the system's keychain: pass ${safer}, or else \`key: "file"\``,
    "with a file, a copy of the profile's folder gives access to the login. An existing key stays where it is",
  )
}

/**
 * Calls `open`, unless the application lacks a refresh worker that `runProgram` would supply.
 * A witness needs none.
 *
 * @throws QuorateError `USAGE`.
 */
export async function openIfWorkerExists(
  options: SessionOptions,
  open: () => Promise<Session>,
): Promise<Session> {
  if (!lacksWorker() || options.requireWorker === false) return open()
  const directory = profileDirectory(checkProfileOption(withProfilePath(options)))
  const { savedCapability, wasAdmitted } = await awaitLazyImport(
    import("../../profile/state/inspect.ts"),
  )
  /** Returns false if the device may still turn out to be a witness. */
  const refuseUnlessWitness = async (mayJoin: boolean): Promise<boolean> => {
    const capability = savedCapability(directory, await openKey(directory, keyOptions(options)))
    if (capability === "witness") return true
    if (capability === null && (mayJoin || wasAdmitted(directory))) return false
    throw workerRequired()
  }
  const mayJoin = Boolean(options.ticket) && options.provider === undefined
  if (hasRecord(directory)) {
    if (await refuseUnlessWitness(mayJoin)) return open()
  } else if (!mayJoin) throw workerRequired()
  // Only the log tells a new member whether it was admitted as a witness.
  const session = await open()
  try {
    const { signal = new AbortController().signal } = options
    await waitUntil(session, signal, CATCHING_UP_MS, ({ members }) => members.some(isSelf))
    await refuseUnlessWitness(false)
    return session
  } catch (error) {
    await session.close()
    throw error
  }
}

const isSelf = ({ self }: { readonly self: boolean }): boolean => self

/** A plain bundle only gets a warning, because its users choose the runtime. */
function lacksWorker(): boolean {
  if (isMacStore()) return false
  return dependsOnFuse() || (isCompiledApplication() && refreshWorkerArguments() === null)
}

function workerRequired(): QuorateError {
  const [application, line] = isElectronMain()
    ? [
        "with its runAsNode fuse off, this Electron application",
        "`await runProgram()`, in an ES module",
      ]
    : ["this executable", "`if (!runProgram()) main()`"]
  return usageError(
    "USAGE",
    `${application} has no refresh worker, so a crash during a refresh could lose the login: begin the main file with ${line}`,
    'import `runProgram` from "quorate/program". To accept the risk instead, pass `requireWorker: false`',
  )
}
