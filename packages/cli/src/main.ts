/** Runs any command line. Each command is a file in `commands/`. */

import { runProgram } from "./command-line.ts"
import { runCommand } from "./run-command.ts"

/**
 * @param argv - the command line without the program's name.
 * @returns the exit code. Never throws.
 */
export async function main(argv: readonly string[]): Promise<number> {
  // Checked before the rest is parsed, so that mistakes in the command line are printed as JSON
  // too.
  const isJson = argv.includes("--json")
  return runCommand(isJson, (output, signal) => runProgram(argv, output, signal))
}
