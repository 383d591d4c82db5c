/** Known servers that log users in to other applications. */

import { ENTRA_HOST } from "./entra.ts"
import { type KnownServer, NANGO_SOURCE } from "./known-server.ts"

const ENTRA = "MicrosoftDocs/entra-docs docs/identity-platform"

export const IDENTITY_PROVIDERS: readonly KnownServer[] = [
  {
    name: "Google",
    host: /^accounts\.google\.com$/,
    endpoints: {
      device: "https://oauth2.googleapis.com/device/code",
      revocation: "https://oauth2.googleapis.com/revoke",
    },
    scope: "openid email",
    parameters: { access_type: "offline", prompt: "consent" },
    accountPrompt: "select_account consent",
    clientAuthentication: ["client_secret_post"],
    replayPolicy: "multi-use",
    secondLogin: "shares-grant",
    loginsMax: 100,
    offer: {
      issuer: "https://accounts.google.com",
      page: "https://console.cloud.google.com/auth/clients",
      choose: 'a client of the type "Desktop app"',
      takesAnyRedirect: true,
    },
    from: [
      NANGO_SOURCE,
      "golang/oauth2 endpoints/endpoints.go",
      "a public copy of the server's metadata",
      "developers.google.com 'OpenID Connect': the scope must begin with openid",
      "developers.google.com 'OAuth 2.0 for Desktop Apps'",
      "googleapis/google-auth-library-python google/oauth2/_client.py: keeps the old refresh token",
      "developers.google.com 'Token revocation'",
    ],
    read: "2026-12-22",
  },
  {
    name: "Microsoft Entra ID",
    host: new RegExp(`${ENTRA_HOST.source}|^sts\\.windows\\.net$`),
    scope: "openid offline_access",
    hasEndpointAsAudience: true,
    repeatsScope: true,
    accountPrompt: "select_account",
    rejectsResourceAt: /\/oauth2\/v2\.0\//,
    clientAuthentication: ["none", "client_secret_post", "client_secret_basic"],
    replayPolicy: "multi-use",
    needsLocalhost: true,
    secondLogin: "independent",
    offer: {
      issuer: "https://login.microsoftonline.com/*/v2.0",
      asks: 'The "Directory (tenant) ID" of your company:',
      page: "https://entra.microsoft.com",
      choose: 'an app registration with the platform "Mobile and desktop applications"',
    },
    from: [
      `${ENTRA}/v2-oauth2-auth-code-flow.md`,
      `${ENTRA}/authentication-national-cloud.md`,
      "AzureAD/microsoft-authentication-library-for-js AuthorityMetadata.ts: the other clouds",
      `${ENTRA}/refresh-tokens.md: old ones are not revoked when used`,
      `${ENTRA}/reply-url.md: its page refuses http://127.0.0.1`,
      "learn.microsoft.com 'Microsoft identity platform application authentication certificate credentials'",
      "learn.microsoft.com answers 192699: AADSTS90009 without a scope",
    ],
    read: "2026-12-21",
  },
  {
    name: "Auth0",
    host: /(?:^|\.)auth0\.com$/,
    endpoints: {
      authorization: "$issuer/authorize",
      token: "$issuer/oauth/token",
      device: "$issuer/oauth/device/code",
      revocation: "$issuer/oauth/revoke",
    },
    scope: "openid offline_access",
    clientAuthentication: ["none"],
    policyAdvice:
      "strict if refresh tokens rotate, grace:SECONDS if they rotate with a leeway, otherwise multi-use",
    needsLocalhost: true,
    secondLogin: "shares-grant",
    offer: {
      issuer: "https://*/",
      asks: "Your Auth0 domain, such as example.eu.auth0.com:",
      page: "https://manage.auth0.com/#/applications",
      choose: 'an application of the type "Native"',
    },
    from: [
      NANGO_SOURCE,
      "docker/cli internal/oauth/api/api.go, internal/oauth/manager/manager.go",
      "support.auth0.com 'Refresh token leeway'",
      "auth0.com 'Configure and implement multi-resource refresh token'",
      "auth0.com 'Work with Auth0 Locally', 'Register Native Applications'",
      "auth0.com 'Configure Refresh Token Rotation', 'Revoke Refresh Tokens'",
    ],
    read: "2026-12-21",
  },
  {
    name: "Okta",
    host: /(?:^|\.)(?:okta|oktapreview|okta-emea)\.com$/,
    scope: "openid offline_access",
    hasEndpointAsAudience: true,
    policyAdvice:
      "grace:SECONDS with the application's grace period (30 by default) if refresh tokens rotate, otherwise multi-use",
    fixedRedirect: true,
    needsLocalhost: true,
    offer: {
      issuer: "https://*",
      asks: "Your Okta domain, such as example.okta.com:",
      page: "https://*",
      choose:
        'in its admin console, an OIDC app integration of the type "Native Application", with "Refresh Token"',
    },
    from: [
      "developer.okta.com 'Refresh tokens', and its guides: http://localhost:8080",
      "facile-it/php-openid-client issue 25: the audience",
      "okta/okta-sdk-dotnet docs/OpenIdConnectApplicationSettingsRefreshToken.md",
      "support.okta.com 'OpenID Connect (OIDC) Sign-in Redirect URI': 'must exactly match', port number mismatch",
      "help.okta.com 'Create OpenID Connect app integrations'",
    ],
    read: "2026-12-21",
  },
  {
    name: "Keycloak",
    host: /./,
    path: /^(?:\/auth)?\/realms\/[^/]+/,
    policyAdvice:
      "strict if the realm or the client revokes used refresh tokens, otherwise multi-use",
    secondLogin: "shares-grant",
    offer: {
      issuer: "*",
      asks: "The address of your realm, such as https://login.example.com/realms/main:",
      page: "*",
      choose: 'in its admin console, a client with "Client authentication" off',
      scope: "openid offline_access",
    },
    from: [
      "keycloak/keycloak TokenManager.java, and 51798: a client may override the realm",
      "keycloak/keycloak docs/documentation/server_admin: con-basic-settings.adoc, offline.adoc",
      "keycloak/keycloak TokenRevocationEndpoint.java, issues 14122 and 29966",
    ],
    read: "2026-12-21",
  },
  {
    name: "Amazon Cognito",
    host: /^(?:issuer-)?cognito-idp\.[a-z0-9-]+\.amazonaws\.com$/,
    policyAdvice:
      "grace:SECONDS with the client's retry grace period if refresh tokens rotate, otherwise multi-use",
    endsOneLogin: true,
    secondLogin: "independent",
    from: [
      "docs.aws.amazon.com API_RefreshTokenRotationType, API_IssuerConfigurationType",
      "docs.aws.amazon.com 'Revoking tokens'",
    ],
    read: "2026-12-21",
  },
  {
    name: "Supabase Auth",
    host: /(?:^|\.)supabase\.co$/,
    // Projects run their own authorization servers as Edge Functions.
    path: /^(?!\/functions\/)/,
    replayPolicy: "confirm",
    fixedRedirect: true,
    secondLogin: "may-evict",
    from: ["supabase/auth internal/tokens/service.go", "supabase/auth issue 2703"],
    read: "2026-12-21",
  },
  {
    name: "Cloudflare",
    host: /^dash\.cloudflare\.com$/,
    endpoints: {
      authorization: "https://dash.cloudflare.com/oauth2/auth",
      token: "https://dash.cloudflare.com/oauth2/token",
      revocation: "https://dash.cloudflare.com/oauth2/revoke",
    },
    clientAuthentication: ["none"],
    fixedRedirect: true,
    from: ["cloudflare/workers-sdk packages/workers-auth/src: env-vars.ts, wrangler/constants.ts"],
    read: "2026-12-22",
  },
  {
    name: "Doorkeeper",
    looks: { jwks_uri: /\/oauth\/discovery\/keys$/ },
    policyAdvice:
      "confirm if its token table has the column previous_refresh_token, otherwise reject",
    hasOneToken: true,
    from: ["doorkeeper-gem/doorkeeper lib/doorkeeper/oauth/refresh_token_request.rb"],
    read: "2026-12-22",
  },
  {
    name: "Django OAuth Toolkit",
    looks: {
      authorization_endpoint: /\/authorize\/$/,
      jwks_uri: /\/\.well-known\/jwks\.json$/,
      token_endpoint: /\/token\/$/,
    },
    endpoints: { revocation: "$issuer/revoke_token/" },
    policyAdvice:
      "reject by default, grace:SECONDS:same if REFRESH_TOKEN_GRACE_PERIOD_SECONDS is set, strict if REFRESH_TOKEN_REUSE_PROTECTION is set",
    hasOneToken: true,
    from: [
      "jazzband/django-oauth-toolkit docs/settings.rst",
      "jazzband/django-oauth-toolkit oauth2_provider/urls.py, oauth2_provider/oauth2_validators.py",
    ],
    read: "2026-12-22",
  },
  {
    name: "Ory Hydra",
    looks: {
      end_session_endpoint: /\/oauth2\/sessions\/logout$/,
      token_endpoint: /\/oauth2\/token$/,
    },
    hasOneToken: true,
    // Each refresh repeats the login's scope and audience, whatever the target asks for.
    allowsTargets: true,
    from: [
      "ory/hydra persistence/sql/persister_oauth2.go: strictRefreshRotation",
      "ory/hydra fosite/handler/oauth2/flow_refresh.go",
      "ory/docs pull 2368: JWT access tokens",
    ],
    read: "2027-01-03",
  },
  {
    name: "LemonLDAP::NG",
    looks: { introspection_endpoint: /\/oauth2\/introspect$/, jwks_uri: /\/oauth2\/jwks$/ },
    scope: "openid",
    policyAdvice: "reject if the client's refresh tokens rotate, otherwise multi-use",
    fixedRedirect: true,
    from: ["LemonLDAP::NG Portal/Issuer/OpenIDConnect.pm"],
    read: "2026-12-21",
  },
  {
    name: "Dex",
    looks: {
      authorization_endpoint: /\/auth$/,
      device_authorization_endpoint: /\/device\/code$/,
      jwks_uri: /\/keys$/,
      scopes_supported: /\bgroups\b/,
    },
    secondLogin: "evicts",
    from: ["dexidp/dex server/handlers.go: its metadata, and one refresh token for each client"],
    read: "2027-01-05",
  },
  {
    name: "WorkOS",
    host: /(?:^|\.)authkit\.app$/,
    endsOneLogin: true,
    from: ["workos.com 'WorkOS Connect: Metadata', 'Token revocation'"],
    read: "2026-12-22",
  },
]
