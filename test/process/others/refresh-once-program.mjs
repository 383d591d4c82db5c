// A tool that keeps its tokens in a file and refreshes through one of the libraries that authors
// use. `node refresh-once-program.mjs LIBRARY SERVER FILE` prints the new access token.

import { readFileSync, renameSync, writeFileSync } from "node:fs"

import { refreshOnce } from "../../../packages/refresh-once/src/index.ts"

const [, , library, base, file] = process.argv
const fetch = refreshOnce()
const read = () => JSON.parse(readFileSync(file, "utf8"))
const save = (tokens) => {
  writeFileSync(`${file}.${process.pid}`, JSON.stringify({ ...read(), ...tokens }))
  renameSync(`${file}.${process.pid}`, file)
}
const server = { issuer: base, token_endpoint: `${base}/token` }

/** The store that clients of MCP servers want. */
const authProvider = {
  redirectUrl: "http://127.0.0.1:1/callback",
  clientMetadata: { redirect_uris: ["http://127.0.0.1:1/callback"], client_name: "tool" },
  clientInformation: () => ({ client_id: "tool" }),
  saveClientInformation() {},
  authorizationServerInformation: () => ({
    authorizationServerUrl: base,
    tokenEndpoint: `${base}/token`,
  }),
  tokens: read,
  saveTokens: save,
  saveCodeVerifier() {},
  codeVerifier: () => "v",
  redirectToAuthorization() {
    throw new Error("a new login is wanted")
  },
}

async function connect({ Client, StreamableHTTPClientTransport }) {
  const client = new Client({ name: "tool", version: "1" })
  await client.connect(
    new StreamableHTTPClientTransport(new URL(`${base}/mcp`), { authProvider, fetch }),
  )
  await client.close()
}

const refreshes = {
  "MCP SDK 1": async () =>
    connect({
      ...(await import("@modelcontextprotocol/sdk/client/index.js")),
      ...(await import("@modelcontextprotocol/sdk/client/streamableHttp.js")),
    }),
  "MCP SDK 2": async () => connect(await import("@modelcontextprotocol/client")),
  async "AI SDK"() {
    const { createMCPClient } = await import("@ai-sdk/mcp")
    const transport = { type: "http", url: `${base}/mcp`, authProvider, fetch }
    await (await createMCPClient({ transport })).close()
  },
  async "openid-client"() {
    const client = await import("openid-client")
    const config = new client.Configuration(server, "tool", undefined, client.None())
    client.allowInsecureRequests(config)
    config[client.customFetch] = fetch
    save(await client.refreshTokenGrant(config, read().refresh_token))
  },
  async oauth4webapi() {
    const oauth = await import("oauth4webapi")
    const client = { client_id: "tool" }
    const options = { [oauth.customFetch]: fetch, [oauth.allowInsecureRequests]: true }
    const args = [server, client, oauth.None(), read().refresh_token, options]
    const response = await oauth.refreshTokenGrantRequest(...args)
    save(await oauth.processRefreshTokenResponse(server, client, response))
  },
  async "google-auth-library"() {
    const { OAuth2Client } = await import("google-auth-library")
    const client = new OAuth2Client({
      clientId: "tool",
      endpoints: { oauth2TokenUrl: `${base}/token` },
      transporterOptions: { fetchImplementation: fetch },
    })
    client.on("tokens", save)
    client.setCredentials({ ...read(), expiry_date: 1 })
    await client.getAccessToken()
  },
  async MSAL() {
    const { PublicClientApplication } = await import("@azure/msal-node")
    // MSAL only knows servers with TLS.
    const host = "https://login.example"
    const send = async (url, options, method) => {
      const { body, headers } = options ?? {}
      const response = await fetch(url.replace(host, base), { method, headers, body })
      return {
        status: response.status,
        headers: Object.fromEntries(response.headers),
        body: await response.json(),
      }
    }
    const endpoints = ["authorization", "token", "jwks"].map((name) => [`${name}_endpoint`, host])
    const metadata = { issuer: `${host}/t`, ...Object.fromEntries(endpoints), jwks_uri: host }
    const app = new PublicClientApplication({
      auth: {
        clientId: "tool",
        authority: `${host}/t`,
        knownAuthorities: ["login.example"],
        protocolMode: "OIDC",
        authorityMetadata: JSON.stringify({ ...metadata, token_endpoint: `${host}/token` }),
      },
      system: {
        networkClient: {
          sendGetRequestAsync: (url, options) => send(url, options, "GET"),
          sendPostRequestAsync: (url, options) => send(url, options, "POST"),
        },
      },
    })
    const { refresh_token: refreshToken } = read()
    const { accessToken } = await app.acquireTokenByRefreshToken({
      refreshToken,
      scopes: ["api"],
      forceCache: true,
    })
    const [cached] = Object.values(JSON.parse(app.getTokenCache().serialize()).RefreshToken)
    save({ access_token: accessToken, refresh_token: cached.secret })
  },
  async axios() {
    const { default: axios } = await import("axios")
    const client = axios.create({ adapter: "fetch", env: { fetch } })
    const { refresh_token } = read()
    const form = { grant_type: "refresh_token", client_id: "tool", refresh_token }
    save((await client.post(`${base}/token`, new URLSearchParams(form))).data)
  },
  async Supabase() {
    const { GoTrueClient } = await import("@supabase/auth-js")
    const storage = {
      getItem: () => JSON.stringify(read()),
      setItem: (_, text) => save(JSON.parse(text)),
      removeItem() {},
    }
    const options = { url: base, storageKey: "login", storage, fetch, autoRefreshToken: false }
    const { error } = await new GoTrueClient({ ...options, persistSession: true }).getSession()
    if (error) throw error
  },
}

const before = read().access_token
await refreshes[library]()
const { access_token } = read()
process.stdout.write(access_token === before ? "the token is still the old one" : access_token)
process.exit(0)
