/**
 * Runs one complete refresh in a test: prepares the request, sends it, and interprets the response.
 * The server may be the real authorization server or any replacement.
 */

import type { Exchange, Outcome, ProviderSettings } from "../../../src/core/oauth/types.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import { sendExchange } from "../../../src/io/oauth/exchange.ts"
import type { TokenEndpoint } from "../../../src/core/ports/token-endpoint.ts"
import type {
  AuthorizationServer,
  AuthorizationServerOptions,
} from "../../../cluster/authorization-server/start.ts"
import { startAtOwnPort } from "../../helpers/authorization-server.ts"
import { rawServer, reply } from "./misbehaving.ts"

const servers: AuthorizationServer[] = []

/** Remembers the server, so that {@link stopAll} stops it. */
export async function startServer(
  options: AuthorizationServerOptions = {},
): Promise<AuthorizationServer> {
  const server = await startAtOwnPort(options)
  servers.push(server)
  return server
}

export async function stopAll(): Promise<void> {
  await Promise.all(servers.splice(0).map((server) => server.close()))
}

export function settingsOf(
  server: Pick<AuthorizationServer, "issuer" | "clientId">,
  other: Partial<ProviderSettings> = {},
): ProviderSettings {
  return {
    issuer: server.issuer,
    tokenEndpoint: null,
    clientId: server.clientId,
    clientAuthentication: "none",
    scope: null,
    replayPolicy: { type: "strict" },
    ...other,
  }
}

export async function refreshOnce(
  endpoint: TokenEndpoint,
  refreshToken: string,
  timeoutMs = 5_000,
): Promise<{ exchange: Exchange; outcome: Outcome }> {
  const request = await endpoint.prepare(refreshToken)
  const exchange = await sendExchange(request, { claim: () => true, timeoutMs })
  return { exchange, outcome: await endpoint.interpret(exchange) }
}

/** Refreshes as a public client that knows only the address of the token endpoint. */
export async function refreshAt(
  url: string,
  timeoutMs?: number,
  refreshToken = "canary-RT0",
): Promise<Outcome> {
  const settings = settingsOf({ issuer: "", clientId: "c" }, { issuer: null, tokenEndpoint: url })
  const endpoint = tokenEndpoint({ settings, clientSecret: null })
  return (await refreshOnce(endpoint, refreshToken, timeoutMs)).outcome
}

/**
 * Returns the outcome of a refresh whose server gives this one complete response, written to a raw
 * socket.
 */
export async function outcomeOf(
  status: number,
  body: string | object,
  headers: Readonly<Record<string, string>> = {},
): Promise<Outcome> {
  const text = typeof body === "string" ? body : JSON.stringify(body)
  const server = await rawServer((socket) => socket.end(reply(status, text, headers)))
  try {
    return await refreshAt(server.url)
  } finally {
    await server.close()
  }
}

type Answer = readonly [
  status: number,
  body: string | object,
  outcome: Outcome,
  headers?: Readonly<Record<string, string>>,
]

type Outcomes = Readonly<Record<string, Outcome>>

/**
 * Returns the outcome of each response and the outcome that it should have, both by the response's
 * name.
 */
export async function outcomesOf(
  answers: Readonly<Record<string, Answer>>,
): Promise<{ readonly judged: Outcomes; readonly wanted: Outcomes }> {
  const judged: Record<string, Outcome> = {}
  const wanted: Record<string, Outcome> = {}
  for (const [name, [status, body, outcome, headers]] of Object.entries(answers)) {
    judged[name] = await outcomeOf(status, body, headers)
    wanted[name] = outcome
  }
  return { judged, wanted }
}
