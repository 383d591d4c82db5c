/**
 * Packs the package as it would be published, from a copy of this checkout, because others may be
 * using the checkout meanwhile.
 */

import { execFileSync } from "node:child_process"
import { copyFileSync, cpSync, existsSync, mkdirSync, renameSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"

import packageJson from "../../package.json" with { type: "json" }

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

/**
 * All tests of a run share this directory, which is removed afterwards (`test/setup/global.ts`).
 */
const SHARED = join(tmpdir(), `quorate-${packageJson.version}.tgz`)

/**
 * Packs the package in `directory`, or copies the tarball that `QUORATE_PACKED` names, or that
 * another test of this run has made. @returns the path of the tarball.
 */
export function packed(directory: string): string {
  const { QUORATE_PACKED: made = existsSync(SHARED) ? SHARED : undefined } = process.env
  if (made !== undefined) {
    copyFileSync(made, join(directory, basename(made)))
    return join(directory, basename(made))
  }
  const copy = join(directory, "copy")
  for (const part of PARTS) cpSync(join(ROOT, part), join(copy, part), { recursive: true })
  symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"), "junction")
  npm(copy, "run", "--silent", "prepack")
  const name = npm(copy, "pack", "--silent", "--ignore-scripts", "--pack-destination", "..").trim()
  const path = join(directory, name)
  copyFileSync(path, `${path}.copy`)
  renameSync(`${path}.copy`, SHARED)
  return path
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
