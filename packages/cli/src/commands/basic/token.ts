/** `token`: prints a valid access token. Parses the command's options. */

import type { TokenTarget } from "#oauth/targets"
import type { Context } from "../../context.ts"
import { cliUsageError } from "../../failure.ts"
import { printToken } from "../../terminal/token-text.ts"
import { validToken } from "../../valid-token.ts"
import { noteIfTokenIsInside, rejectedOf } from "./rejected.ts"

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
  await validToken(context, wanted, (found) => {
    noteIfTokenIsInside(context.output, rejected, found.accessToken)
    printToken(context.output, found, header)
  })
}
