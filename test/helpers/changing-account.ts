/** An API that rejects one request, while the session's login changes. */

import { api, type Api } from "../../packages/adapters/test/api.ts"
import type { AuthorizationServer } from "../../cluster/authorization-server/start.ts"
import type { ServerTokens, Session, Token } from "../../src/index.ts"

/** Returns the response of a new login. With `hasSubject`, it has an ID token. */
export async function tokensOf(
  as: AuthorizationServer,
  accountId: string,
  hasSubject: boolean,
): Promise<ServerTokens> {
  const claims = { iss: as.issuer, aud: as.clientId, sub: accountId, exp: 2 ** 32 }
  const parts = [{ alg: "RS256" }, claims, "signature"]
  const idToken = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
  return { ...(await as.mint({ accountId })), ...(hasSubject && { id_token: idToken.join(".") }) }
}

/** The token is old enough that a 401 doesn't wait for the API's replicas. */
export async function logInAs(
  as: AuthorizationServer,
  session: Session,
  accountId: string,
  hasSubject = true,
): Promise<Token> {
  return session.login(await tokensOf(as, accountId, hasSubject), Date.now() - 11_000)
}

/** The first request gets a 401 once `meanwhile` has ended. Later ones get a 200. */
export function rejectingOnce(meanwhile: () => Promise<unknown>, challenge = ""): Promise<Api> {
  let isFirst = true
  return api({
    answer: async (_, response) => {
      if (!isFirst) return response.end("<Arn/>")
      isFirst = false
      await meanwhile()
      return response.writeHead(401, { "www-authenticate": `Bearer ${challenge}` }).end()
    },
  })
}

export const statusesOf = ({ seen }: Api): number[] => seen.map(({ status }) => status)
