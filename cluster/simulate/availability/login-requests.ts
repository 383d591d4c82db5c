/** The user and the authorization server, as the session's interactive login reaches them. */

import { resolveLoginServer } from "../../../src/io/oauth/login/login.ts"
import type { LoginRequests } from "../../../src/session/features/login/authorize.ts"
import { WORLD_EPOCH_MS } from "../world/request.ts"
import type { SimulatedServer } from "../world/server.ts"
import type { World } from "../world/world.ts"

export type Minted = ReturnType<SimulatedServer["mint"]>

/** What a login has asked which server for. */
export interface LoginRequest {
  readonly issuer: string | null
  readonly scope: string | null
}

/** With these, nothing has to be discovered. No request is ever sent to them. */
const ENDPOINTS = { device: "https://as.example/device", token: "https://as.example/token" }
/** How long the user takes to authorize a login. */
const USER_MS = 5_000

/** @param authorize is called when the user has agreed, and returns the tokens. */
export function simulatedLoginRequests(
  { scheduler, server }: World,
  lifetimeSeconds: number,
  authorize: (request: LoginRequest) => Minted,
): LoginRequests {
  let issuer: string | null = null
  return {
    resolveLoginServer: (settings, clientSecret, signal) => {
      issuer = settings.issuer
      return resolveLoginServer(
        { ...settings, issuer: null, tokenEndpoint: ENDPOINTS.token },
        clientSecret,
        signal,
        { endpoints: ENDPOINTS },
      )
    },
    async runInteractiveLogin({ request, scope }) {
      await new Promise<void>((agree) => scheduler.schedule(scheduler.nowMs + USER_MS, agree))
      request.signal.throwIfAborted()
      const { accessToken, refreshToken } = authorize({ issuer, scope })
      const text = JSON.stringify({
        access_token: accessToken,
        token_type: "Bearer",
        expires_in: lifetimeSeconds,
        refresh_token: refreshToken,
      })
      return { text, issuedAtMs: Math.round(WORLD_EPOCH_MS + scheduler.nowMs) }
    },
    async revoke(_, refreshToken) {
      server.revokeToken(refreshToken)
      return true
    },
  }
}
