/** Notices that a file was written or replaced, without reading it. */

import { statSync } from "node:fs"

import { tryOrNull } from "../../core/base/errors.ts"

/** Returns a text that changes whenever one of the files does, and when one appears or goes. */
export function fileVersion(...paths: readonly string[]): string {
  const stats = paths.map((path) => tryOrNull(() => statSync(path)))
  return stats.map((stat) => stat && `${stat.ino} ${stat.mtimeMs} ${stat.size}`).join()
}
