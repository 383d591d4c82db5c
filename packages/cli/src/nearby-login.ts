/**
 * Finds the login that an application keeps in a folder inside the current one. A command that
 * finds no login of its own names that folder in its hint.
 */

import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"

import { tryOrNull } from "#base/errors"

/** Every profile that was set up has this file. */
const STATE = "state.db"
/**
 * Every profile that was set up has one of these files: its key, or the name of the keychain entry
 * that has the key.
 */
const KEYS = ["key", "keychain"]
/** Look at no more folders than this. */
const FOLDERS_MAX = 1_000

/** @returns the name of a folder in `directory`, or null. */
export function findProfileSubfolder(directory: string): string | null {
  const entries = tryOrNull(() => readdirSync(directory, { withFileTypes: true })) ?? []
  const folders = entries.filter((entry) => entry.isDirectory()).slice(0, FOLDERS_MAX)
  const has = (folder: string, file: string): boolean => existsSync(join(directory, folder, file))
  const found = folders.find(({ name }) => has(name, STATE) && KEYS.some((file) => has(name, file)))
  return found?.name ?? null
}
