/** Imitates packaged Electron applications on machines without Electron. */

import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { programOf } from "../../../cluster/programs.ts"

export interface Packaged {
  readonly executable: string
  /** The processes that opened a window or showed a dialog, each with its ID and arguments. */
  readonly windows: () => readonly string[]
}

/**
 * Makes an executable in `directory`.
 *
 * @param main the application's main file. If empty, the first argument names it, as during
 *   development.
 * @param runsAsNode whether the fuse `runAsNode` is on. @defaultValue false
 */
export function packaged(directory: string, main: string, runsAsNode: boolean = false): Packaged {
  const executable = join(directory, "application")
  const run = [process.execPath, programOf("test/programs/electron.ts")].map((one) => `'${one}'`)
  // Electron reads the type of the process before it runs any code. Its relauncher expects the type
  // as the first argument.
  const asNode = `[ "$ELECTRON_RUN_AS_NODE" ] && exec '${process.execPath}' "$@"`
  const script = `#!/usr/bin/env bash
${runsAsNode ? asNode : ""}
case " $* " in *" --type=relauncher "*) exit 1 ;; esac
exec -a "$0" ${run.join(" ")} "$0" '${main}' "$@"
`
  writeFileSync(executable, script, { mode: 0o755 })
  writeFileSync(`${executable}.windows`, "")
  return {
    executable,
    windows: () => readFileSync(`${executable}.windows`, "utf8").split("\n").slice(0, -1),
  }
}

/**
 * Puts the files of a directory into an archive that only the executable can read. @returns the
 * archive.
 */
export function archived(directory: string): string {
  const files = readdirSync(directory).map((name) => [
    name,
    readFileSync(join(directory, name), "utf8"),
  ])
  const archive = `${directory}.asar`
  writeFileSync(archive, JSON.stringify(Object.fromEntries(files)))
  return archive
}
