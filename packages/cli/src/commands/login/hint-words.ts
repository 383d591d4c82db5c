/**
 * The commands that change a client's settings. A hint names those of `up` by default, which are
 * right until a profile's first login.
 */

import { isQuorateError, tryOrNull, withErrorMessage } from "#base/errors"
import { openProfileDirectory } from "#profile"
import { isUntouched } from "#admin/unused-profile"
import type { Context } from "../../context.ts"

/** What the CLI says instead of each of these options of the library. Null drops the sentence. */
export type HintWords = Readonly<Record<string, string | null>>

const SET_SCOPE: HintWords = { scope: "`quorate set scope SCOPES`" }

const NEW_PROFILE = "a new profile: `quorate up --account NAME`"
const AFTER_FIRST_LOGIN: HintWords = {
  ...SET_SCOPE,
  issuer: NEW_PROFILE,
  clientId: NEW_PROFILE,
  provider: NEW_PROFILE,
  clientAuthentication: null,
  "{ tokenEndpoint, authorizationEndpoint }": null,
}

const IN_STORE: HintWords = {
  ...SET_SCOPE,
  issuer: "`quorate init --issuer URL --client-id ID`",
  provider: "`quorate init --issuer URL --client-id ID`",
  clientId: "`quorate init --issuer URL --client-id ID`",
  clientSecret: "`quorate init --issuer URL --client-id ID --client-secret-file FILE`",
}

export function hintWordsOf({ profile, store }: Context): HintWords {
  if (store !== undefined) return IN_STORE
  // A hint must not fail its command.
  return tryOrNull(() => isUntouched(openProfileDirectory(profile))) === true
    ? {}
    : AFTER_FIRST_LOGIN
}

const OWN_MCP_CLIENT = "`quorate mcp login URL --static-oauth-client-info @FILE`"

/** An MCP server names its authorization server and its scope itself. */
export const AT_MCP_SERVER: HintWords = {
  'way: "browser"': "set BROWSER to any program, such as `true`, and repeat this command",
  'way: "device"': "`quorate mcp login URL --device-code`",
  redirectUri: "`quorate mcp login URL PORT --host NAME --callback-path PATH`",
  clientId: OWN_MCP_CLIENT,
  clientSecret: OWN_MCP_CLIENT,
  clientAuthentication: OWN_MCP_CLIENT,
  provider: OWN_MCP_CLIENT,
  issuer: null,
  scope: null,
  "{ tokenEndpoint, authorizationEndpoint }": null,
}

/** Leaves the other options to `rewriteHintForCli`. */
export function inHintWords(hint: string, words: HintWords): string {
  const dropped = Object.keys(words).filter((name) => words[name] === null)
  return hint
    .split(/(?<=\.) /)
    .filter((sentence) => !dropped.some((name) => sentence.includes(`\`${name}\``)))
    .join(" ")
    .replaceAll(/`([^`]+)`/g, (whole, name: string) => words[name] ?? whole)
}

export function withHintWords(error: unknown, words: HintWords): unknown {
  if (!isQuorateError(error) || error.hint === undefined) return error
  return withErrorMessage(error, error.message, inHintWords(error.hint, words) || undefined)
}
