/** Finds the programs of PostgreSQL. */

import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"

/** Debian keeps the programs of each version in a separate folder, which isn't in the path. */
const VERSIONS = "/usr/lib/postgresql"

/** Returns the folder with the newest version's programs, or null if PostgreSQL isn't installed. */
export function postgresTools(): string | null {
  if (!existsSync(VERSIONS)) return null
  const [newest] = readdirSync(VERSIONS)
    .toSorted((a, b) => Number(b) - Number(a))
    .map((version) => join(VERSIONS, version, "bin"))
    .filter((path) => existsSync(join(path, "initdb")))
  return newest ?? null
}
