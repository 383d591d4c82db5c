/**
 * oidc-provider with one client, whose registration a test sets and corrects. Where another server
 * responds differently, `instead` gives that server's response.
 */

import { generateKeyPairSync } from "node:crypto"
import { once } from "node:events"
import { createServer, type IncomingHttpHeaders } from "node:http"
import type { AddressInfo } from "node:net"

import { type Adapter, type AdapterPayload, type ClientMetadata, Provider } from "oidc-provider"
import { onTestFinished } from "vitest"

import {
  deviceFlow,
  interactions,
  serveInteractions,
} from "../../../cluster/authorization-server/interactions.ts"
import type { TokenStore } from "../../../cluster/authorization-server/store.ts"
import { peekBody } from "../../../packages/server-plugin/src/peek-body.ts"

export const CLIENT_ID = "my-app"
export const SECRET = "the-right-secret"
export const DEVICE_GRANT = "urn:ietf:params:oauth:grant-type:device_code"
export const USUAL_GRANTS: string[] = ["authorization_code", "refresh_token"]
const SCOPE = "openid offline_access"

export interface Received {
  readonly path: string
  readonly form: URLSearchParams
  readonly headers: IncomingHttpHeaders
  /** The scope of the newest authorization request. */
  readonly scope: string
}

export interface Setup {
  /** Where it differs from what "Register a client" says. */
  readonly client?: Partial<ClientMetadata>
  /** Replaces fields of the metadata. Null if the server publishes none. */
  readonly metadata?: object | null
  readonly instead?: (request: Received) => readonly [status: number, body?: object] | false
}

export interface RegisteredServer {
  readonly issuer: string
  /** The POST requests so far. */
  readonly posts: readonly Received[]
  change(setup: Setup): void
}

const KEY = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" })

export async function registeredServer(first: Setup): Promise<RegisteredServer> {
  const posts: Received[] = []
  const rows = new Map<string, AdapterPayload>()
  const server = createServer().listen(0, "127.0.0.1")
  await once(server, "listening")
  onTestFinished(() => {
    server.close()
    server.closeAllConnections()
  })
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  let handle = providerOf(issuer, first, posts, rows).callback()
  server.on("request", (request, response) => void handle(request, response))
  return {
    issuer,
    posts,
    change: (setup) => (handle = providerOf(issuer, setup, posts, rows).callback()),
  }
}

function providerOf(
  issuer: string,
  { client, instead, metadata }: Setup,
  posts: Received[],
  rows: Map<string, AdapterPayload>,
) {
  const kinds =
    "AccessToken AuthorizationCode DeviceCode Grant IdToken Interaction RefreshToken Session"
  const provider = new Provider(issuer, {
    adapter: (model) => inMemory(model, rows),
    clients: [
      {
        client_id: CLIENT_ID,
        application_type: "native",
        token_endpoint_auth_method: "none",
        redirect_uris: ["http://127.0.0.1:8400/callback"],
        grant_types: USUAL_GRANTS,
        ...client,
      },
    ],
    jwks: { keys: [KEY] },
    cookies: { keys: ["only for tests"] },
    scopes: [...SCOPE.split(" "), "notes"],
    findAccount: (_, accountId) => ({ accountId, claims: () => ({ sub: accountId }) }),
    interactions,
    renderError: (ctx, out) => void (ctx.body = out),
    ttl: Object.fromEntries(kinds.split(" ").map((kind) => [kind, 600])),
    features: { devInteractions: { enabled: false }, deviceFlow, encryption: { enabled: true } },
  })
  let scope = ""
  provider.use(async (ctx, next) => {
    if (ctx.path === "/auth") scope = String(ctx.query["scope"])
    const isMetadata = ctx.path.startsWith("/.well-known/")
    if (isMetadata && metadata === null) return
    if (ctx.method === "POST" && ["/token", "/device/auth"].includes(ctx.path)) {
      const form = new URLSearchParams((await peekBody(ctx.req)) ?? "")
      posts.push({ path: ctx.path, form, headers: ctx.headers, scope })
      const [status, body = ""] = instead?.(posts.at(-1)!) || []
      if (status !== undefined) return void Object.assign(ctx, { status, body })
    }
    await next()
    if (isMetadata && ctx.status === 200) Object.assign(ctx.body as object, metadata)
    // Otherwise a login would wait five seconds before it polls.
    if (ctx.path === "/device/auth") Object.assign(ctx.body as object, { interval: 0.1 })
  })
  serveInteractions(provider, { beginLogin: () => null } as unknown as TokenStore, SCOPE, "notes")
  return provider
}

function inMemory(model: string, rows: Map<string, AdapterPayload>): Adapter {
  const where = (field: "uid" | "userCode") => async (value: string) =>
    [...rows.values()].find((row) => row.kind === model && row[field] === value)
  return {
    upsert: async (id, payload) => void rows.set(`${model} ${id}`, payload),
    find: async (id) => rows.get(`${model} ${id}`),
    findByUid: where("uid"),
    findByUserCode: where("userCode"),
    consume: async (id) => void Object.assign(rows.get(`${model} ${id}`) ?? {}, { consumed: 1 }),
    destroy: async (id) => void rows.delete(`${model} ${id}`),
    revokeByGrantId: async () => {},
  }
}
