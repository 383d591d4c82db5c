/**
 * The part of the `quorate` executable that most commands need: the commands themselves, and two
 * programs that they start.
 */

import { readFileSync } from "node:fs"
import { runInThisContext } from "node:vm"

import type * as FastPath from "../../packages/cli/src/fast-path.ts"

export const runPlainCommand: typeof FastPath.runPlainCommand = async (...plain) =>
  (await import("../../packages/cli/src/fast-path.ts")).runPlainCommand(...plain)

export const main = async (argv: readonly string[]): Promise<number> =>
  (await import("../../packages/cli/src/main.ts")).main(argv)

/**
 * By the names that `siblingProgramArgument` uses. The third program, the refresh worker, is a
 * script of its own.
 */
export const programs: Readonly<Record<string, () => Promise<unknown>>> = {
  committer: () => import("../../src/session/process/committer.ts"),
  "keychain-program": () => import("../../src/io/machine/keys/keychain-program.ts"),
  /** For the build: fails unless the keychain's native code loads. It asks no keychain. */
  "load-keyring": () => import("./keyring.ts"),
  /** Runs the program in its standard input, as `node -` does. */
  stdin: async () => {
    const text = readFileSync(0, "utf8")
    const run = runInThisContext(`(require) => {${text}\n}`) as (load: unknown) => void
    run((name: string) => process.getBuiltinModule(name))
  },
}
