/**
 * Checks input from users and applications, and reports all problems in one line. Only this folder
 * uses this file.
 */

import type { z } from "zod"
import { type QuorateError, quote, usageError } from "../../core/base/errors.ts"

const SHOWN_MAX = 20

/**
 * @param what the beginning of the message, which says what is wrong.
 * @throws QuorateError `INVALID_OPTIONS` that names every problem with its field, but doesn't show
 *   any value.
 */
export function validateUserInput<T>(schema: z.ZodType<T>, given: unknown, what: string): T {
  const result = schema.safeParse(given)
  if (result.success) return result.data
  throw invalidOptions(what, problems(result.error))
}

export function invalidOptions(what: string, why: string): QuorateError {
  return usageError("INVALID_OPTIONS", `${what}: ${why}`)
}

/**
 * Returns a text such as `members.0.key: must be a member key; cluster_id: ...`. It never contains
 * a value, because that may be a secret.
 */
function problems(error: z.ZodError): string {
  const lines = error.issues.map((issue) => {
    const where = issue.path.map((part) => String(part)).join(".")
    return where === "" ? issueText(issue) : `${where}: ${issueText(issue)}`
  })
  const more = lines.length > SHOWN_MAX ? [`and ${lines.length - SHOWN_MAX} more`] : []
  return [...lines.slice(0, SHOWN_MAX), ...more].join("; ")
}

function issueText(issue: z.core.$ZodIssue): string {
  if (issue.code === "unrecognized_keys") {
    return `unknown: ${issue.keys.map((key) => quote(key, 64)).join(", ")}`
  }
  return issue.message.replace(/^Invalid input: /, "")
}
