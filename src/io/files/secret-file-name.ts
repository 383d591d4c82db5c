/** Names a secret's file in an error. The user may have given the secret itself as the path. */

import { existsSync } from "node:fs"
import { dirname } from "node:path"

/** Returns the path if it exists. Otherwise shows only the part of it that does. */
export function secretFileName(path: string): string {
  if (existsSync(path)) return path
  let folder = dirname(path)
  while (!existsSync(folder) && folder !== dirname(folder)) folder = dirname(folder)
  return folder === dirname(folder) ? "the file" : `the file under ${folder}`
}
