/** Installs the toolkit, and checks that this machine can show its windows. */

import { spawnSync } from "node:child_process"
import { copyFileSync, existsSync, readFileSync } from "node:fs"
import { join } from "node:path"

const PACKAGE = join(import.meta.dirname, "..")
const LOCK = join(PACKAGE, "package-lock.json")
const INSTALLED_LOCK = join(PACKAGE, "node_modules/.installed-lock.json")

const MISSING_LIBRARY = /[\w.+-]+\.so[.\d]*(?=: cannot open shared object| could not be loaded)/
const LIBRARIES_HINT = `On Debian or Ubuntu, install Slint's libraries with:
  sudo apt-get install libfontconfig1 libgbm1 libinput10 libx11-xcb1 libxcursor1 libxi6 libxkbcommon-x11-0`

/** @returns what the user has to do first, or null if windows can be opened. */
export function prepare(): string | null {
  const { DISPLAY, WAYLAND_DISPLAY } = process.env
  if (process.platform === "linux" && !DISPLAY && !WAYLAND_DISPLAY)
    return "There is no display: neither DISPLAY nor WAYLAND_DISPLAY is set. Run this on a desktop, or connect with `ssh -X`."
  if (!install()) return "Slint could not be installed. Check the connection to the npm registry."
  return tryWindow()
}

function install(): boolean {
  const isCurrent =
    existsSync(INSTALLED_LOCK) && readFileSync(INSTALLED_LOCK).equals(readFileSync(LOCK))
  if (isCurrent) return true
  process.stdout.write("Installing Slint for this example, once.\n")
  // If a system library is missing, Slint's install script would try to compile Slint with Rust.
  // npm is a script on Windows, which only a shell starts.
  const command = "npm ci --ignore-scripts --prefer-offline --no-audit --no-fund"
  const { status } = spawnSync(command, { cwd: PACKAGE, shell: true, stdio: "inherit" })
  if (status === 0) copyFileSync(LOCK, INSTALLED_LOCK)
  return status === 0
}

/** Slint aborts the process if it can't create a window, so another process tries that first. */
function tryWindow(): string | null {
  const toolkit = JSON.stringify(new URL("../toolkit.ts", import.meta.url))
  const script = `import { createWindow } from ${toolkit}; createWindow("panel.slint"); process.exit()`
  const { status, stderr } = spawnSync(
    process.execPath,
    ["--input-type=module", "--eval", script],
    {
      encoding: "utf8",
      env: { ...process.env, RUST_BACKTRACE: "0" },
    },
  )
  if (status === 0) return null
  const library = MISSING_LIBRARY.exec(stderr)?.[0]
  if (library !== undefined) return `The system library ${library} is missing. ${LIBRARIES_HINT}`
  if (stderr.includes("xlib's shared libraries"))
    return `A library of X11 is missing. ${LIBRARIES_HINT}`
  // Slint's own message for this blames npm.
  if (stderr.includes("Cannot find native binding"))
    return `Slint has no build that runs on this system (${process.platform}, ${process.arch}).`
  const reason = /^Error: .*?([^:\n]+)$/m.exec(stderr)?.[1] ?? stderr
  return `No window could be opened: ${reason.trim()}\nCheck that other programs can use this display.`
}
