/**
 * What identifies an error of this package after it was copied, for example to a window's process.
 * JSON keeps an error's own fields. `structuredClone` drops them and keeps its stack, so the last
 * line of the stack repeats them.
 */

import { FACTS_PREFIX, tryOrNull } from "./errors.ts"

export interface ErrorFacts {
  readonly code: string
  readonly kind: string
  readonly statusCause?: string | undefined
  readonly problem?: string | undefined
}

/** Returns null for an error that isn't this package's, or a copy of one. */
export function factsOf(error: unknown): ErrorFacts | null {
  const { name, stack } = Object(error) as Record<string, unknown>
  const isOwn = name === "QuorateError" || name === "PendingRefreshError"
  const fields = Object(isOwn ? error : lastLineOf(stack)) as Record<string, unknown>
  const [code, kind, statusCause, problem] = ["code", "kind", "statusCause", "problem"].map(
    (field) => (typeof fields[field] === "string" ? fields[field] : undefined),
  )
  return code === undefined || kind === undefined ? null : { code, kind, statusCause, problem }
}

function lastLineOf(stack: unknown): unknown {
  if (typeof stack !== "string" || !stack.includes(FACTS_PREFIX)) return null
  const line = stack.slice(stack.lastIndexOf(FACTS_PREFIX) + FACTS_PREFIX.length)
  return tryOrNull((): unknown => JSON.parse(line))
}
