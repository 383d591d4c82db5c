/**
 * Puts a main script and its assets into a copy of Node, as a "single executable application"
 * (Node's own feature).
 */

import { execFileSync } from "node:child_process"
import { chmodSync, mkdirSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join, resolve } from "node:path"

export interface Contents {
  /** The program that `bareNode` has made. */
  readonly node: string
  readonly mainScript: string
  /** Path by the name that the scripts use. */
  readonly assets: Readonly<Record<string, string>>
}

/** Prints nothing. An error contains what the program said. */
const run = (program: string, args: readonly string[], cwd: string = "."): void =>
  void execFileSync(program, args, { cwd, stdio: "pipe" })

export function makeExecutable(out: string, { assets, mainScript, node }: Contents): void {
  const work = join(dirname(out), "work")
  mkdirSync(work, { recursive: true })
  writeFileSync(join(work, "quorate.js"), mainScript)
  const config = {
    // This path stays readable in the executable, so it is a relative one.
    main: "quorate.js",
    executable: resolve(node),
    output: resolve(out),
    disableExperimentalSEAWarning: true,
    // A process that mostly waits makes few new objects. V8 would keep up to 32 MB for them.
    execArgv: ["--max-semi-space-size=1"],
    // Node's own `useCodeCache` isn't set. It lacks all functions that run later, and prints a
    // warning when NODE_OPTIONS has flags of V8.
    assets,
  }
  writeFileSync(join(work, "config.json"), JSON.stringify(config))
  // A program of the last build may still run.
  rmSync(out, { force: true })
  run(process.execPath, ["--build-sea", "config.json"], work)
  chmodSync(out, 0o755)
  // macOS runs no program without a signature. This one names no developer.
  if (process.platform === "darwin") run("codesign", ["--sign", "-", out])
  rmSync(work, { recursive: true })
}
