import { statSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished } from "vitest"

/**
 * False on Windows, which has no modes, signals, links, shells or sockets in the file system. Use
 * it as `test.runIf(isPosix)`.
 */
export const isPosix: boolean = process.platform !== "win32"

/** Checks a file's permissions, on a system that has modes. */
export function expectMode(path: string, mode: number): void {
  if (isPosix) expect(statSync(path).mode & 0o777).toBe(mode)
}

/** Makes this process claim that it runs on another system, until the test ends. */
export function pretend(platform: NodeJS.Platform): void {
  const { platform: own } = process
  Object.defineProperty(process, "platform", { value: platform })
  onTestFinished(() => void Object.defineProperty(process, "platform", { value: own }))
}

/**
 * Returns the folder for a user's logins below `home`, and the variables with which a process uses
 * it. macOS ignores `XDG_STATE_HOME`.
 */
export function stateIn(home: string): {
  readonly folder: string
  readonly environment: NodeJS.ProcessEnv
} {
  return process.platform === "darwin"
    ? { folder: join(home, "Library", "Application Support"), environment: { HOME: home } }
    : { folder: home, environment: { LOCALAPPDATA: home, XDG_STATE_HOME: home } }
}
