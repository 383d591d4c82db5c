/**
 * Makes the types of the package in `dist`, as far as its entries need them. They mustn't refer to
 * a bundled package, because applications don't have it installed.
 */

import { execFileSync } from "node:child_process"
import { copyFileSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join, posix } from "node:path"

import packageJson from "../package.json" with { type: "json" }
import { ROOT } from "../cluster/programs.ts"
import { importedFile } from "./subpath-imports.ts"
import { moduleTypes } from "./token-file.ts"

/**
 * Applications do see one type of a bundled package: the registry of prom-client, which may be
 * quorate's or their own. So its types are copied.
 */
const PROM_CLIENT = join(ROOT, "dist/types/packages/metrics/src/prom-client.d.ts")
const REGISTRY = join(ROOT, "dist/types/packages/metrics/src/registry.d.ts")
const IMPORT = /\bfrom "(\.[^"]+)\.(?:js|ts)"|\bimport\("(\.[^"]+)\.(?:js|ts)"\)/g

export function makeTypes(): void {
  const tsc = join(ROOT, "node_modules/typescript/bin/tsc")
  // `npm run check` checks the types. Without that, writing them takes a third of the time.
  const args = [tsc, "--noCheck", "-p", join(ROOT, "tsconfig.package.json")]
  execFileSync(process.execPath, args, { stdio: "inherit" })
  makeImportsRelative()
  copyFileSync(join(ROOT, "node_modules/prom-client/index.d.ts"), PROM_CLIENT)
  const registry = readFileSync(REGISTRY, "utf8")
  writeFileSync(REGISTRY, registry.replace('from "prom-client"', 'from "./prom-client.ts"'))
  const modules = moduleTypes(join(ROOT, "dist/types"))
  const all = new Set(globSync("dist/**/*.d.ts", { cwd: ROOT }).map((path) => join(ROOT, path)))
  const needed = neededOf(all)
  for (const path of all) if (!needed.has(path)) rmSync(path)
  for (const [name, text] of Object.entries(modules))
    for (const ending of ["d.ts", "d.cts"])
      writeFileSync(join(ROOT, `dist/types/${name}.${ending}`), text)
}

/** The subpath imports lead to the source, which the package doesn't contain. */
function makeImportsRelative(): void {
  const cwd = join(ROOT, "dist/types")
  for (const found of globSync("{src,packages}/**/*.d.ts", { cwd })) {
    const path = found.replaceAll("\\", "/")
    const text = readFileSync(join(cwd, path), "utf8").replaceAll(
      /(?<=\bfrom "|\bimport\(")#[^"]+/g,
      (specifier) => posix.relative(posix.dirname(path), importedFile(path, specifier) ?? ""),
    )
    writeFileSync(join(cwd, path), text)
  }
}

/** Returns the files of the package's entries, and all files that they import. */
function neededOf(all: ReadonlySet<string>): ReadonlySet<string> {
  const entries = Object.values(packageJson.exports).flatMap((entry) =>
    typeof entry === "string" || !("types" in entry) ? [] : globSync(entry.types, { cwd: ROOT }),
  )
  const needed = new Set(entries.map((path) => join(ROOT, path)))
  // This loop also visits files that are added during it.
  for (const path of needed) {
    for (const [, from, late] of readFileSync(path, "utf8").matchAll(IMPORT)) {
      const file = `${join(dirname(path), from ?? late ?? "")}.d.ts`
      // An example in a comment may import files of an application, which don't exist here.
      if (all.has(file)) needed.add(file)
    }
  }
  return needed
}

if (import.meta.main) makeTypes()
