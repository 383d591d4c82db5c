/** What a simulated login consists of. */

import type {
  ProviderSettings,
  ReplayPolicy,
  TokenResponse,
} from "../../../src/core/oauth/types.ts"
import type { SimulatedServer } from "../world/server.ts"

export function providerSettings(replayPolicy: ReplayPolicy): ProviderSettings {
  return {
    issuer: "https://as.example",
    tokenEndpoint: null,
    clientId: "simulated",
    clientAuthentication: "none",
    scope: null,
    replayPolicy,
  }
}

/** The response in which the server gives out the tokens of a new login. */
export function loginAnswer(
  { accessToken, refreshToken }: ReturnType<SimulatedServer["mint"]>,
  expiresInSeconds: number,
): TokenResponse {
  return {
    accessToken,
    tokenType: "Bearer",
    refreshToken,
    expiresInSeconds,
    scope: null,
    refreshExpiresInSeconds: null,
    subject: null,
  }
}
