// A desktop application's login with MSAL, whose token cache is a plain file. MSAL's own
// persistence extension would add encryption and a lock, and take longer.

import { existsSync, readFileSync, writeFileSync } from "node:fs"

import { PublicClientApplication } from "@azure/msal-node"

/** MSAL gets no network: `respond` stands in for this server. */
const AUTHORITY = "https://127.0.0.1/tenant"
const scopes = ["api"]

function client(file, respond) {
  const metadata = {
    issuer: AUTHORITY,
    authorization_endpoint: `${AUTHORITY}/authorize`,
    token_endpoint: `${AUTHORITY}/token`,
    jwks_uri: `${AUTHORITY}/keys`,
  }
  const cachePlugin = {
    async beforeCacheAccess({ tokenCache }) {
      if (existsSync(file)) tokenCache.deserialize(readFileSync(file, "utf8"))
    },
    async afterCacheAccess({ cacheHasChanged, tokenCache }) {
      if (cacheHasChanged) writeFileSync(file, tokenCache.serialize(), { mode: 0o600 })
    },
  }
  return new PublicClientApplication({
    auth: {
      clientId: "bench",
      authority: AUTHORITY,
      knownAuthorities: ["127.0.0.1"],
      authorityMetadata: JSON.stringify(metadata),
    },
    cache: { cachePlugin },
    system: { networkClient: { sendGetRequestAsync: respond, sendPostRequestAsync: respond } },
  })
}

const encoded = (value) => Buffer.from(JSON.stringify(value)).toString("base64url")

export function tokenResponse() {
  return {
    token_type: "Bearer",
    access_token: "access",
    refresh_token: "refresh",
    expires_in: 86_400,
    scope: scopes.join(" "),
    id_token: `${encoded({ alg: "none" })}.${encoded({ sub: "user", oid: "user", tid: "tenant" })}.`,
    client_info: encoded({ uid: "user", utid: "tenant" }),
  }
}

export async function logIn(file) {
  const respond = async () => ({ status: 200, headers: {}, body: tokenResponse() })
  await client(file, respond).acquireTokenByRefreshToken({
    refreshToken: "first",
    scopes,
    forceCache: true,
  })
}

/** Refreshes with `fetch`, as MSAL's own client does. That client would insist on TLS. */
export async function refreshedToken(file, endpoint) {
  const application = client(file, async (_, { body, headers }) => {
    const response = await fetch(endpoint, { method: "POST", headers, body })
    return { status: response.status, headers: {}, body: await response.json() }
  })
  const [account] = await application.getAllAccounts()
  return application.acquireTokenSilent({ account, scopes, forceRefresh: true })
}

export async function cachedToken(file) {
  const application = client(file, () => Promise.reject(new Error("the token was not cached")))
  const [account] = await application.getAllAccounts()
  return application.acquireTokenSilent({ account, scopes })
}
