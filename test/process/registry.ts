/**
 * Installs packages from the npm registry that only a few tests need, so that contributors do not
 * have to install them.
 */

import { spawnSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"

/**
 * The folder with the packages for the tests there, for `npm run mutants` and for a measurement. It
 * has a lock file.
 */
export const OTHERS: string = join(import.meta.dirname, "others")
/** What npm prints if it cannot reach the registry. */
export const UNREACHED: RegExp = /ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ETIMEDOUT|ENETUNREACH/

/** Installs packages into an empty directory. @returns false if the registry cannot be reached. */
export function installed(directory: string, ...packages: readonly string[]): boolean {
  // Node's executable is installed by its package's script, Bun's and Deno's by a package for this platform.
  const allowed = { private: true, allowScripts: { node: true, bun: false, deno: false } }
  writeFileSync(join(directory, "package.json"), JSON.stringify(allowed))
  return install(directory, packages)
}

/**
 * Installs the packages in {@link OTHERS}. If all are there, npm sees that within seconds. @returns
 * false if the registry cannot be reached.
 */
export function installOthers(): boolean {
  process.stderr.write(
    "Installing what only the full tier needs: about a minute, the first time.\n",
  )
  return install(OTHERS)
}

/** Vitest calls this before the tests in that folder. */
export function setup(): void {
  if (!installOthers()) throw new Error("The npm registry is not reached.")
}

function install(directory: string, packages: readonly string[] = []): boolean {
  const quiet = ["--no-audit", "--no-fund", "--fetch-retries=1", "--prefer-offline"]
  const args = ["install", ...quiet, ...packages]
  // On Windows npm is a script, which only a shell can start.
  const shell = process.platform === "win32"
  const { status, stderr } = spawnSync("npm", args, { cwd: directory, encoding: "utf8", shell })
  if (status !== 0 && !UNREACHED.test(stderr)) throw new Error(stderr)
  return status === 0
}
