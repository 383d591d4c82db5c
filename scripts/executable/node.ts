/** Prepares the Node that goes into the executable. `npm install` puts it into `node_modules`. */

import { execFileSync } from "node:child_process"
import { copyFileSync, readFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"

import { ownNode, PINNED } from "../node/own.mjs"

const { arch, platform } = process

/**
 * Writes a copy of Node that `inject.ts` can change.
 *
 * @returns its path in `directory`.
 */
export function bareNode(directory: string): string {
  const installed = installedNode()
  const copy = join(directory, basename(installed))
  if (platform === "linux") writeFileSync(copy, withoutSymbols(readFileSync(installed)))
  else copyFileSync(installed, copy)
  if (platform === "darwin") execFileSync("codesign", ["--remove-signature", copy])
  return copy
}

const SEGMENT_TO_LOAD = 1

/**
 * Removes the 18 MB that only debuggers read, as `strip` would. They come after everything that
 * Linux loads, and only the table of sections refers to them. The numbers are those of `elf.h`, for
 * 64 bits.
 */
function withoutSymbols(program: Buffer): Buffer {
  const segments = Number(program.readBigUInt64LE(32))
  const [size, count] = [program.readUInt16LE(54), program.readUInt16LE(56)]
  const ends = Array.from({ length: count }, (_, at) => {
    const segment = program.subarray(segments + at * size)
    const isLoaded = segment.readUInt32LE(0) === SEGMENT_TO_LOAD
    return isLoaded ? Number(segment.readBigUInt64LE(8) + segment.readBigUInt64LE(32)) : 0
  })
  // Where the table of sections begins, how many it has, and which of them holds their names.
  program.fill(0, 40, 48).fill(0, 60, 64)
  return program.subarray(0, Math.max(...ends))
}

/** Node's package for Windows has no licence file, so the repository keeps a copy. */
export function nodeLicence(): string {
  const text = readFileSync(join(import.meta.dirname, "../node/node-licence.txt"), "utf8")
  return `=== Node.js ${PINNED} ===\n\n${text}`
}

function installedNode(): string {
  const path = ownNode()
  if (path !== undefined) return path
  throw new Error(
    `the executable needs Node ${PINNED} from npm, which wasn't installed for ${platform}-${arch}`,
  )
}
