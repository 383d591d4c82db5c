/**
 * `node scripts/audit.ts [SBOM]`: runs `npm audit` on exactly the packages that an SBOM lists, by
 * default the one of the built package. Exits with npm's code, so any advisory fails.
 */

import { spawnSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { ROOT } from "../cluster/programs.ts"
import { type Sbom, SBOM_FILE } from "./sbom.ts"

const [, , path = join(ROOT, "dist/lib", SBOM_FILE)] = process.argv
const { components } = JSON.parse(readFileSync(path, "utf8")) as Sbom
if (components.length === 0) throw new Error(`${path} lists no packages`)

// npm audits a lock file. Further versions of one package get an alias there.
const dependencies: Record<string, string> = {}
const packages: Record<string, object> = { "": { dependencies } }
for (const { name, version } of components) {
  const alias = name in dependencies ? `${name}-${version}` : name
  dependencies[alias] = alias === name ? version : `npm:${name}@${version}`
  packages[`node_modules/${alias}`] = { name, version }
}

const project = mkdtempSync(join(tmpdir(), "quorate-audit-"))
try {
  writeFileSync(join(project, "package.json"), JSON.stringify({ private: true, dependencies }))
  writeFileSync(
    join(project, "package-lock.json"),
    JSON.stringify({ lockfileVersion: 3, packages }),
  )
  process.stdout.write(`Auditing ${components.length} bundled packages\n`)
  // On Windows npm is a script, which only a shell can start.
  const audit = spawnSync("npm audit --package-lock-only", {
    cwd: project,
    shell: true,
    stdio: "inherit",
  })
  process.exitCode = audit.status ?? 1
} finally {
  rmSync(project, { recursive: true })
}
