/**
 * Checks the version of Node before anything else is loaded. An older Node would otherwise fail
 * with a stack trace instead of a sentence.
 */

/**
 * The same version as `engines` in package.json. The tests also run the package with this version.
 */
const OLDEST = "22.19"

/** npm's package `node` is no remedy, because its newest versions lack binaries for some systems. */
export const INSTALL_NODE_HINT = "install a newer one from nodejs.org"

/** Returns what to tell the user if Node is too old, otherwise null. */
export function nodeVersionProblem(version: string = process.versions.node): string | null {
  const [major = 0, minor = 0] = version.split(".").map(Number)
  const [oldestMajor = 0, oldestMinor = 0] = OLDEST.split(".").map(Number)
  const isOld = major < oldestMajor || (major === oldestMajor && minor < oldestMinor)
  return isOld ? `quorate needs Node ${OLDEST} or later, and this is ${version}` : null
}
