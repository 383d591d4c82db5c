/**
 * Takes the place of `fast-path.ts` in the package's small `start.cjs`. It runs the large script
 * `daily.cjs`, which the build creates from `fast-path.ts`, and uses the code that V8 has compiled
 * for it earlier.
 */

import { existsSync } from "node:fs"
import { fileURLToPath } from "node:url"

import { runPackageScript } from "./compiled-code.ts"
import { profileDirectory } from "#internal/io/machine/profile"
import type * as FastPath from "./fast-path.ts"

export const runPlainCommand: typeof FastPath.runPlainCommand = (command, stored) => {
  // A command that finds no primary process runs a whole member. That needs other functions than an
  // IPC client, so V8's code is kept for each of the two.
  const isIpcClient = existsSync(profileDirectory(command.profile).socket)
  const use = `${command.name}${isIpcClient ? "-guest" : ""}`
  const file = fileURLToPath(new URL("daily.cjs", import.meta.url))
  const script = runPackageScript(file, use, (path) => import(path)) as typeof FastPath
  return script.runPlainCommand(command, stored)
}
