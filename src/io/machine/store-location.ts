/**
 * Recognises a copied store, which is on another machine or in another file than the last time. It
 * is either a backup that was restored, or a profile that was moved. The member decides what
 * follows.
 */

import { hash } from "node:crypto"
import { statSync } from "node:fs"

import { readSystemFile } from "./system-files.ts"

/**
 * Returns two marks for a file's place. One depends on the machine, and stays the same after
 * restarts and renames. The other depends on the machine's current boot. It is the same for a
 * machine and its containers, which can share a directory although they have different machine IDs.
 * If a store is still in its old place, at least one of the marks is the same. Windows has neither
 * ID, so only the file's number counts there.
 */
export function fileLocationFingerprints(file: string): readonly string[] {
  // The device is left out, because its number may change at each boot.
  const { ino } = statSync(file, { bigint: true })
  return ["/etc/machine-id", "/proc/sys/kernel/random/boot_id"].map((path) => {
    const id = readSystemFile(path) ?? ""
    return hash("sha256", `${id} ${ino}`).slice(0, 32)
  })
}

/**
 * Returns a mark for the file itself. It stays the same on a file system that numbers its files
 * again at each mount, and for a container that has another machine ID after an update. A copied or
 * restored file has another mark, because Linux lets no program set the time of a file's birth.
 *
 * Returns null on other systems, and if the file system doesn't record that time.
 */
export function fileCreationFingerprint(file: string): string | null {
  const { birthtimeNs } = statSync(file, { bigint: true })
  return process.platform === "linux" && birthtimeNs > 0n ? `born-${birthtimeNs}` : null
}

/**
 * Returns when the file was created, in epoch ms. Null wherever {@link fileCreationFingerprint} is
 * null.
 */
export function fileCreationTimeMs(file: string): number | null {
  return fileCreationFingerprint(file) === null ? null : statSync(file).birthtimeMs
}
