/** The token endpoint of a simulated member. */

import { classify } from "../../../src/core/oauth/answers/outcome.ts"
import { nameOfTarget } from "../../../src/core/oauth/targets.ts"
import type { TokenEndpoint } from "../../../src/core/ports/token-endpoint.ts"

const REVOKE_URL = "https://as.example/revoke"

/**
 * The request only consists of the refresh token, and the API if it names one. The production code
 * interprets the response.
 */
export const endpoint: TokenEndpoint = {
  prepare: (refreshToken, _, target) => {
    const body = target == null ? refreshToken : `${refreshToken} ${nameOfTarget(target)}`
    return Promise.resolve({ url: "https://as.example/token", headers: [], body })
  },
  revoke: (refreshToken) => Promise.resolve({ url: REVOKE_URL, headers: [], body: refreshToken }),
  interpret: (exchange) => Promise.resolve(classify(exchange, true)),
}
