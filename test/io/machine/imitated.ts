/**
 * Lets a test run on another system than its own. The replaced functions of Node count for every
 * module, until the test ends.
 */

import { syncBuiltinESMExports } from "node:module"
import path from "node:path"

import { onTestFinished, vi } from "vitest"

import { pretend } from "../../helpers/portable.ts"

/** @param module the default export of one of Node's modules. */
export function replaceIn<T extends object>(
  module: T,
  functions: Partial<Record<keyof T, unknown>>,
): void {
  const own = Object.keys(functions).map((name) => [name, Reflect.get(module, name)])
  const put = (all: object): void => {
    Object.assign(module, all)
    syncBuiltinESMExports()
  }
  onTestFinished(() => put(Object.fromEntries(own)))
  put(functions)
}

/** Also changes the form of paths. Use it only in tests that wait for nothing. */
export function imitate(platform: NodeJS.Platform): void {
  pretend(platform)
  replaceIn(path, { ...(platform === "win32" ? path.win32 : path.posix) })
}

/** Sets environment variables until the test ends. Those that are undefined are removed. */
export function setVariables(variables: Readonly<Record<string, string | undefined>>): void {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
}
