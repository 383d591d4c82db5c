/** What goes wrong at a first login, what quorate has to say then, and the remedy that it names. */

import {
  CLIENT_ID,
  DEVICE_GRANT,
  type Received,
  SECRET,
  type Setup,
  USUAL_GRANTS,
} from "./registered-server.ts"

/** What the user gives to quorate, by the library's names. */
export interface Given {
  readonly issuer?: string
  readonly clientId?: string
  readonly clientSecret?: string | undefined
  readonly scope?: string
  readonly tokenEndpoint?: string
  readonly authorizationEndpoint?: string
  readonly redirectUri?: string
  readonly way?: "browser"
}

/** `option` is the library's word for the remedy, which the hint must contain. */
export type Remedy =
  | { readonly option: string; readonly set: Given }
  | { readonly advice: RegExp; readonly atProvider: Setup }

export interface Mistake {
  readonly name: string
  readonly server?: Setup
  /** Where it differs from the right issuer and client ID. */
  readonly given?: Given
  readonly overSsh?: boolean
  /** True if `up` asks for the remedy at a terminal. Otherwise it ends with the hint. */
  readonly isAsked?: boolean
  /** Matches the message. */
  readonly says: RegExp
  readonly remedy: Remedy
}

const CONFIDENTIAL = {
  client_secret: SECRET,
  token_endpoint_auth_method: "client_secret_basic",
} as const
const WITH_DEVICE_GRANT = { grant_types: [...USUAL_GRANTS, DEVICE_GRANT] }

const RIGHT_ID = { option: "clientId", set: { clientId: CLIENT_ID } }
const RIGHT_SECRET = { option: "clientSecret", set: { clientSecret: SECRET } }
const BROWSER = { option: 'way: "browser"', set: { way: "browser" } } as const
const OFFLINE = { option: "scope", set: { scope: "openid offline_access" } }
const REFRESH_GRANT = { advice: /grant type "Refresh token"/, atProvider: {} }
const ADMINISTRATOR = { advice: /administrator has to set its public URL/, atProvider: {} }

const isStart = ({ path }: Received) => path === "/device/auth"
const isPoll = ({ form }: Received) => form.has("device_code")

/** How servers reject a client that lacks the grant type "Device code". */
const DEVICE_REFUSALS = [
  ["glewlwyd", isStart, 403, "unauthorized_client"],
  ["Keycloak and better-auth", isStart, 400, "unauthorized_client"],
  ["Hydra", isStart, 400, "invalid_grant"],
  ["Authentik", isStart, 400, "invalid_client"],
  ["Google", isStart, 401, "invalid_client"],
  ["django-allauth", isPoll, 400, "unsupported_grant_type"],
  ["Django OAuth Toolkit and Zitadel", isPoll, 400, "unauthorized_client"],
  ["Entra ID", isPoll, 401, "invalid_client"],
] as const

/**
 * @param issuer the server's address.
 * @param port a free one, for a redirect URI.
 */
