/** What texts call this device, such as "this laptop". */

import { readSystemFile } from "#internal/io/machine/system-files"
import { hostName } from "#system/names"

/** Portable, laptop, notebook, sub-notebook, convertible, detachable (SMBIOS §7.4.1). */
const LAPTOPS: ReadonlySet<string> = new Set(["8", "9", "10", "14", "31", "32"])
/** Names that macOS and Windows give to a new laptop: `Adas-MacBook-Air`, `LAPTOP-7Q2K`. */
const LAPTOP_NAME = /macbook|^laptop/i

export function thisDevice(): string {
  const chassis = readSystemFile("/sys/class/dmi/id/chassis_type")
  const isLaptop = chassis === null ? LAPTOP_NAME.test(hostName()) : LAPTOPS.has(chassis)
  return isLaptop ? "this laptop" : "this device"
}
