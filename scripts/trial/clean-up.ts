/** Removes what the trial has made on this machine, and names what it can't remove. */

import { existsSync, readFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { basename } from "node:path"

import { endCommitter } from "../../src/io/machine/committer-files.ts"
import { profileDirectory } from "../../src/io/machine/profile.ts"
import { deleteStoreNote } from "../../src/session/process/member/restored-store.ts"
import type { Device } from "./device.ts"
import type { Report } from "./report.ts"

export async function cleanUp(
  devices: readonly Device[],
  folder: string,
  report: Report,
): Promise<void> {
  const attempt = (what: string, remove: () => unknown): Promise<unknown> =>
    Promise.resolve()
      .then(remove)
      .catch(() => report.left(what))
  for (const device of devices) {
    await device.killAll()
    const directory = profileDirectory(device.profile)
    await attempt("a committer process, which ends by itself", () => endCommitter(directory))
    await attempt("a file in the folder quorate-notes", () => deleteStoreNote(directory.stateDb))
    if (!existsSync(directory.keychainFile)) continue
    const [account = ""] = readFileSync(directory.keychainFile, "utf8").split("\n")
    await attempt(`the keychain's entry ${account} of quorate`, () => deleteKey(account))
  }
  // Windows can't delete the files that a refresh worker still has open.
  await attempt(`the temporary folder ${basename(folder)}`, () =>
    rm(folder, { recursive: true, force: true, maxRetries: 35 }),
  )
  // No variable moves this folder, and the user's own quorate shares it.
  if (process.platform === "darwin") report.left("compiled code in ~/Library/Caches/quorate-code")
}

/** The product never deletes a key, because a backup of the profile may need it. */
async function deleteKey(account: string): Promise<void> {
  const { AsyncEntry } = await import("@napi-rs/keyring")
  const entry = new AsyncEntry("quorate", account, { linux: { store: "secret-service" } })
  if (!(await entry.deleteCredential())) throw new Error("the entry wasn't found")
}