export const mistakesAt = (issuer: string, port: number): readonly Mistake[] => [
  {
    name: "a typo in the issuer's path",
    isAsked: true,
    given: { issuer: `${issuer}/relms/home` },
    says: /no metadata found/,
    remedy: { option: "issuer", set: { issuer } },
  },
  {
    name: "a typo in the issuer's port",
    isAsked: true,
    given: { issuer: "http://127.0.0.1:1" },
    says: /cannot be reached/,
    remedy: { option: "issuer", set: { issuer } },
  },
  {
    name: "a server without metadata",
    isAsked: true,
    server: { metadata: null },
    says: /no metadata found/,
    remedy: {
      option: "{ tokenEndpoint, authorizationEndpoint }",
      set: {
        issuer,
        clientId: CLIENT_ID,
        tokenEndpoint: `${issuer}/token`,
        authorizationEndpoint: `${issuer}/auth`,
        scope: "openid offline_access",
      },
    },
  },
  {
    name: "a typo in the client ID, which only the login page reports",
    given: { clientId: "my-ap" },
    says: /nobody logged in .* in the browser.* client "my-ap"/,
    remedy: RIGHT_ID,
  },
  {
    name: "a typo in the client ID, over SSH",
    isAsked: true,
    server: { client: WITH_DEVICE_GRANT },
    given: { clientId: "my-ap" },
    overSsh: true,
    says: /start of the device flow \(invalid_client\).* client "my-ap"/,
    remedy: RIGHT_ID,
  },
  {
    name: "a typo in the client ID, which Django answers with invalid_request",
    isAsked: true,
    server: {
      client: WITH_DEVICE_GRANT,
      instead: ({ form }) =>
        form.get("client_id") === "my-ap" && [400, { error: "invalid_request" }],
    },
    given: { clientId: "my-ap" },
    overSsh: true,
    says: /start of the device flow \(invalid_request\)/,
    remedy: RIGHT_ID,
  },
  {
    name: "a confidential client without its secret",
    isAsked: true,
    server: { client: CONFIDENTIAL },
    says: /exchange of the authorization code \(invalid_client\).* without a secret/,
    remedy: RIGHT_SECRET,
  },
  {
    name: "a confidential client without its secret, at Gitea",
    isAsked: true,
    server: {
      client: CONFIDENTIAL,
      instead: ({ headers }) => !headers.authorization && [400, { error: "unauthorized_client" }],
    },
    says: /exchange of the authorization code \(unauthorized_client\).* without a secret/,
    remedy: RIGHT_SECRET,
  },
  {
    name: "a confidential client without its secret, over SSH",
    isAsked: true,
    server: { client: { ...CONFIDENTIAL, ...WITH_DEVICE_GRANT } },
    overSsh: true,
    says: /start of the device flow \(invalid_client\).* without a secret/,
    remedy: RIGHT_SECRET,
  },
  {
    name: "a wrong secret",
    isAsked: true,
    server: { client: CONFIDENTIAL },
    given: { clientSecret: "an-old-secret" },
    says: /\(invalid_client\).* with a secret/,
    remedy: RIGHT_SECRET,
  },
  {
    name: "a secret for a public client",
    isAsked: true,
    given: { clientSecret: "an-old-secret" },
    says: /\(invalid_client\).* with a secret/,
    remedy: { option: "provider", set: { issuer, clientId: CLIENT_ID, clientSecret: undefined } },
  },
  {
    name: "a redirect URI with another path",
    server: { client: { redirect_uris: ["http://127.0.0.1:8400/oauth"] } },
    says: /nobody logged in .* in the browser/,
    remedy: {
      advice: /the redirect URI http:\/\/127\.0\.0\.1(?::8400)?\/callback/,
      atProvider: {},
    },
  },
  {
    name: "the application type web, whose port is compared",
    server: {
      client: { application_type: "web", redirect_uris: [`http://127.0.0.1:${port}/callback`] },
    },
    says: /nobody logged in .* in the browser/,
    remedy: { option: "redirectUri", set: { redirectUri: `http://127.0.0.1:${port}/callback` } },
  },
  {
    name: 'no grant type "Authorization code"',
    server: { client: { grant_types: [DEVICE_GRANT, "refresh_token"], response_types: [] } },
    says: /at the authorization request/,
    remedy: { advice: /grant type/, atProvider: {} },
  },
  {
    name: 'no grant type "Refresh token"',
    server: { client: { grant_types: ["authorization_code"] } },
    says: /token response can't be used.*offline_access/,
    remedy: REFRESH_GRANT,
  },
  {
    name: 'no grant type "Refresh token" at glewlwyd, which issues one all the same',
    server: { instead: ({ form }) => form.has("refresh_token") && [400] },
    says: /rejected the refresh .*\(http_400\)/,
    remedy: REFRESH_GRANT,
  },
  {
    name: 'no grant type "Refresh token", which the server calls an invalid grant',
    server: {
      instead: ({ form }) => form.has("refresh_token") && [400, { error: "invalid_grant" }],
    },
    says: /a login is needed/,
    remedy: REFRESH_GRANT,
  },
  {
    name: "a scope without offline_access",
    given: { scope: "openid" },
    says: /token response can't be used.* the scope "openid"/,
    remedy: OFFLINE,
  },
  {
    name: "a scope that the client may not have",
    server: { client: { scope: "openid offline_access" } },
    given: { scope: "openid offline_access notes" },
    says: /authorization request \(invalid_scope\).*notes/,
    remedy: OFFLINE,
  },
  {
    name: "a scope that the client may not have, over SSH",
    server: { client: { scope: "openid offline_access", ...WITH_DEVICE_GRANT } },
    given: { scope: "openid offline_access notes" },
    overSsh: true,
    says: /start of the device flow \(invalid_scope\).*notes/,
    remedy: OFFLINE,
  },
  {
    name: "a user who may not have the scope that quorate chose, at Keycloak",
    server: {
      instead: ({ form, scope }) =>
        form.has("code") && scope.includes("offline_access")
          ? [400, { error: "not_allowed" }]
          : [
              200,
              {
                access_token: crypto.randomUUID(),
                refresh_token: crypto.randomUUID(),
                expires_in: 300,
              },
            ],
    },
    says: /\(not_allowed\).* the scope "openid offline_access"/,
    remedy: { option: "scope", set: { scope: "openid" } },
  },
  {
    name: 'no grant type "Device code", over SSH',
    isAsked: true,
    overSsh: true,
    says: /start of the device flow \(invalid_request\)/,
    remedy: BROWSER,
  },
  ...DEVICE_REFUSALS.map(([server, isRefused, status, error]): Mistake => ({
    name: `no grant type "Device code", at ${server}`,
    isAsked: true,
    server: {
      client: WITH_DEVICE_GRANT,
      instead: (request) => isRefused(request) && [status, { error }],
    },
    overSsh: true,
    says: new RegExp(`of the device flow \\(${error}\\)`),
    remedy: BROWSER,
  })),
  {
    name: "a device code whose page fails, as at Dex",
    server: {
      client: WITH_DEVICE_GRANT,
      instead: (request) =>
        isStart(request)
          ? [200, { device_code: "d", user_code: "u", verification_uri: `${issuer}/broken` }]
          : isPoll(request) && [400, { error: "authorization_pending" }],
    },
    overSsh: true,
    says: /nobody logged in .* with the device flow/,
    remedy: BROWSER,
  },
  {
    name: "metadata with an http: token endpoint",
    isAsked: true,
    server: { metadata: { token_endpoint: "http://login.invalid/token" } },
    says: /insecure token endpoint, "http:\/\/login\.invalid\/token"/,
    remedy: ADMINISTRATOR,
  },
  {
    name: "metadata with an http: login page",
    server: { metadata: { authorization_endpoint: "http://login.invalid/auth" } },
    says: /insecure authorization endpoint, "http:\/\/login\.invalid\/auth"/,
    remedy: ADMINISTRATOR,
  },
  {
    name: "metadata with an internal issuer",
    isAsked: true,
    server: { metadata: { issuer: "http://keycloak.invalid:8080" } },
    says: /reports that its issuer is "http:\/\/keycloak\.invalid:8080"/,
    remedy: ADMINISTRATOR,
  },
  {
    name: "metadata with an internal device endpoint",
    server: { metadata: { device_authorization_endpoint: "https://127.0.0.1:1/device" } },
    overSsh: true,
    says: /start of the device flow because of a network error/,
    remedy: { ...ADMINISTRATOR, atProvider: { client: WITH_DEVICE_GRANT } },
  },
]
