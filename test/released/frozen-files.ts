/**
 * Reads the frozen files. A release's minified program and its samples are stored compressed, as
 * `NAME.br`, because their long lines would match almost any search of the repository.
 */

import { createHash, randomUUID } from "node:crypto"
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { brotliDecompressSync } from "node:zlib"

export const RELEASED: string = import.meta.dirname
/** `sums.txt` has the sums of their contents, as the release wrote them. */
export const COMPRESSED: readonly string[] = ["program.js", "samples.json"]

const CACHE = join(RELEASED, "../../node_modules/.cache/released")

/** The contents of a file that `sums.txt` names. */
export function frozenFile(path: string): Buffer {
  const isCompressed = COMPRESSED.some((name) => path.endsWith(`/${name}`))
  const bytes = readFileSync(join(RELEASED, isCompressed ? `${path}.br` : path))
  return isCompressed ? brotliDecompressSync(bytes) : bytes
}

export function sumOf(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex")
}

/** Unpacks a release's program, so that it can be imported. @returns its path. */
export function unpackedProgram(version: string): string {
  const bytes = frozenFile(`${version}/program.js`)
  const path = join(CACHE, `${version}-${sumOf(bytes)}.mjs`)
  if (!existsSync(path)) {
    // Another process may do the same, and must never import half a file.
    const draft = `${path}.${randomUUID()}`
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(draft, bytes)
    renameSync(draft, path)
  }
  return path
}
