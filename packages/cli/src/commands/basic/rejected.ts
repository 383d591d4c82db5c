/** The option `--rejected` of `token` and `refresh`. */

import { cliUsageError } from "../../failure.ts"
import { readInput } from "../../input.ts"
import type { Output } from "../../terminal/output.ts"

/** The words before a token in a request, or in the output of `--header`. */
const SCHEME = /^(?:authorization: *)?bearer +/i
/** A string as `jq` prints it without `-r`. */
const QUOTED = /^"(.+)"$/

/** @throws QuorateError kind `usage`. */
export async function rejectedOf(
  value: string | undefined,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (value === undefined) return undefined
  const input = value === "-" ? await readInput("--rejected", "-", signal) : value
  const text = input.trim().replace(SCHEME, "")
  if (text === "") throw cliUsageError("--rejected must not be empty")
  if (isBadDigest(text))
    throw cliUsageError("--rejected: after sha256: there must be 64 hexadecimal digits")
  const inner = QUOTED.exec(text)?.[1]?.replace(SCHEME, "") ?? ""
  return inner === "" || isBadDigest(inner) ? text : inner
}

function isBadDigest(text: string): boolean {
  return text.startsWith("sha256:") && !/^sha256:[0-9A-Fa-f]{64}$/.test(text)
}

/** Any text can be a token, so JSON or `NAME=token` is taken for an older one, and not refused. */
export function noteIfTokenIsInside(
  output: Output,
  rejected: string | undefined,
  accessToken: string,
): void {
  if (accessToken !== "" && rejected !== accessToken && rejected?.includes(accessToken) === true)
    output.note(
      "--rejected has other text around this token, so it wasn't refreshed. Pass only the token",
    )
}
