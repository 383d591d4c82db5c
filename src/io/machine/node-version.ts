/**
 * Checks the version of Node before anything else is loaded. An older Node would otherwise fail
 * with a stack trace instead of a sentence.
 */

/** The same version as `engines` in package.json. */
export const REQUIRED_NODE = "26"

/**
 * The oldest Node on which the library runs inside another program. An extension can't choose its
 * Node, and VS Code and Electron 40 to 45 bring Node 24.
 */
export const EMBEDDED_NODE = "24.11"

/** Returns the remedy. Some runtimes bring their own Node, or only report a version of it. */
export function nodeUpdateHint(versions: object = process.versions): string {
  const host = ["Electron", "Bun", "Deno"].find((name) => name.toLowerCase() in versions)
  // npm's package `node` is no remedy, because its newest versions lack binaries for some systems.
  return host === undefined ? "install a newer one from nodejs.org" : `update ${host}`
}

/** Returns what to tell the user if Node is older than `oldest`, otherwise null. */
export function nodeVersionProblem(
  oldest: string,
  version: string = process.versions.node,
): string | null {
  const [major = 0, minor = 0] = version.split(".").map(Number)
  const [oldestMajor = 0, oldestMinor = 0] = oldest.split(".").map(Number)
  const isOld = major < oldestMajor || (major === oldestMajor && minor < oldestMinor)
  return isOld ? `quorate needs Node ${oldest} or later, and this is ${version}` : null
}
