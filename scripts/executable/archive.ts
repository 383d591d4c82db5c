/**
 * Packs the executable for download, with its manual page and licences, and writes the checksums.
 */

import { execFileSync } from "node:child_process"
import { createHash } from "node:crypto"
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"

import packageJson from "../../package.json" with { type: "json" }

export interface ReleaseFiles {
  readonly executable: string
  readonly manual: string
  readonly licence: string
  readonly licences: string
}

const SYSTEM: Readonly<Partial<Record<NodeJS.Platform, string>>> = {
  darwin: "macos",
  win32: "windows",
}
export const RELEASE_NAME: string = `quorate-${packageJson.version}-${SYSTEM[process.platform] ?? process.platform}-${process.arch}`
/** Without this, root would unpack files that belong to the user who built them. */
const OWNER: Readonly<Partial<Record<NodeJS.Platform, readonly string[]>>> = {
  linux: ["--owner=0", "--group=0", "--numeric-owner"],
  darwin: ["--uid=0", "--gid=0"],
}

/**
 * Every Linux can open gzip, and it takes seconds, where xz takes minutes.
 *
 * @returns the archive's path in `out`.
 */
export function archive(files: ReleaseFiles, out: string): string {
  const { platform } = process
  const name = RELEASE_NAME
  const directory = join(out, name)
  mkdirSync(directory, { recursive: true })
  for (const path of Object.values(files)) copyFileSync(path, join(directory, basename(path)))
  const path = join(out, `${name}.${platform === "win32" ? "zip" : "tar.gz"}`)
  // In Git Bash, GNU tar comes first in the PATH. It can't write zip, and takes `C:` for a host.
  const windows = process.env["SystemRoot"] ?? "C:\\Windows"
  const tar = platform === "win32" ? join(windows, "System32", "tar.exe") : "tar"
  // `-a` takes the format from the file's name.
  execFileSync(tar, [...(OWNER[platform] ?? []), "-acf", path, "-C", out, name])
  rmSync(directory, { recursive: true })
  return path
}

/** In the form of `sha256sum`, which also checks it: `sha256sum --check SHA256SUMS`. */
export function checksums(paths: readonly string[], out: string): string {
  const lines = paths.map((path) => {
    const hash = createHash("sha256").update(readFileSync(path)).digest("hex")
    return `${hash}  ${basename(path)}\n`
  })
  const file = join(out, "SHA256SUMS")
  writeFileSync(file, lines.join(""))
  return file
}
