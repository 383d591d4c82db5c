import { usageError } from "../../../src/core/base/errors.ts"
import {
  EMBEDDED_NODE,
  nodeUpdateHint,
  nodeVersionProblem,
} from "../../../src/io/machine/node-version.ts"

/**
 * Bun and Deno only report some version of Node, which says little about them.
 *
 * @throws QuorateError `USAGE`.
 */
export function refuseOldNode(): void {
  const { bun, deno, node } = process.versions
  if ((bun ?? deno) !== undefined || nodeVersionProblem(EMBEDDED_NODE) === null) return
  const how = nodeUpdateHint()
  const message = `refresh-once needs Node ${EMBEDDED_NODE} or later, and this is ${node}: ${how}`
  throw usageError("USAGE", message, how)
}
