/** Decides where the spool of a fleet is, and checks that this process can write there. */

import { createHash } from "node:crypto"
import { accessSync, constants } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join, sep } from "node:path"

import { storeError } from "#base/errors"
import { defaultProfileDirectory, missingDirectories, openProfileDirectory } from "#profile"
import { hostName, userName } from "#system/names"
import { messageOf } from "./stores/errors.ts"
import type { FleetSettings } from "./wire/options.ts"

const HINT =
  "set `spool` to a writable local directory, or to false to accept that a response is lost " +
  "with its process (QUORATE_SPOOL for the CLI)"
/** The properties in which the clients of Redis and PostgreSQL name their database. */
const ADDRESS_FIELDS =
  "options startupNodes socket url connectionString host port path name user username db database keyPrefix"
/** `pg` takes from these variables what its options leave out. */
const PG_VARIABLES = ["PGHOST", "PGPORT", "PGUSER", "PGDATABASE", "PGOPTIONS"]
const PASSWORDS = /(?<=\/\/[^/?#":]*):[^/?#"]*(?=@)|(?<=[?&])\w*password=[^&"]*/gi

/**
 * Returns null if the application wants no spool.
 *
 * @throws QuorateError `STORE_UNUSABLE`
 */
export function spoolPath({ spool, store }: FleetSettings): string | null {
  if (spool === false) return null
  const inPrivate = (folder: string): string =>
    join(openProfileDirectory(folder).path, nameOf(store))
  const candidates =
    spool === undefined
      ? [
          () => inPrivate(join(dirname(defaultProfileDirectory()), "quorate-spool")),
          () => inPrivate(join(tmpdir(), `quorate-spool-${process.getuid?.() ?? userName()}`)),
        ]
      : [() => spool]
  const problems: string[] = []
  for (const candidate of candidates) {
    try {
      const path = candidate()
      const [missing] = missingDirectories(path)
      // The separator makes this fail for a file.
      accessSync((missing === undefined ? path : dirname(missing)) + sep, constants.W_OK)
      return path
    } catch (error) {
      problems.push(messageOf(error).replace("the profile directory ", ""))
    }
  }
  throw storeError("STORE_UNUSABLE", `the fleet's spool is unusable: ${problems.join("; ")}`, HINT)
}

/**
 * Each fleet has its own spool, because a process discards the responses that its own record has no
 * use for. So has each machine, because the copies of a disk image must not share their slots'
 * names. Passwords and keys are left out, because they may change between two starts.
 */
function nameOf({ address, prefix = "quorate", type }: FleetSettings["store"]): string {
  const variables = type === "postgres" ? PG_VARIABLES.map((name) => process.env[name]) : []
  const fields = ADDRESS_FIELDS.split(" ")
  const place = JSON.stringify([address, variables], fields).replace(PASSWORDS, "")
  return createHash("sha256").update(`${hostName()} ${prefix} ${place}`).digest("hex").slice(0, 16)
}
