/** Known servers of services where people have an account of their own: chats, music, AI. */

import {
  ALLAUTH_SOURCE,
  type KnownServer,
  NANGO_SOURCE,
  NANGO_DOCS_SOURCE,
} from "./known-server.ts"

export const CONSUMER_SERVERS: readonly KnownServer[] = [
  {
    name: "Spotify",
    host: /^accounts\.spotify\.com$/,
    endpoints: {
      authorization: "https://accounts.spotify.com/authorize",
      token: "https://accounts.spotify.com/api/token",
    },
    clientAuthentication: ["none", "client_secret_basic"],
    offer: {
      issuer: "https://accounts.spotify.com",
      page: "https://developer.spotify.com/dashboard",
      caveat: "the app's owner needs Spotify Premium, and a login expires after six months",
      scope: "user-read-email",
    },
    from: [
      NANGO_SOURCE,
      "golang/oauth2 endpoints/endpoints.go",
      "developer.spotify.com on refreshing tokens, 'Redirect URIs'",
      "developer.spotify.com/blog 2026-02-06 and 2026-06-18",
    ],
    read: "2026-12-21",
  },
  {
    name: "Discord",
    host: /^discord\.com$/,
    endpoints: {
      authorization: "https://discord.com/oauth2/authorize",
      token: "https://discord.com/api/oauth2/token",
      revocation: "https://discord.com/api/oauth2/token/revoke",
    },
    clientAuthentication: ["client_secret_basic", "client_secret_post"],
    offer: {
      issuer: "https://discord.com",
      page: "https://discord.com/developers/applications",
      choose: 'a new application, then "OAuth2"',
      scope: "identify",
    },
    from: [
      "discord/discord-api-docs developers/topics/oauth2.mdx",
      `${NANGO_DOCS_SOURCE}/discord`,
      `${ALLAUTH_SOURCE}/discord.rst`,
    ],
    read: "2026-12-22",
  },
  {
    name: "Twitch",
    host: /^id\.twitch\.tv$/,
    clientAuthentication: ["client_secret_post"],
    needsLocalhost: true,
    offer: {
      issuer: "https://id.twitch.tv/oauth2",
      page: "https://dev.twitch.tv/console/apps",
      choose: 'a "confidential" client',
      scope: "openid",
    },
    from: [
      "dev.twitch.tv 'Refreshing access tokens', 'Registering Your App'",
      `${ALLAUTH_SOURCE}/twitch.rst`,
    ],
    read: "2026-12-21",
  },
  {
    name: "X (Twitter)",
    host: /^(?:x\.com|api\.x\.com|api\.twitter\.com)$/,
    endpoints: {
      authorization: "https://x.com/i/oauth2/authorize",
      token: "https://api.x.com/2/oauth2/token",
    },
    scope: "offline.access",
    clientAuthentication: ["none", "client_secret_basic"],
    offer: {
      issuer: "https://x.com",
      page: "https://console.x.com",
      choose: 'OAuth 2.0 with the type "Native App"',
      scope: "users.read tweet.read offline.access",
    },
    from: [NANGO_SOURCE, "docs.x.com 'OAuth 2.0 Authorization Code Flow with PKCE', 'Apps'"],
    read: "2026-12-21",
  },
  {
    name: "OpenAI (Codex login)",
    host: /^auth\.openai\.com$/,
    endpoints: {
      authorization: "https://auth.openai.com/oauth/authorize",
      token: "https://auth.openai.com/oauth/token",
    },
    scope: "openid profile email offline_access",
    parameters: { id_token_add_organizations: "true", codex_cli_simplified_flow: "true" },
    clientAuthentication: ["none"],
    fixedRedirect: true,
    from: ["openai/codex codex-rs/login/src/server.rs"],
    read: "2026-12-21",
  },
  {
    name: "Anthropic (Claude login)",
    host: /^(?:claude\.(?:ai|com)|platform\.claude\.com|console\.anthropic\.com)$/,
    endpoints: {
      authorization: "https://claude.com/cai/oauth/authorize",
      token: "https://platform.claude.com/v1/oauth/token",
    },
    clientAuthentication: ["none"],
    hasOneToken: true,
    needsLocalhost: true,
    from: [
      "vellum-ai/vellum-assistant pull 40582: the login page of Claude Code 2.1.220",
      "lobu-ai/lobu pull 1305: the token endpoint",
      "earendil-works/pi issue 2357",
      "dotCipher/opencode-claude-bridge issue 2: the redirect URI",
      "realiti4/claude-swap issue 381: a refresh revokes the previous access token",
    ],
    read: "2026-12-22",
  },
  {
    name: "LinkedIn",
    host: /^www\.linkedin\.com$/,
    endpoints: {
      authorization: "https://www.linkedin.com/oauth/v2/authorization",
      token: "https://www.linkedin.com/oauth/v2/accessToken",
    },
    clientAuthentication: ["client_secret_post"],
    refusesPkceWithSecret: true,
    from: [
      NANGO_SOURCE,
      "nextauthjs/next-auth packages/core/src/providers/linkedin.ts",
      "UsefulSoftwareCo/executor issue 2087: 401 invalid_client for a code_verifier",
    ],
    read: "2026-12-22",
  },
  {
    name: "Reddit",
    host: /^www\.reddit\.com$/,
    endpoints: {
      authorization: "https://www.reddit.com/api/v1/authorize",
      token: "https://www.reddit.com/api/v1/access_token",
    },
    parameters: { duration: "permanent" },
    clientAuthentication: ["client_secret_basic"],
    needsLocalhost: true,
    offer: {
      issuer: "https://www.reddit.com",
      page: "https://www.reddit.com/prefs/apps",
      choose:
        'a "web app". Reddit must approve new ones first: look for its "Responsible Builder Policy"',
      scope: "identity",
    },
    from: [
      NANGO_SOURCE,
      `${ALLAUTH_SOURCE}/reddit.rst`,
      "r/redditdev 'Introducing the Responsible Builder Policy': self-service access has ended",
    ],
    read: "2026-12-22",
  },
]
