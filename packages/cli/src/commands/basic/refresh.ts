/**
 * `refresh`: prints a valid token from another tool's login file, and refreshes it in that file if
 * necessary.
 */

import { isQuorateError, withErrorMessage } from "#base/errors"
import { isQuorateExecutable, PROGRAM_OPTION } from "#system/child-program"
import { type TokenFields, validTokens } from "#refresh-once/cli"
import type { Context } from "../../context.ts"
import { cliUsageError } from "../../failure.ts"
import { parseNameValueOptions, readInput, readSecret, clientSecretFromText } from "../../input.ts"
import { noteIfTokenIsInside, rejectedOf } from "./rejected.ts"

export interface RefreshOptions {
  readonly clientId: string
  readonly issuer?: string
  readonly tokenEndpoint?: string
  readonly allowHttp?: boolean
  readonly clientSecretFile?: string
  /** Where the file has its tokens, as a JSON Pointer. */
  readonly at?: string
  /** `NAME=VALUE` for each of the file's names that is not recognized. */
  readonly field?: readonly string[]
  readonly refreshParameter?: readonly string[]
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
    throw cliUsageError("--issuer or --token-endpoint is required")
  if (options.clientSecretFile === "-" && options.rejected === "-")
    throw cliUsageError("--client-secret-file and --rejected cannot both be read from stdin")
  const fields = { ...fieldsIn(options.field), at }
  const clientSecret = await secretOf(options.clientSecretFile, clientId, signal)
  const rejected = await rejectedOf(options.rejected, signal)
  const tokens = await validTokens(file, {
    allowHttp: options.allowHttp,
    clientId,
    fields,
    clientSecret,
    force,
    issuer,
    minTtlMs: minTtl,
    refreshParameters: parseNameValueOptions("--refresh-parameter", options.refreshParameter),
    rejected,
    // The executable can't run another program's file, but it can run one from its input.
    sender: isQuorateExecutable() ? [process.execPath, `${PROGRAM_OPTION}stdin`] : undefined,
    signal,
    timeoutMs: timeout,
    tokenEndpoint,
  }).catch((error: unknown) => {
    if (!isQuorateError(error) || error.hint === undefined) throw error
    throw withErrorMessage(error, error.message, withFlags(error.hint))
  })
  const { accessToken, endsAtMs: expiresAt, lacksIssueTime, lacksZone, tokenType } = tokens
  noteIfTokenIsInside(output, rejected, accessToken)
  if (expiresAt === null)
    output.note(
      "the file has no expiry time, so its token is only refreshed with --rejected or --force",
    )
  if (lacksIssueTime)
    output.note("the file has no issue time, so expires_in counts from its modification time")
  if (lacksZone && fields.time === undefined && new Date().getTimezoneOffset() !== 0)
    output.note(
      "the file's expiry has no time zone and was read as UTC; for local time, add --field time=local",
    )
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
  clientId: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (file === undefined) return undefined
  if (file !== "-") return readSecret("--client-secret-file", file, clientId)
  const text = await readInput("--client-secret-file", "-", signal)
  return clientSecretFromText(text, "--client-secret-file: stdin", clientId)
}

/** The names that `--field` takes, by their names in `fields`. */
const FIELD_NAMES: Readonly<Record<string, string>> = {
  accessToken: "access_token",
  refreshToken: "refresh_token",
  expiresAt: "expires_at",
  time: "time",
}
const TIME_FORMS: ReadonlySet<string> = new Set(["seconds", "milliseconds", "iso", "local"])

function fieldsIn(texts: readonly string[] | undefined): TokenFields {
  const entries = Object.entries(parseNameValueOptions("--field", texts)).map(([name, value]) => {
    const option = Object.keys(FIELD_NAMES).find((one) => FIELD_NAMES[one] === name)
    if (option === undefined || value === "")
      throw cliUsageError(`--field must set one of ${Object.values(FIELD_NAMES).join(", ")}`)
    if (option === "time" && !TIME_FORMS.has(value))
      throw cliUsageError(`--field time must be one of ${[...TIME_FORMS].join(", ")}`)
    return [option, value]
  })
  return Object.fromEntries(entries) as TokenFields
}

/** Replaces the library's options in a hint by the flags of this command. */
function withFlags(hint: string): string {
  return hint
    .replace("`allowHttp: true`", "--allow-http")
    .replace("`issuer`", "--issuer")
    .replace("`tokenEndpoint`", "--token-endpoint")
    .replace(/`fields\.at`(?: "([\w/.~-]+)")?/, (_, at?: string) => `--at${at ? ` ${at}` : ""}`)
    .replaceAll(/`fields\.(\w+)`/g, (_, name: string) => `--field ${FIELD_NAMES[name] ?? name}=...`)
}
