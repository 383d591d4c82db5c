/** An `oidc-provider` with the plugin, which keeps its records in a file. */

import { generateKeyPairSync } from "node:crypto"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { DatabaseSync } from "node:sqlite"

import { Provider } from "oidc-provider"

import { refreshConcurrency, sqliteTokens } from "../src/plugin.ts"

export interface Served {
  readonly issuer: string
  readonly provider: Provider
  /** Makes a login, and returns its first refresh token. */
  readonly login: () => Promise<string>
  readonly close: () => void
}

export const CLIENT = "app"
const { privateKey: KEY } = generateKeyPairSync("ec", { namedCurve: "P-256" })

/** @param path the file of the database. */
export async function serveProvider(
  path: string,
  {
    conflictSeconds,
    port = 0,
  }: {
    readonly conflictSeconds?: number | undefined
    readonly port?: number | undefined
  } = {},
): Promise<Served> {
  const database = new DatabaseSync(path)
  const concurrency = refreshConcurrency({ records: sqliteTokens(database), conflictSeconds })
  const server = createServer()
  server.listen(port, "127.0.0.1")
  await once(server, "listening")
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const provider = new Provider(issuer, {
    adapter: (model: string) => concurrency.adapter(model) as never,
    discovery: concurrency.metadata,
    clients: [
      {
        client_id: CLIENT,
        token_endpoint_auth_method: "none",
        grant_types: ["authorization_code", "refresh_token"],
        redirect_uris: ["http://127.0.0.1/callback"],
        application_type: "native",
      },
    ],
    jwks: { keys: [{ ...KEY.export({ format: "jwk" }), alg: "ES256", use: "sig" }] },
    clientDefaults: { id_token_signed_response_alg: "ES256" },
    cookies: { keys: ["a"] },
    scopes: ["openid", "offline_access"],
    rotateRefreshToken: true,
    findAccount: (_, accountId) => ({ accountId, claims: async () => ({ sub: accountId }) }),
    ttl: { RefreshToken: 86_400, AccessToken: 3_600, Grant: 86_400, IdToken: 3_600 },
    features: { devInteractions: { enabled: false } },
  })
  provider.use(concurrency.middleware as Parameters<Provider["use"]>[0])
  const handle = provider.callback()
  server.on("request", (request, response) => void handle(request, response))
  return {
    issuer,
    provider,
    async login() {
      const client = (await provider.Client.find(CLIENT))!
      const grant = new provider.Grant({ accountId: "ada", clientId: CLIENT })
      grant.addOIDCScope("openid offline_access")
      const grantId = await grant.save()
      const claims = { accountId: "ada", client, grantId, scope: "openid offline_access" }
      const token = new provider.RefreshToken({ ...claims, gty: "authorization_code" } as never)
      return token.save()
    },
    close() {
      server.closeAllConnections()
      server.close()
      database.close()
    },
  }
}

export interface Answer {
  readonly status: number
  readonly body: Readonly<Record<string, unknown>>
}

export async function refresh(
  issuer: string,
  refreshToken: string,
  key: string | null,
  more: Readonly<Record<string, string>> = {},
): Promise<Answer> {
  const form = { grant_type: "refresh_token", refresh_token: refreshToken, client_id: CLIENT }
  const answer = await fetch(`${issuer}/token`, {
    method: "POST",
    body: new URLSearchParams({ ...form, ...more }),
    headers: key === null ? {} : { "idempotency-key": `"${key}"` },
  })
  return { status: answer.status, body: (await answer.json()) as Answer["body"] }
}
