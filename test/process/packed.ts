/**
 * Packs the package as it would be published, from a copy of this checkout, because others may be
 * using the checkout meanwhile.
 */

import { execFileSync } from "node:child_process"
import { copyFileSync, cpSync, mkdirSync, renameSync, symlinkSync } from "node:fs"
import { basename, dirname, join } from "node:path"

import packageJson from "../../package.json" with { type: "json" }
import { builtOnce } from "../helpers/built-once.ts"

const ROOT = join(import.meta.dirname, "../..")
const PARTS = [
  "package.json",
  "package-lock.json",
  "tsconfig.json",
  "tsconfig.package.json",
  "src",
  "packages",
  "cluster",
  "scripts",
  "test/programs",
  "examples",
  "docs",
  "README.md",
  "CHANGELOG.md",
  "CONTRIBUTING.md",
  "SECURITY.md",
  "LICENSE",
]

/** On Windows npm is a script, which only a shell can start. */
function npm(cwd: string, ...args: readonly string[]): string {
  return execFileSync("npm", args, { cwd, encoding: "utf8", shell: process.platform === "win32" })
}

const TARBALL = `quorate-${packageJson.version}.tgz`

/** Packs the checkout as it is now. @returns the path of the tarball, in `directory`. */
export function pack(directory: string): string {
  const copy = join(directory, "copy")
  for (const part of PARTS) cpSync(join(ROOT, part), join(copy, part), { recursive: true })
  symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"), "junction")
  // The user's `ignore-scripts` would leave the build out.
  npm(copy, "run", "--silent", "prepack")
  npm(copy, "pack", "--silent", "--ignore-scripts", "--pack-destination", "..")
  return join(directory, TARBALL)
}

/**
 * Copies the package's tarball to `directory`: the one that `QUORATE_PACKED` names, or one that is
 * packed once per run. @returns the path of the copy.
 */
export function packed(directory: string): string {
  const made = process.env["QUORATE_PACKED"] ?? join(builtOnce("package", pack), TARBALL)
  copyFileSync(made, join(directory, basename(made)))
  return join(directory, basename(made))
}

const { dependencies, optionalDependencies, peerDependencies } = packageJson

/**
 * Unpacks the package in an application in `directory`. @param beside the other packages of the
 * application. @defaultValue all that it may have @returns the directory of the application.
 */
export function application(
  directory: string,
  beside: object = { ...dependencies, ...optionalDependencies, ...peerDependencies },
): string {
  const tarball = packed(directory)
  const modules = join(directory, "application/node_modules")
  mkdirSync(modules, { recursive: true })
  for (const name of Object.keys(beside)) {
    mkdirSync(dirname(join(modules, name)), { recursive: true })
    symlinkSync(join(ROOT, "node_modules", name), join(modules, name), "junction")
  }
  // Some versions of tar take a name with a drive letter for the name of a host.
  execFileSync("tar", ["xzf", `../../${basename(tarball)}`], { cwd: modules })
  renameSync(join(modules, "package"), join(modules, "quorate"))
  return join(modules, "..")
}
