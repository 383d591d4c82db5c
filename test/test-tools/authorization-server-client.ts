/** For tests: a client of the authorization server that does not use this library. */

import { expect } from "vitest"
import type {
  AuthorizationServer,
  AuthorizationServerOptions,
} from "../../cluster/authorization-server/start.ts"
import { startAtOwnPort } from "../helpers/authorization-server.ts"

const servers: AuthorizationServer[] = []

/** Starts a server. {@link closeAll} closes it after the test. */
export async function start(
  options: AuthorizationServerOptions = {},
): Promise<AuthorizationServer> {
  const server = await startAtOwnPort(options)
  servers.push(server)
  return server
}

export async function closeAll(): Promise<void> {
  await Promise.all(servers.splice(0).map((server) => server.close()))
}

export interface Answer {
  readonly status: number
  readonly headers: Headers
  readonly body: Record<string, string>
}

export async function refresh(
  server: AuthorizationServer,
  refreshToken: string,
  headers: Record<string, string> = {},
): Promise<Answer> {
  const response = await fetch(server.tokenEndpoint, {
    method: "POST",
    headers: { ...headers, connection: "close" },
    body: new URLSearchParams({
      grant_type: "refresh_token",
      refresh_token: refreshToken,
      client_id: server.clientId,
    }),
  })
  const body = (await response.json()) as Record<string, string>
  return { status: response.status, headers: response.headers, body }
}

export const next = (answer: Answer): string => answer.body["refresh_token"] ?? ""

/**
 * Checks the server's counters: every request has exactly one outcome, and belongs to exactly one
 * refresh token.
 */
export function addsUp(server: AuthorizationServer): void {
  const c = server.counters()
  const sum = c.refreshes + c.replays + c.rejected + c.turnedAway + c.serverErrors + c.inFlight
  expect(sum).toBe(c.posts)
  expect(Object.values(c.postsPerToken).reduce((a, b) => a + b, 0)).toBe(c.posts)
}
