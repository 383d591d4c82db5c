/**
 * Puts a main script and its assets into a copy of Node, as a "single executable application"
 * (Node's own feature).
 */

import { execFileSync } from "node:child_process"
import { chmodSync, copyFileSync, mkdirSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"

import { ROOT } from "../../cluster/programs.ts"

const POSTJECT = join(ROOT, "node_modules/postject/dist/cli.js")
/** Node looks for this text to learn that it has an application inside. */
const FUSE = "NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2"

export interface Contents {
  /** The program that `bareNode` has made. */
  readonly node: string
  readonly mainScript: string
  /** Path by the name that the scripts use. */
  readonly assets: Readonly<Record<string, string>>
}

/**
 * Prints nothing: `postject` warns about sections of Node that have no name. An error contains what
 * the program said.
 */
const run = (program: string, args: readonly string[], cwd: string = "."): void =>
  void execFileSync(program, args, { cwd, stdio: "pipe" })

export function makeExecutable(out: string, { assets, mainScript, node }: Contents): void {
  const work = join(dirname(out), "work")
  mkdirSync(work, { recursive: true })
  writeFileSync(join(work, "quorate.js"), mainScript)
  const config = {
    // This path stays readable in the executable, so it is a relative one.
    main: "quorate.js",
    output: "blob",
    disableExperimentalSEAWarning: true,
    // A process that mostly waits makes few new objects. V8 would keep up to 32 MB for them.
    execArgv: ["--max-semi-space-size=1"],
    // Node's own `useCodeCache` isn't set. It lacks all functions that run later, and prints a
    // warning when NODE_OPTIONS has flags of V8.
    assets,
  }
  writeFileSync(join(work, "config.json"), JSON.stringify(config))
  run(process.execPath, ["--experimental-sea-config", "config.json"], work)
  // A program of the last build may still run.
  rmSync(out, { force: true })
  copyFileSync(node, out)
  chmodSync(out, 0o755)
  const isMac = process.platform === "darwin"
  const segment = isMac ? ["--macho-segment-name", "NODE_SEA"] : []
  const blob = [out, "NODE_SEA_BLOB", join(work, "blob")]
  run(process.execPath, [POSTJECT, ...blob, "--sentinel-fuse", FUSE, ...segment])
  // macOS runs no program without a signature. This one names no developer.
  if (isMac) run("codesign", ["--sign", "-", out])
  rmSync(work, { recursive: true })
}
