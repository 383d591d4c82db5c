/** An `AuthProvider` for the MCP SDK 2 (`@modelcontextprotocol/client`). */

import type { Session } from "#api/types"
import { GivenTokens } from "./given-tokens.ts"
import { plainToken } from "./plain-token.ts"

export interface AuthProvider {
  /** Returns a valid access token of the session. */
  token(): Promise<string>
  /** Reports that the server has rejected the token. */
  onUnauthorized(): Promise<void>
}

/**
 * Returns a provider to pass as a transport's `authProvider` option. The transport requests the
 * token before each request, and again after a 401.
 */
export function authProvider(session: Pick<Session, "getToken">): AuthProvider {
  const given = new GivenTokens((options) => session.getToken(options))
  return {
    token: async () => plainToken(await given.token()).accessToken,
    onUnauthorized: async () => {
      await given.replace()
    },
  }
}
