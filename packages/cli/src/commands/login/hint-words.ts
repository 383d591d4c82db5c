/**
 * The commands that change a client's settings. A hint names those of `up` by default, which are
 * right until a profile's first login.
 */

import { isQuorateError, tryOrNull, withErrorMessage } from "#base/errors"
import { rewriteHintForCli } from "#gateway/hints"
import { openProfileDirectory } from "#internal/io/machine/profile"
import { isUntouched } from "#admin/unused-profile"
import type { Context } from "../../context.ts"

/** What the CLI says instead of each of these options of the library. */
export type HintWords = Readonly<Record<string, string>>

const AFTER_FIRST_LOGIN: HintWords = { scope: "`quorate set scope SCOPES`" }

const IN_STORE: HintWords = {
  ...AFTER_FIRST_LOGIN,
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

/** `mcp login` has no option for the browser flow, which it chooses whenever `BROWSER` is set. */
export const AT_MCP_SERVER: HintWords = {
  'way: "browser"': "`BROWSER=true quorate mcp login URL`",
  'way: "device"': "`quorate mcp login URL --device-code`",
  authorizationEndpoint: "its authorization server's",
  redirectUri: "`quorate mcp login URL PORT --host NAME --callback-path PATH`",
  ...Object.fromEntries([
    ...["clientId", "clientSecret", "clientAuthentication", "provider"].map((name) => [
      name,
      "`quorate mcp login URL --static-oauth-client-info @FILE`",
    ]),
    ...["issuer", "scope", "tokenEndpoint"].map((name) => [name, "the MCP server's own metadata"]),
  ]),
}

export function withHintWords(error: unknown, words: HintWords): unknown {
  if (!isQuorateError(error) || error.hint === undefined) return error
  return withErrorMessage(error, error.message, rewriteHintForCli(error.hint, words))
}
