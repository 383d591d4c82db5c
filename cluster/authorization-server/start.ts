/**
 * A real OAuth authorization server for tests and demonstrations. It runs oidc-provider on the
 * loopback address, and adds rotation, detection of reused tokens, replay policies, faults on
 * demand, and counters.
 *
 * Needs the optional peer dependency `oidc-provider`. This file only connects the parts.
 */

import { once } from "node:events"
import { mkdtempSync } from "node:fs"
import { rm } from "node:fs/promises"
import { createServer, type Server } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Provider } from "oidc-provider"
import { grantForLogin } from "./grants.ts"
import { visit } from "./person.ts"
import { createTally, type Tally } from "./tally.ts"
import { CLIENTS, createProvider, refusal, SCOPE } from "./provider.ts"
import { TokenStore } from "./store.ts"
import { watchTokenRequests } from "./token-requests.ts"
import type {
  AuthorizationServer,
  AuthorizationServerKnobs,
  AuthorizationServerOptions,
  MintedTokens,
  MintOptions,
} from "./types.ts"

export type * from "./types.ts"

const HOST = "127.0.0.1"
/** `storeNotesDirectory` recognises such a profile, and keeps its notes out of the home. */
const PROFILE_PREFIX = "quorate-throwaway-"

/**
 * Starts the server, and resolves once it is listening.
 *
 * @param options - the initial values of the knobs (default: policy `strict`, rotation, access
 * tokens that last 300 s, no faults), the port and the callbacks.
 */
export async function startAuthorizationServer(
  options: AuthorizationServerOptions = {},
): Promise<AuthorizationServer> {
  const knobs = initialKnobs(options)
  const tally = createTally()
  const countReuse = (grantId: string): void => {
    if (tally.familyRevoked(grantId)) options.onFamilyRevoked?.()
  }
  const store = new TokenStore(knobs, { onReuse: countReuse, refusal })

  const server = createServer()
  const port = await listen(server, options.port ?? 0)
  const issuer = `http://${HOST}:${port}`
  const provider = createProvider(issuer, store, knobs, options)
  // This event also comes for revocation requests (RFC 7009), which aren't reuse.
  provider.on("grant.revoked", (ctx, grantId) => {
    if (ctx.path === "/token") countReuse(grantId)
  })
  watchTokenRequests(provider, { knobs, options, tally, store })
  const handle = provider.callback()
  server.on("request", (request, response) => void handle(request, response))
  const profiles: string[] = []

  return {
    issuer,
    tokenEndpoint: `${issuer}/token`,
    introspectionEndpoint: `${issuer}/token/introspection`,
    revocationEndpoint: `${issuer}/token/revocation`,
    userinfoEndpoint: `${issuer}/me`,
    clientId: CLIENTS.public.clientId,
    clients: CLIENTS,
    knobs,
    mint: (mintOptions = {}) => mint(provider, store, tally, mintOptions, options.apiScopes),
    completeLogin: (url) => completeLogin(url, issuer),
    sessionOptions() {
      const profile = mkdtempSync(join(tmpdir(), PROFILE_PREFIX))
      profiles.push(profile)
      const { clientId } = CLIENTS.public
      return { profile, provider: { issuer, clientId }, origins: [issuer], key: "file" }
    },
    counters: () => tally.counters(),
    numberOf: (refreshToken) => tally.knows(refreshToken),
    isAlive: (refreshToken) => store.isCurrent(refreshToken),
    revokeFamily: (refreshToken) => store.revokeFamily(refreshToken),
    async setOffline(offline) {
      if (offline) await shut(server)
      else if (!server.listening) await listen(server, port)
    },
    async close() {
      // Ends the delays. Requests that still wait get no response.
      Object.assign(knobs, { delayBeforeCommitMs: 0, delayAfterCommitMs: 0 })
      await shut(server)
      for (const path of profiles) await rm(path, { recursive: true, force: true, maxRetries: 5 })
    },
  }
}

async function completeLogin(url: string, issuer: string): Promise<void> {
  const isOwn = (page: string): boolean => URL.parse(page)?.origin === issuer
  if (!isOwn(url)) throw new TypeError(`completeLogin opens only the pages of ${issuer}`)
  const last = await visit(url)
  if (isOwn(last.url) && last.status >= 400)
    throw new Error(`the login page failed with ${last.status}: check the client and redirect URI`)
}

function initialKnobs(options: AuthorizationServerOptions): AuthorizationServerKnobs {
  return {
    replayPolicy: options.replayPolicy ?? { type: "strict" },
    secondLogin: options.secondLogin ?? "own-grant",
    rotate: options.rotate ?? true,
    accessTokenTtlSeconds: options.accessTokenTtlSeconds ?? 300,
    refreshTokenTtlSeconds: options.refreshTokenTtlSeconds ?? 14 * 86_400,
    delayBeforeCommitMs: options.delayBeforeCommitMs ?? 0,
    delayAfterCommitMs: options.delayAfterCommitMs ?? 0,
    dropReplyAfterCommit: options.dropReplyAfterCommit ?? 0,
    failAfterConsume: options.failAfterConsume ?? 0,
    turnAway: options.turnAway ?? null,
  }
}

async function listen(server: Server, port: number): Promise<number> {
  server.listen(port, HOST)
  await once(server, "listening")
  return (server.address() as AddressInfo).port
}

async function shut(server: Server): Promise<void> {
  if (!server.listening) return
  const closed = once(server, "close")
  server.close()
  server.closeAllConnections()
  await closed
}

async function mint(
  provider: Provider,
  store: TokenStore,
  tally: Tally,
  options: MintOptions,
  apiScopes: readonly string[] = [],
): Promise<MintedTokens> {
  const { accountId = "ada", clientId = CLIENTS.public.clientId, resources = [] } = options
  const apiScope = apiScopes.join(" ")
  const scope = resources.length === 0 ? SCOPE : `${SCOPE} ${apiScope}`
  const client = await provider.Client.find(clientId)
  if (client === undefined) throw new TypeError(`no such client: ${JSON.stringify(clientId)}`)
  const grant = await grantForLogin(provider, store, { accountId, clientId })
  grant.addOIDCScope(scope)
  for (const resource of resources) grant.addResourceScope(resource, apiScope)
  const grantId = await grant.save()
  const claims = { accountId, client, grantId, scope, gty: "authorization_code" }
  const accessToken = new provider.AccessToken({ ...claims, expiresWithSession: false })
  const refreshToken = new provider.RefreshToken({
    ...claims,
    expiresWithSession: false,
    ...(resources.length > 0 && { resource: [...resources] }),
  })
  const [first] = resources
  if (first !== undefined) {
    accessToken.resourceServer = new provider.ResourceServer(first, { scope: apiScope })
    accessToken.scope = apiScope
  }
  const expiresIn = accessToken.expiration
  const tokens: MintedTokens = {
    access_token: await accessToken.save(),
    refresh_token: await refreshToken.save(),
    expires_in: expiresIn,
    token_type: "Bearer",
    scope,
  }
  tally.minted()
  tally.numberOf(tokens.refresh_token)
  return tokens
}
