/**
 * Runs before and after `npm pack`. The published package.json leaves out what only a clone needs.
 * Otherwise npm would ask users to approve the build when they install the package.
 */

import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs"

import type packageJson from "../package.json"

const FILE = "package.json"
/** In a directory that is never part of the package. */
const WHOLE = "dist/checkout/package.json"

if (process.env["npm_lifecycle_event"] === "postpack") {
  if (existsSync(WHOLE)) renameSync(WHOLE, FILE)
} else {
  const { allowScripts, imports, ...rest } = JSON.parse(readFileSync(FILE, "utf8")) as Partial<
    typeof packageJson
  >
  const { prepare, ...scripts } = rest.scripts ?? {}
  // This condition of `exports` leads to the source, which isn't packed.
  const withoutSource = (name: string, value: unknown): unknown =>
    name === "quorate-source" ? undefined : value
  // If an earlier `npm pack` was interrupted, the shortened file is still here, and the complete
  // one is safe.
  if ((allowScripts ?? imports ?? prepare) !== undefined) {
    mkdirSync("dist/checkout", { recursive: true })
    cpSync(FILE, WHOLE, { preserveTimestamps: true })
    writeFileSync(FILE, `${JSON.stringify({ ...rest, scripts }, withoutSource, 2)}\n`)
  }
}
