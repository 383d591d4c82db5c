import { onTestFinished } from "vitest"

/**
 * False on Windows, which has no modes, signals, links, shells or sockets in the file system. Use
 * it as `test.runIf(isPosix)`.
 */
export const isPosix: boolean = process.platform !== "win32"

/** Makes this process claim that it runs on another system, until the test ends. */
export function pretend(platform: NodeJS.Platform): void {
  const { platform: own } = process
  Object.defineProperty(process, "platform", { value: platform })
  onTestFinished(() => void Object.defineProperty(process, "platform", { value: own }))
}
