/** `token`: prints a valid access token. Parses the command's options. */

import type { TokenTarget } from "#oauth/targets"
import type { Context } from "../../context.ts"
import { cliUsageError } from "../../failure.ts"
import { readInput } from "../../input.ts"
import { printToken } from "../../terminal/token-text.ts"
import { validToken } from "../../valid-token.ts"

export interface TokenOptions extends TokenTarget {
  /** In ms, like `timeout`. */
  readonly minTtl?: number
  readonly rejected?: string
  readonly cachedOnly?: boolean
  readonly force?: boolean
  readonly timeout?: number
  readonly header?: boolean
}

export async function token(context: Context, options: TokenOptions): Promise<void> {
  const { cachedOnly = false, force = false, header = false } = options
  if (cachedOnly && force) throw cliUsageError("--cached-only and --force cannot be combined")
  const rejected = await rejectedOf(options.rejected, context.signal)
  const { minTtl: minTtlMs, timeout: timeoutMs } = options
  const mode = cachedOnly ? "cached-only" : force ? "force" : "refresh-if-needed"
  const { audience, resource, scope } = options
  const target = { audience, resource, scope }
  const wanted = { ...target, minTtlMs, rejected, mode, timeoutMs } as const
  await validToken(context, wanted, (found) => printToken(context.output, found, header))
}

/** @throws QuorateError kind `usage`. */
export async function rejectedOf(
  value: string | undefined,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (value === undefined) return undefined
  const input = value === "-" ? await readInput("--rejected", "-", signal) : value
  // Users may paste the rejected token together with the words around it, as in a request or in the
  // output of --header.
  const text = input.trim().replace(/^(?:authorization: *)?bearer +/i, "")
  if (text === "") throw cliUsageError("--rejected must not be empty")
  if (text.startsWith("sha256:") && !/^sha256:[0-9A-Fa-f]{64}$/.test(text)) {
    throw cliUsageError("--rejected: after sha256: there must be 64 hexadecimal digits")
  }
  return text
}
