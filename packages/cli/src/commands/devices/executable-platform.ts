/** Says for which system and processor an executable file was built, in the words of `uname`. */

import { closeSync, openSync, readSync } from "node:fs"

import { tryOrNull } from "#base/errors"

const HEAD_BYTES = 20
const ELF = 0x7f454c46
const MACH_O = 0xcffaedfe
/** The processors that Node has executables for. */
const ELF_MACHINES: Readonly<Record<number, string>> = { 0x3e: "x86_64", 0xb7: "aarch64" }
const MACH_O_MACHINES: Readonly<Record<number, string>> = {
  0x01000007: "x86_64",
  0x0100000c: "arm64",
}

/** @returns `Linux x86_64`, for instance; null if the file isn't such an executable. */
export function readExecutablePlatform(file: string): string | null {
  const head = Buffer.alloc(HEAD_BYTES)
  tryOrNull(() => {
    const descriptor = openSync(file, "r")
    try {
      readSync(descriptor, head)
    } finally {
      closeSync(descriptor)
    }
  })
  const [system, machine] =
    head.readUInt32BE(0) === ELF
      ? ["Linux", ELF_MACHINES[head.readUInt16LE(18)]]
      : head.readUInt32BE(0) === MACH_O
        ? ["Darwin", MACH_O_MACHINES[head.readUInt32LE(4)]]
        : []
  return machine === undefined ? null : `${system} ${machine}`
}
