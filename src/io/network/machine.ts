/**
 * Finds out which members are on the same machine, because such members sleep and lose power
 * together. Members compare the names of their computers. Windows and its own Linux (WSL) have the
 * same name, so they count as one machine. Any other virtual machine and its computer count as one
 * machine only if the user gives both the same name. Only a hash of the name is sent.
 */

import { hash } from "node:crypto"
import { uptime } from "node:os"

import { tryOrNull } from "../../core/base/errors.ts"
import { readSystemFile } from "../machine/system-files.ts"
import { hostName, isWsl } from "../machine/system-names.ts"

/** Names that many machines have. */
const COMMON = /^(?:localhost|raspberrypi|ubuntu|debian)?$/

/** Returns the hash, or undefined if many machines have this name. */
export function machineHash(clusterId: string): string | undefined {
  // macOS adds the network's domain, and Windows writes capitals.
  const ownName = hostName().toLowerCase().split(".")[0] ?? ""
  if (COMMON.test(ownName)) return undefined
  const text = `quorate machine\n${clusterId}\n${ownName}`
  return hash("sha256", text, "base64url").slice(0, 22)
}

/**
 * Returns when this computer started, in minutes since 1970. Returns null in a container and in
 * WSL, because they are only a part of a computer, and may end with their last program. Also
 * null in a sandbox that hides the uptime.
 */
export function bootMinute(): number | null {
  const seconds = isContainer() ? null : tryOrNull(uptime)
  return seconds === null ? null : Math.round((Date.now() / 1_000 - seconds) / 60)
}

export function isContainer(): boolean {
  const mounts = readSystemFile("/proc/self/mountinfo")
  // Docker, Podman and Kubernetes put a file of their own there.
  return / \/etc\/hosts /.test(mounts ?? "") || isWsl()
}
