/**
 * Chooses the file from which to start a program. The built file in `dist/checkout` starts in a
 * third of the time, because Node would have to read hundreds of TypeScript files.
 */

import { spawnSync } from "node:child_process"
import { existsSync } from "node:fs"
import { basename, join } from "node:path"

export const ROOT: string = join(import.meta.dirname, "..")
export const BUILT: string = join(ROOT, "dist/checkout")

// The limit for refreshes doesn't apply to programs that are started from here, because
// demonstrations and measurements need more.
process.env["QUORATE_REFRESHES_PER_MINUTE"] ??= "100000"

let wasBuilt: boolean | null = null

/**
 * Returns the file that starts the program at `path`, such as `cluster/member.ts`. It is the built
 * one, unless a source has changed since.
 */
export function programOf(path: string): string {
  wasBuilt ??= isBuilt()
  const name = join(BUILT, basename(path, ".ts"))
  const files = wasBuilt ? [`${name}.cjs`, `${name}.js`] : []
  return files.find((file) => existsSync(file)) ?? join(ROOT, path)
}

/**
 * Asks the same script as the command `quorate` in a checkout. Returns false if the system has no
 * `sh`.
 */
export function isBuilt(): boolean {
  const env = { ...process.env, root: ROOT }
  return spawnSync("sh", [join(ROOT, "scripts/built.sh")], { env }).status === 0
}
