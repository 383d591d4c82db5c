/** The packages that are measured: this checkout's, and another packed release to compare with. */

import { execFileSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"

const ROOT = join(import.meta.dirname, "..")

export interface Package {
  /** The title of its column. */
  readonly name: string
  readonly command: string
  /** The module that `import "quorate"` loads. */
  readonly library: string
  /** Where the command keeps its compiled code. Two packages would replace each other's. */
  readonly caches: string
}

function packageAt(directory: string, name: string): Package {
  const lib = join(directory, "dist/lib")
  const caches = join(directory, "node_modules/.cache")
  return { name, command: join(lib, "entry.cjs"), library: join(lib, "index.js"), caches }
}

export const PACKAGE: Package = packageAt(ROOT, "quorate")

/** Builds the package from this checkout, as it would be published. */
export function buildPackage(): void {
  // The type declarations are not built, since no measurement needs them.
  execFileSync(process.execPath, [join(ROOT, "scripts/package.ts")])
}

/** Unpacks a tarball of `npm pack` into a folder that is removed when this process exits. */
export function unpacked(tarball: string): Package {
  const directory = mkdtempSync(join(tmpdir(), "quorate-bench-"))
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }))
  execFileSync("tar", ["xzf", resolve(tarball)], { cwd: directory })
  const manifest = readFileSync(join(directory, "package/package.json"), "utf8")
  const { version } = JSON.parse(manifest) as { readonly version: string }
  return packageAt(join(directory, "package"), `Release ${version}`)
}

/** Runs this checkout's command. @returns what it has printed. */
export function quorate(...args: readonly string[]): string {
  return execFileSync(process.execPath, [PACKAGE.command, ...args], {
    encoding: "utf8",
    stdio: "pipe",
  }).trim()
}

/** Adds a device to the cluster of a profile that is open. @returns the new device's profile. */
export function secondDevice(inviter: string): string {
  const profile = `${inviter}-second`
  quorate("join", quorate("invite", "--profile", inviter), "--key", "file", "--profile", profile)
  return profile
}
