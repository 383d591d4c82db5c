/**
 * Finds the logins that this user's gateway serves on this machine: the default profile, the logins
 * with a name, and profiles in other places whose programs were adopted. A login is identified by
 * the real path of its profile.
 */

import { hash } from "node:crypto"
import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync } from "node:fs"
import { basename, dirname, isAbsolute, join } from "node:path"

import { tryOrNull } from "#base/errors"
import { shellWord } from "#base/typed"
import { writeDurably } from "#files/change-file"
import { defaultProfileDirectory, loginsDirectory, profileDirectory } from "#profile"

/**
 * The folder with the records about this user's gateway: `$XDG_STATE_HOME/quorate-gateway`, or its
 * counterpart on other systems.
 */
export function gatewayFolder(): string {
  return join(dirname(defaultProfileDirectory()), "quorate-gateway")
}

/** The files in the gateway's folder that name a profile in another place begin with this. */
const ELSEWHERE = "profile."

/** Returns the profiles of the user's logins. */
export function userLogins(): readonly string[] {
  const logins = loginsDirectory()
  const folder = gatewayFolder()
  const elsewhere = namesIn(folder)
    .filter((name) => name.startsWith(ELSEWHERE))
    .flatMap((name) => tryOrNull(() => readFileSync(join(folder, name), "utf8")) ?? [])
  const all = [
    defaultProfileDirectory(),
    ...namesIn(logins).map((name) => join(logins, name)),
    ...elsewhere,
  ]
  const profiles = all.filter((path) => existsSync(profileDirectory(path).stateDb))
  return [...new Set(profiles.flatMap((path) => tryOrNull(() => realpathSync(path)) ?? []))]
}

/** Makes the user's gateway serve this profile too, wherever it is. */
export function addUserLogin(profile: string): void {
  const path = realpathSync(profile)
  if (userLogins().includes(path)) return
  const folder = gatewayFolder()
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const digest = hash("sha256", path, "hex").slice(0, 16)
  writeDurably(join(folder, `${ELSEWHERE}${digest}`), path)
}

/**
 * Returns how the command begins for a login, such as `quorate --account work`.
 *
 * @param profile the folder of a profile. For any other text the command begins with `quorate`
 *   alone.
 */
export function cliPrefixForProfile(profile: string): string {
  if (!isAbsolute(profile) || isSamePath(profile, defaultProfileDirectory())) return "quorate"
  const name = basename(profile)
  const isNamed = isSamePath(profile, join(loginsDirectory(), name))
  return `quorate ${isNamed ? `--account ${name}` : `--profile ${shellWord(profile)}`}`
}

function isSamePath(a: string, b: string): boolean {
  const real = (path: string): string => tryOrNull(() => realpathSync(path)) ?? path
  return real(a) === real(b)
}

/** Returns the folder with the clients of a login's gateway. */
export function gatewayClientsFolder(profile: string): string {
  return profileDirectory(profile).gatewayClients
}

function namesIn(directory: string): readonly string[] {
  return (tryOrNull(() => readdirSync(directory)) ?? []).toSorted()
}
