/**
 * Runs before and after all tests. It builds the programs that tests start (`scripts/build.ts`), if
 * `npm install` has not done so. It also prepares what every test finds: an empty home directory, a
 * directory for temporary files that is removed afterwards even if a test was killed, and settings
 * that keep the clients of clouds from looking for their metadata servers.
 */

import { execFileSync } from "node:child_process"
import { mkdtempSync, realpathSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { endUsersOf, RUN_PREFIX } from "../helpers/folder-users.ts"
import { useOwnHome } from "./own-home.ts"

const VARIABLE = process.platform === "win32" ? "TEMP" : "TMPDIR"
/**
 * With these variables, a test could find the settings or programs of the person who runs it, or
 * send its requests to a proxy instead of its own server.
 */
const NOT_PASSED =
  /^(?:XDG_.*|AWS_.*|AZURE_.*|GOOGLE_.*|QUORATE_PROFILE|DBUS_.*|(?:https?|all)_proxy)$/i
const AT_HOME = {
  AWS_EC2_METADATA_DISABLED: "true",
  METADATA_SERVER_DETECTION: "none",
}

/**
 * True if the run includes tests that start many programs. A single test of another folder starts
 * few of them or none, and a program also runs from its source.
 */
function needsBuild(): boolean {
  const files = process.argv.filter((word) => /^(?:test|packages)\//.test(word))
  return files.length === 0 || files.some((path) => /^test\/(?:process|external)/.test(path))
}

/** Called once for each project of a run. All projects share the directory of the first one. */
export function setup(): (() => Promise<void>) | undefined {
  if (needsBuild())
    execFileSync(process.execPath, [join(import.meta.dirname, "../../scripts/build.ts")])
  if (tmpdir().includes(RUN_PREFIX)) return undefined
  // On macOS a socket's path must be short, but the directory for temporary files has a long one.
  // The path must not contain links or shortened names, because programs of the system would see
  // another path then.
  const above = realpathSync.native(process.platform === "darwin" ? "/tmp" : tmpdir())
  const temporary = mkdtempSync(join(above, RUN_PREFIX))
  for (const name of Object.keys(process.env)) if (NOT_PASSED.test(name)) delete process.env[name]
  // With a cache in each home, the command would compile its code again in each test.
  const cache = { XDG_CACHE_HOME: join(temporary, "cache") }
  Object.assign(process.env, { ...AT_HOME, ...cache, [VARIABLE]: temporary })
  useOwnHome()
  return () => {
    endUsersOf(temporary)
    return rm(temporary, { recursive: true, force: true, maxRetries: 10 })
  }
}
