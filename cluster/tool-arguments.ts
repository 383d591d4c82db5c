/** Reads the command line of a tool that `npm run` starts. */

import { parseArgs, type ParseArgsConfig } from "node:util"

/** Like `parseArgs`, but prints the usage and exits: with 0 for `--help`, and 2 for a mistake. */
export function toolArguments<T extends ParseArgsConfig>(
  usage: string,
  config: T,
): ReturnType<typeof parseArgs<T>> {
  if (process.argv.includes("--help")) {
    process.stdout.write(`${usage}\n`)
    process.exit(0)
  }
  try {
    return parseArgs(config)
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n${usage}\n`)
    return process.exit(2)
  }
}
