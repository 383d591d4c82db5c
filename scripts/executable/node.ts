/**
 * Prepares the Node that goes into the executable. `npm install` has put the program into
 * `node_modules`, but its licence is only in the package from which npm took it.
 */

import { execFileSync, execSync } from "node:child_process"
import { copyFileSync, existsSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import pinned from "../node/package.json" with { type: "json" }
import { ROOT } from "../../cluster/programs.ts"

const VERSION = pinned.optionalDependencies.node
const { arch, platform } = process

/**
 * Writes a copy of Node that `inject.ts` can change.
 *
 * @returns its path in `directory`.
 */
export function bareNode(directory: string): string {
  const name = platform === "win32" ? "node.exe" : "node"
  const installed = join(ROOT, "node_modules/node/bin", name)
  if (!existsSync(installed))
    throw new Error(
      `the executable needs Node ${VERSION} from npm, which wasn't installed for ${platform}-${arch}`,
    )
  const copy = join(directory, name)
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

/**
 * @param work - a directory for temporary files.
 * @param out - where the licence is kept for the next build.
 */
export function nodeLicence(work: string, out: string): string {
  const kept = join(out, `node-${VERSION}-license.txt`)
  if (!existsSync(kept)) {
    const system = platform === "win32" ? "win" : platform
    const name = `node${platform === "darwin" && arch === "arm64" ? "-bin" : ""}-${system}-${arch}`
    // npm is a script on Windows, so it needs a shell.
    const run = (command: string): unknown =>
      execSync(command, { cwd: work, stdio: ["ignore", "ignore", "inherit"] })
    run(`npm pack --silent --prefer-offline ${name}@${VERSION}`)
    run(`tar -xzf ${name}-${VERSION}.tgz package/LICENSE`)
    renameSync(join(work, "package/LICENSE"), kept)
  }
  return `=== Node.js ${VERSION} ===\n\n${readFileSync(kept, "utf8")}`
}
