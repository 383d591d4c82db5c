/**
 * `refresh`: prints a valid token from another tool's login file, and refreshes it in that file if
 * necessary.
 */

import { isQuorateError, reworded } from "../../../../../src/core/base/errors.ts"
import { expiryOfSavedToken } from "../../../../../src/core/oauth/answers/lifetime.ts"
import { readTokens } from "../../../../../src/core/oauth/answers/tokens.ts"
import { isQuorateExecutable, PROGRAM_OPTION } from "../../../../../src/io/machine/own-program.ts"
import { refreshFile } from "../../../../refresh-once/src/token-file/index.ts"
import type { Context } from "../../context.ts"
import { usage } from "../../failure.ts"
import { readInput, readSecret } from "../../input.ts"
import { rejectedOf } from "./token.ts"

export interface RefreshOptions {
  readonly clientId: string
  readonly issuer?: string
  readonly tokenEndpoint?: string
  readonly clientSecretFile?: string
  /** Where the file has its tokens, as a JSON Pointer. */
  readonly at?: string
  /** In ms, like `timeout`. */
  readonly minTtl?: number
  readonly rejected?: string
  readonly force?: boolean
  readonly timeout?: number
  readonly header?: boolean
}

export async function refresh(
  { output, signal }: Context,
  file: string,
  options: RefreshOptions,
): Promise<void> {
  const { at, clientId, force, header = false, issuer, minTtl, timeout, tokenEndpoint } = options
  if (issuer === undefined && tokenEndpoint === undefined)
    throw usage("--issuer is missing; or give --token-endpoint")
  if (options.clientSecretFile === "-" && options.rejected === "-")
    throw usage("--client-secret-file and --rejected cannot both be read from stdin")
  const clientSecret = await secretOf(options.clientSecretFile, signal)
  const rejected = await rejectedOf(options.rejected, signal)
  const tokens = await refreshFile<Record<string, unknown>>(file, {
    clientId,
    fields: { at },
    clientSecret,
    force,
    issuer,
    minTtlMs: minTtl,
    rejected,
    // The executable can't run another program's file, but it can run one from its input.
    sender: isQuorateExecutable() ? [process.execPath, `${PROGRAM_OPTION}stdin`] : undefined,
    signal,
    timeoutMs: timeout,
    tokenEndpoint,
  }).catch((error: unknown) => {
    if (!isQuorateError(error) || error.statusCause !== "no_credentials" || at !== undefined)
      throw error
    const hint = "log in first; or say where the file has its tokens, as in: --at /user"
    throw reworded(error, error.message, hint)
  })
  const { lifetime, tokens: read } = readTokens(tokens)
  const { accessToken, tokenType } = read
  const expiresAt = expiryOfSavedToken(lifetime)
  output.answer(
    {
      access_token: accessToken,
      token_type: tokenType,
      expires_at: expiresAt === null ? null : Math.floor(expiresAt / 1_000),
    },
    header ? `Authorization: ${tokenType} ${accessToken}` : accessToken,
  )
}

async function secretOf(
  file: string | undefined,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (file === undefined) return undefined
  if (file !== "-") return readSecret("--client-secret-file", file)
  const secret = (await readInput("--client-secret-file", "-", signal)).trim()
  if (secret === "") throw usage("--client-secret-file: stdin is empty")
  return secret
}
