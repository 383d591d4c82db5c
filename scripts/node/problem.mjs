/**
 * Without the checkout's own Node, scripts run on the system's. A newcomer's Node runs this file,
 * which may be too old for TypeScript.
 */

import { existsSync, readFileSync } from "node:fs"

const manifest = JSON.parse(readFileSync(new URL("package.json", import.meta.url), "utf8"))
const PINNED = manifest.optionalDependencies.node
const { arch, platform, versions } = process

export const NODE_PROBLEM = `Install Node ${PINNED} or newer from nodejs.org: this is Node ${versions.node}, and npm couldn't install a newer one for ${platform}-${arch}.`

/** Call this after `npm install`. */
export function isNodeMissing() {
  const isOld = versions.node.localeCompare(PINNED, "en", { numeric: true }) < 0
  return isOld && !existsSync(new URL("../../node_modules/node/bin/node", import.meta.url))
}
