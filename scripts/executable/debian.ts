/** Packs the executable for Debian and Ubuntu, with its manual page and completion. */

import { execFileSync, spawnSync } from "node:child_process"
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { gzipSync } from "node:zlib"

import packageJson from "../../package.json" with { type: "json" }
import type { ReleaseFiles } from "./archive.ts"

const ARCHITECTURE: Readonly<Record<string, string>> = { x64: "amd64", arm64: "arm64" }
const COMPLETION = {
  bash: "usr/share/bash-completion/completions/quorate",
  zsh: "usr/share/zsh/vendor-completions/_quorate",
  fish: "usr/share/fish/vendor_completions.d/quorate.fish",
}

/**
 * The package brings no systemd unit: `quorate up` writes one for the user who wants it.
 *
 * @returns the package's path in `out`, or null on a system without Debian's tools.
 */
export function debianPackage(files: ReleaseFiles, out: string): string | null {
  if (spawnSync("dpkg-deb", ["--version"]).status !== 0) return null
  const root = join(out, "debian")
  rmSync(root, { recursive: true, force: true })
  const place = (path: string): string => {
    const target = join(root, path)
    mkdirSync(dirname(target), { recursive: true, mode: 0o755 })
    return target
  }
  copyFileSync(files.executable, place("usr/bin/quorate"))
  const manual = gzipSync(readFileSync(files.manual), { level: 9 })
  writeFileSync(place("usr/share/man/man1/quorate.1.gz"), manual)
  for (const [shell, path] of Object.entries(COMPLETION)) {
    const script = execFileSync(files.executable, ["completion", shell], { stdio: "pipe" })
    writeFileSync(place(path), script)
  }
  const licences = [files.licence, files.licences].map((path) => readFileSync(path, "utf8"))
  writeFileSync(place("usr/share/doc/quorate/copyright"), licences.join("\n"))
  const architecture = ARCHITECTURE[process.arch] ?? process.arch
  const kilobytes = execFileSync("du", ["-sk", join(root, "usr")], { encoding: "utf8" })
  writeFileSync(place("DEBIAN/control"), control(architecture, Number.parseInt(kilobytes, 10)))
  writeFileSync(place("DEBIAN/prerm"), BEFORE_REMOVAL, { mode: 0o755 })
  const path = join(out, `quorate_${packageJson.version}_${architecture}.deb`)
  execFileSync("dpkg-deb", ["--root-owner-group", "-Zgzip", "-z6", "--build", root, path], {
    stdio: ["ignore", "ignore", "inherit"],
  })
  rmSync(root, { recursive: true })
  return path
}

/**
 * Ends what runs, because it would go on without its program. `up` replaces it after an update. A
 * refresh in progress has some seconds to finish.
 */
export const BEFORE_REMOVAL = `#!/bin/sh
[ "$1" != remove ] || start-stop-daemon --stop --quiet --oknodo --retry TERM/15 --exec /usr/bin/quorate || true
`

/** Node 26 needs the C library of Debian 10 or later, libstdc++ and libatomic. */
const control = (architecture: string, kilobytes: number): string => `Package: quorate
Version: ${packageJson.version}
Architecture: ${architecture}
Maintainer: the quorate project <quorate@example.invalid>
Installed-Size: ${kilobytes}
Depends: libc6 (>= 2.28), libstdc++6 (>= 8), libatomic1, libgcc-s1 | libgcc1
Section: net
Priority: optional
Description: several programs and devices share one OAuth login
 Many OAuth servers accept a refresh token only once. quorate lets the programs
 and devices of one account agree which of them refreshes, and gives the new
 token to all.
`
