/**
 * Configures oidc-provider: clients, lifetimes and endpoints. Also keeps it from printing to the
 * console.
 */

import { generateKeyPairSync, randomBytes } from "node:crypto"
import { errors, Provider, type Configuration } from "oidc-provider"
import { deviceFlow, interactions, serveInteractions } from "./interactions.ts"
import type { TokenStore } from "./store.ts"
import type {
  AuthorizationServerKnobs,
  AuthorizationServerOptions,
  RegisteredClient,
} from "./types.ts"

export const SCOPE = "openid offline_access"

export const CLIENTS: {
  readonly public: RegisteredClient
  readonly basic: RegisteredClient
  readonly post: RegisteredClient
} = {
  public: { clientId: "quorate-public", clientSecret: null },
  // Contains a colon, a percent sign and a space, which `client_secret_basic` must encode (RFC 6749
  // §2.3.1).
  basic: { clientId: "quorate-basic", clientSecret: "s3cret:100% of basic" },
  post: { clientId: "quorate-post", clientSecret: "s3cret:100% of post" },
}

/** Makes an error that the real server answers as `invalid_grant`. */
export const refusal = (detail: string): Error => new errors.InvalidGrant(detail)

const DAY_SECONDS = 86_400
const DEVICE_GRANT = "urn:ietf:params:oauth:grant-type:device_code"

export function createProvider(
  issuer: string,
  store: TokenStore,
  knobs: AuthorizationServerKnobs,
  { apiScopes = [], clientKey, dpop = false, pushed = false }: AuthorizationServerOptions,
): Provider {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" })
  const configuration: Configuration = {
    adapter: (model) => store.adapter(model),
    clients: [
      clientMetadata(CLIENTS.public, "none"),
      clientMetadata(CLIENTS.basic, "client_secret_basic"),
      clientMetadata(CLIENTS.post, "client_secret_post"),
      ...(clientKey === undefined ? [] : [keyClient(clientKey)]),
    ],
    clientDefaults: { id_token_signed_response_alg: "ES256" },
    jwks: { keys: [{ ...privateKey.export({ format: "jwk" }), alg: "ES256", use: "sig" }] },
    cookies: { keys: [randomBytes(16).toString("hex")] },
    scopes: [...SCOPE.split(" "), ...apiScopes],
    // With this policy the server repeats its responses. See
    // packages/server-plugin/refresh-concurrency.md.
    discovery:
      knobs.replayPolicy.type === "idempotent" ? { refresh_concurrency_supported: true } : {},
    claims: { openid: ["sub"] },
    findAccount: (_, accountId) => ({ accountId, claims: async () => ({ sub: accountId }) }),
    interactions,
    // A single-page application on loopback may use any port, as its redirect URI may.
    clientBasedCORS: (_, origin) => URL.parse(origin)?.hostname === "127.0.0.1",
    rotateRefreshToken: () => knobs.rotate,
    revokeGrantPolicy: () => true,
    // By default, oidc-provider prints a notice and answers with an HTML page, which a client can't
    // read.
    renderError(ctx, out) {
      ctx.type = "application/json"
      ctx.body = out
    },
    ttl: {
      AccessToken: () => knobs.accessTokenTtlSeconds,
      RefreshToken: () => knobs.refreshTokenTtlSeconds,
      IdToken: () => knobs.accessTokenTtlSeconds,
      Grant: () => 365 * DAY_SECONDS,
      AuthorizationCode: () => 60,
      DeviceCode: () => 600,
      Interaction: () => 600,
      Session: () => DAY_SECONDS,
    },
    features: {
      devInteractions: { enabled: false },
      deviceFlow,
      rpInitiatedLogout: { enabled: false },
      introspection: {
        enabled: true,
        allowedPolicy: (_, client, token) =>
          token.clientId === client.clientId ||
          (apiScopes.length > 0 && client.clientId === CLIENTS.basic.clientId),
      },
      pushedAuthorizationRequests: { enabled: pushed, requirePushedAuthorizationRequests: pushed },
      dPoP: { enabled: dpop, nonceSecret: randomBytes(32), requireNonce: () => true },
      ...(apiScopes.length > 0 ? apiFeatures(apiScopes, knobs) : {}),
      revocation: {
        enabled: true,
        allowedPolicy: (_, client, token) => token.clientId === client.clientId,
      },
    },
  }
  const provider = new Provider(issuer, configuration)
  serveInteractions(provider, store, SCOPE, apiScopes.join(" "))
  return provider
}

function apiFeatures(
  scopes: readonly string[],
  knobs: AuthorizationServerKnobs,
): Pick<NonNullable<Configuration["features"]>, "registration" | "resourceIndicators"> {
  return {
    registration: { enabled: true },
    resourceIndicators: {
      enabled: true,
      useGrantedResource: () => false,
      getResourceServerInfo: (_, audience) => ({
        audience,
        scope: scopes.join(" "),
        accessTokenFormat: "opaque",
        accessTokenTTL: knobs.accessTokenTtlSeconds,
      }),
    },
  }
}

type ClientMetadata = NonNullable<Configuration["clients"]>[number]

function keyClient(key: Readonly<Record<string, unknown>>): ClientMetadata {
  const client = { clientId: "quorate-key", clientSecret: null }
  return { ...clientMetadata(client, "private_key_jwt"), jwks: { keys: [key as object] } }
}

function clientMetadata(
  client: RegisteredClient,
  method: "none" | "client_secret_basic" | "client_secret_post" | "private_key_jwt",
): ClientMetadata {
  return {
    client_id: client.clientId,
    ...(client.clientSecret === null ? {} : { client_secret: client.clientSecret }),
    token_endpoint_auth_method: method,
    application_type: "native",
    grant_types: ["authorization_code", "refresh_token", DEVICE_GRANT],
    response_types: ["code"],
    redirect_uris: ["http://127.0.0.1/callback"],
  }
}
