import { expect, test } from "vitest"

import { parseReplayPolicy } from "../../../src/core/oauth/policy.ts"
import { findServer, KNOWN_SERVERS } from "../../../src/core/oauth/servers/find.ts"

test.each([
  ["https://github.com/login/oauth", "GitHub"],
  ["https://github.com/login/oauth/access_token", "GitHub"],
  ["https://github.com", undefined],
  ["https://gitlab.com", "GitLab"],
  ["https://Accounts.Google.com/", "Google"],
  ["https://accounts.google.com.example", undefined],
  ["https://login.microsoftonline.com/common/v2.0", "Microsoft Entra ID"],
  ["https://login.microsoftonline.us/common/v2.0", "Microsoft Entra ID"],
  ["https://login.chinacloudapi.cn/common/v2.0", "Microsoft Entra ID"],
  ["https://login.sovcloud-identity.fr/common/v2.0", "Microsoft Entra ID"],
  ["https://sts.windows.net/common/", "Microsoft Entra ID"],
  ["https://login.partner.microsoftonline.cn/common/v2.0", "Microsoft Entra ID"],
  ["https://issuer-cognito-idp.eu-west-1.amazonaws.com/pool", "Amazon Cognito"],
  ["https://me.eu.auth0.com", "Auth0"],
  ["https://notauth0.com", undefined],
  ["https://id.example/auth/realms/main", "Keycloak"],
  ["http://127.0.0.1:8080/realms/main/protocol/openid-connect/token", "Keycloak"],
  ["https://abc.supabase.co/auth/v1", "Supabase Auth"],
  ["https://abc.supabase.co/functions/v1/oauth", undefined],
  ["https://slack.com", "Slack"],
  ["https://github.com@as.example/login/oauth", undefined],
  ["no address", undefined],
])("the server at %s is known as %s", (address, name) => {
  expect(findServer(address)?.name).toBe(name)
})

const AT = "https://id.example/git"

test.each([
  [
    "GitLab",
    { jwks_uri: `${AT}/oauth/discovery/keys`, scopes_supported: ["api", "read_repository"] },
  ],
  ["Doorkeeper", { jwks_uri: `${AT}/oauth/discovery/keys`, scopes_supported: ["read", "write"] }],
  [
    "Django OAuth Toolkit",
    {
      authorization_endpoint: `${AT}/authorize/`,
      token_endpoint: `${AT}/token/`,
      jwks_uri: `${AT}/.well-known/jwks.json`,
    },
  ],
  [
    "LemonLDAP::NG",
    { introspection_endpoint: `${AT}/oauth2/introspect`, jwks_uri: `${AT}/oauth2/jwks` },
  ],
  [undefined, { jwks_uri: `${AT}/keys`, device_authorization_endpoint: `${AT}/device/code` }],
  [undefined, { jwks_uri: `${AT}/jwks`, token_endpoint: `${AT}/token/` }],
])("%s is known at any address by its metadata", (name, metadata) => {
  expect(findServer(AT, { issuer: AT, ...metadata })?.name).toBe(name)
})

test.each([
  ["Airtable", "https://airtable.com/oauth2/v1/token", undefined],
  ["Anthropic (Claude login)", "https://platform.claude.com/v1/oauth/token", undefined],
  [
    "Ory Hydra",
    AT,
    { token_endpoint: `${AT}/oauth2/token`, end_session_endpoint: `${AT}/oauth2/sessions/logout` },
  ],
])("a refresh at %s revokes the previous access token", (name, address, metadata) => {
  expect(findServer(address, metadata)).toMatchObject({ name, hasOneToken: true })
})

test("each known replay policy can be read, and every endpoint has TLS", () => {
  for (const { endpoints, name, replayPolicy } of KNOWN_SERVERS) {
    const policy = parseReplayPolicy(replayPolicy ?? "strict")
    const insecure = Object.values(endpoints ?? {}).filter(
      (url) => !/^(?:https:|\$issuer)/.test(url),
    )
    expect([name, policy.ok, insecure]).toEqual([name, true, []])
  }
})

test("no address belongs to two known servers", () => {
  const urls = KNOWN_SERVERS.flatMap(({ endpoints }) => Object.values(endpoints ?? {}))
  for (const url of urls) {
    const { hostname = "", pathname = "" } = URL.parse(url) ?? {}
    const found = KNOWN_SERVERS.filter(
      ({ host, path }) => host?.test(hostname) === true && (path?.test(pathname) ?? true),
    )
    expect([url, found.length < 2]).toEqual([url, true])
  }
})
