/**
 * Keeps the descriptors that this process has inherited from a process that may outlive it. That
 * process would otherwise hold its caller's locks and pipes open, as after `exec 200>LOCK` in a
 * script. On Linux, Node sets close-on-exec only on the first few. On macOS it passes none on.
 */

import { openSync, readdirSync, readFileSync } from "node:fs"

import { tryOrNull } from "../../core/base/errors.ts"

/** The flag for close-on-exec in proc_pid_fdinfo(5). */
const O_CLOEXEC = 0o2000000
/** How many descriptors libuv may copy for the entries of a caller's `stdio`, at most. */
const OWN_COPIES_MAX = 16

/** Listed only once, because a server may have thousands of sockets. */
let inherited: readonly number[] | undefined
let nullDevice: number | null = null

/**
 * Extends the `stdio` of a child process, so that it gets the null device in place of each
 * inherited descriptor. `"ignore"` has that effect only on the first three.
 */
export function withoutInheritedDescriptors<const T extends readonly (number | string)[]>(
  stdio: T,
): [...T] {
  // The application may have closed one since.
  inherited = (inherited ?? listDescriptors()).filter((descriptor) => isPassedOn(descriptor))
  if (inherited.length > 0) nullDevice ??= tryOrNull(() => openSync("/dev/null", "r+"))
  const all: (number | string)[] = [...stdio]
  if (nullDevice === null) return all as [...T]
  // libuv makes its copies above the last entry, and the start fails if they exceed the limit.
  const end = descriptorLimit() - inherited.length - OWN_COPIES_MAX
  for (const descriptor of inherited.filter((one) => one < end)) {
    while (all.length <= descriptor) all.push("ignore")
    if (all[descriptor] === "ignore") all[descriptor] = nullDevice
  }
  return all as [...T]
}

function listDescriptors(): readonly number[] {
  // These runtimes don't start processes with libuv.
  const isNode = process.versions["bun"] === undefined && process.versions["deno"] === undefined
  if (process.platform !== "linux" || !isNode) return []
  const names = tryOrNull(() => readdirSync("/proc/self/fdinfo")) ?? []
  return names.map(Number).filter((descriptor) => descriptor > 2)
}

function isPassedOn(descriptor: number): boolean {
  const flags = fieldOf(`fdinfo/${descriptor}`, /^flags:\s+(\d+)/m)
  return flags !== undefined && (Number.parseInt(flags, 8) & O_CLOEXEC) === 0
}

function descriptorLimit(): number {
  return Number(fieldOf("limits", /^Max open files\s+(\d+)/m) ?? 0)
}

function fieldOf(file: string, pattern: RegExp): string | undefined {
  return pattern.exec(tryOrNull(() => readFileSync(`/proc/self/${file}`, "latin1")) ?? "")?.[1]
}
