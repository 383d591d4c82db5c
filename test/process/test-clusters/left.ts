/** For tests: the files that a program has left in its temporary directory. */

import { readdirSync } from "node:fs"

/**
 * Leaves out the folder in which the members of one user leave their addresses for each other. It
 * is meant to stay.
 */
export function filesLeft(temporary: string): readonly string[] {
  return readdirSync(temporary).filter((name) => name !== `quorate-${process.getuid?.()}`)
}
