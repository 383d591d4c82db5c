/** Tells the user how to go on if a profile's directory, or a folder above it, is another user's. */

import { realpathSync, statSync } from "node:fs"

import { tryOrNull } from "../../core/base/errors.ts"
import { shellWord } from "../../core/base/typed.ts"
import { homeDirectory } from "./home.ts"
import { isInside } from "./shared-folder.ts"

const CHOOSE = "Choose another `profile`, in a folder that you own."

export function ownerName(uid: number): string {
  return uid === 0 ? "root" : `user ID ${uid}`
}

/**
 * @param folder belongs to another user.
 * @param profile the folder itself, or a directory below it.
 */
export function foreignFolderHint(
  folder: string,
  profile: { readonly path: string; readonly stateDb: string },
  uid: number,
): string {
  // An earlier `sudo` leaves such folders. Elsewhere, `chown` could take one from its rightful owner.
  if (isInOwnHome(folder, uid))
    return `Run: sudo chown ${folder === profile.path ? "-R " : ""}${uid} ${shellWord(folder)}`
  // Null if the folder is closed, as another user's profile always is.
  const store = tryOrNull(() => statSync(profile.stateDb, { throwIfNoEntry: false }))
  if (store === undefined) return CHOOSE
  return `${CHOOSE} If this one has a login that you need, ask its owner for a secret: \`gateway.secret\``
}

/** `HOME` may be another user's, as under `sudo`, or `/`, as in a container. */
function isInOwnHome(folder: string, uid: number): boolean {
  const isOwn = (home: string): boolean =>
    statSync(home).uid === uid && isInside(realpathSync(folder), realpathSync(home))
  return uid !== 0 && tryOrNull(() => isOwn(homeDirectory() ?? "")) === true
}
