// One instance of a web server with Auth.js. Each user's tokens are in an encrypted cookie, and the
// `jwt` callback refreshes them.

import { createServer } from "node:http"

import { Auth } from "@auth/core"
import { Redis } from "ioredis"
import { refreshOnce } from "quorate/fetch"

const { AUTH_SECRET, CLIENT_ID, REDIS_URL, TOKEN_ENDPOINT, UNPROTECTED } = process.env

// All instances share each user's refresh through Redis.
const sharedFetch = refreshOnce({ store: new Redis(REDIS_URL) })
const fetch = UNPROTECTED ? globalThis.fetch : sharedFetch

async function jwt({ token }) {
  if (Date.now() < token.expiresAt) return token
  const body = new URLSearchParams({
    grant_type: "refresh_token",
    refresh_token: token.refreshToken,
    client_id: CLIENT_ID,
  })
  // Only `invalid_grant` ends the session. After any other failure, the next request tries again.
  const tokens = await fetch(TOKEN_ENDPOINT, { method: "POST", body })
    .then((response) => response.json())
    .catch(() => ({ error: "temporarily_unavailable" }))
  if (tokens.error) return tokens.error === "invalid_grant" ? null : token
  return {
    ...token,
    accessToken: tokens.access_token,
    refreshToken: tokens.refresh_token ?? token.refreshToken,
    expiresAt: Date.now() + tokens.expires_in * 1_000,
  }
}

const config = {
  secret: AUTH_SECRET,
  basePath: "/auth",
  trustHost: true,
  providers: [],
  callbacks: { jwt, session: ({ token }) => ({ isFresh: Date.now() < token.expiresAt }) },
}

async function handle({ headers, url }, response) {
  const result = await Auth(new Request(`http://${headers.host}${url}`, { headers }), config)
  response.writeHead(result.status, [...result.headers].flat()).end(await result.text())
}

const server = createServer((request, response) => void handle(request, response))
server.listen(0, "127.0.0.1", () => process.send(server.address().port))

// A refresh in flight holds the only copy of a new refresh token, even if its browser has gone.
process.once("SIGTERM", () => {
  server.close(() => void sharedFetch.settled().then(() => process.exit()))
})
