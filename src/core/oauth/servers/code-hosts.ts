/** Known servers of services that host code. */

import { type KnownServer, NANGO_SOURCE } from "./known-server.ts"

const GOLANG = "golang/oauth2 endpoints/endpoints.go"

export const CODE_HOSTS: readonly KnownServer[] = [
  {
    name: "GitHub",
    host: /^github\.com$/,
    path: /^\/login\/oauth(?:\/|$)/,
    endpoints: { device: "https://github.com/login/device/code" },
    clientAuthentication: ["client_secret_post", "none"],
    hasOneToken: true,
    secondLogin: "independent",
    loginsMax: 10,
    offer: {
      issuer: "https://github.com/login/oauth",
      page: "https://github.com/settings/apps/new",
      choose: 'a GitHub App, and leave "Expire user authorization tokens" on',
    },
    from: [
      GOLANG,
      "github/docs authorizing-oauth-apps.md, registering-a-github-app.md",
      "github/docs 'Refreshing user access tokens'",
      "docs.github.com 'Token expiration and revocation'",
    ],
    read: "2026-12-21",
  },
  {
    name: "GitLab",
    host: /^gitlab\.com$/,
    looks: { jwks_uri: /\/oauth\/discovery\/keys$/, scopes_supported: /\bread_repository\b/ },
    endpoints: { device: "$issuer/oauth/authorize_device", revocation: "$issuer/oauth/revoke" },
    clientAuthentication: ["none", "client_secret_post", "client_secret_basic"],
    replayPolicy: "reject",
    hasOneToken: true,
    secondLogin: "may-evict",
    offer: {
      issuer: "https://gitlab.com",
      page: "https://gitlab.com/-/user_settings/applications",
      choose: 'an application that is not "confidential"',
      scope: "read_api",
    },
    from: [
      GOLANG,
      "gitlabhq/gitlabhq doc/api/oauth2.md, doc/integration/oauth_provider.md",
      "gitlabhq/gitlabhq db/init_structure.sql: oauth_access_tokens has no previous_refresh_token",
      "doorkeeper-gem/doorkeeper lib/doorkeeper/oauth/refresh_token_request.rb",
      "doorkeeper-gem/doorkeeper authorization_code_request.rb: a second login",
    ],
    read: "2026-12-21",
  },
  {
    // Their metadata is alike, and doesn't show the setting.
    name: "Gitea, Forgejo",
    host: /^gitea\.com$/,
    looks: { jwks_uri: /\/login\/oauth\/keys$/, token_endpoint: /\/login\/oauth\/access_token$/ },
    clientAuthentication: ["none", "client_secret_post"],
    policyAdvice:
      "reject if INVALIDATE_REFRESH_TOKENS is set, which is the default only in Forgejo, otherwise multi-use",
    secondLogin: "may-evict",
    from: [
      "go-gitea/gitea modules/setting/oauth2.go, services/oauth2_provider/access_token.go",
      "go-gitea/gitea templates/user/auth/oidc_wellknown.tmpl",
    ],
    read: "2026-12-21",
  },
  {
    name: "Codeberg",
    host: /^codeberg\.org$/,
    clientAuthentication: ["none", "client_secret_post"],
    policyAdvice: "reject, because Forgejo invalidates a used refresh token by default",
    secondLogin: "evicts",
    offer: {
      issuer: "https://codeberg.org",
      page: "https://codeberg.org/user/settings/applications",
      choose: 'an OAuth2 application that is not a "confidential client"',
    },
    from: [
      "forgejo.org/docs 'OAuth2 provider'",
      "forgejo/forgejo modules/setting/oauth2.go: InvalidateRefreshTokens",
      "forgejo/forgejo handleRefreshToken: one counter for each user and client",
    ],
    read: "2026-12-26",
  },
  {
    name: "Bitbucket Cloud",
    host: /^bitbucket\.org$/,
    endpoints: {
      authorization: "https://bitbucket.org/site/oauth2/authorize",
      token: "https://bitbucket.org/site/oauth2/access_token",
    },
    clientAuthentication: ["client_secret_basic"],
    policyAdvice: "grace:600, because a used refresh token expires after about ten minutes",
    fixedRedirect: true,
    needsLocalhost: true,
    offer: {
      issuer: "https://bitbucket.org",
      page: "https://bitbucket.org/account/workspaces/",
      choose: 'your workspace, its settings, then "OAuth clients"',
    },
    from: [
      NANGO_SOURCE,
      GOLANG,
      "confluence.atlassian.com 'OAuth on Bitbucket Cloud': curl -u client_id:secret",
      "confluence.atlassian.com 'Integrate another application through OAuth'",
      "git-ecosystem/git-credential-manager docs/bitbucket-development.md: redirects",
      "git-ecosystem/git-credential-manager pull request 2433: rotating refresh tokens",
    ],
    read: "2026-12-22",
  },
  {
    name: "Hugging Face",
    host: /^huggingface\.co$/,
    endpoints: { device: "https://huggingface.co/oauth/device" },
    clientAuthentication: ["none"],
    offer: {
      issuer: "https://huggingface.co",
      page: "https://huggingface.co/settings/applications/new",
      choose: 'a "public" application',
      scope: "openid profile",
    },
    from: ["huggingface/hub-docs docs/hub/oauth.md"],
    read: "2026-12-22",
  },
]
