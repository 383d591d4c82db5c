/**
 * Bluesky's authorization server. It requires pushed authorization requests (PAR), binds every
 * token to a key (DPoP), and wants a nonce in each proof. An operator provides the stores, which
 * are in memory here. Instead of showing a login page, it logs the user in at once.
 */

import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

import { oauthMiddleware } from "@atproto/oauth-provider/middleware"
import { JoseKey, OAuthProvider, type OAuthStore } from "@atproto/oauth-provider/provider"
import type { Account, RequestData, TokenInfo } from "@atproto/oauth-provider/store"

import { Front, type OtherServer, passed } from "./front.ts"

const ACCOUNT = {
  did: "did:plc:ewvi7nxzyoun6zhxrhs64oiz",
  aud: "did:web:127.0.0.1",
  handle: "ada.test",
  email: "ada@example.org",
} as unknown as Account
const SCOPE = "atproto"
/** The client ID that this server uses for unregistered programs on the same machine. */
const CLIENT = `http://localhost?redirect_uri=${encodeURIComponent("http://127.0.0.1/callback")}&scope=${SCOPE}`

export async function startAtproto(): Promise<OtherServer> {
  const front = await Front.open()
  const tokens = new Map<string, TokenInfo>()
  const provider = new OAuthProvider({
    issuer: front.origin as `http://127.0.0.1:${string}`,
    keyset: [await JoseKey.generate(["ES256"])],
    dpopSecret: randomBytes(32).toString("hex"),
    store: memory(tokens),
  })
  const server = createServer(oauthMiddleware(provider))
  server.listen(0, "127.0.0.1")
  await once(server, "listening")
  const backend = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  front.serve((request) => {
    const url = new URL(request.url)
    return url.pathname === "/oauth/authorize" ? agree(provider, url) : passed(request, backend)
  })
  return {
    front,
    issuer: front.origin,
    clientId: CLIENT,
    init: ["--scope", SCOPE],
    login: ["--dpop"],
    logins: async () => tokens.size,
    close: async () => {
      server.closeAllConnections()
      server.close()
    },
  }
}

/** Does what the login page does after the user has agreed. */
async function agree(provider: OAuthProvider, url: URL): Promise<Response> {
  type Manager = OAuthProvider["requestManager"]
  const uri = url.searchParams.get("request_uri") as Parameters<Manager["get"]>[0]
  const clientId = url.searchParams.get("client_id") ?? ""
  const device = `dev-${randomBytes(16).toString("hex")}` as const
  const about = { ipAddress: "127.0.0.1", userAgent: "test", port: 0 }
  const { parameters } = await provider.requestManager.get(uri, device, clientId)
  const client = await provider.clientManager.getClient(clientId)
  const { code } = await provider.requestManager.setAuthorized(uri, client, ACCOUNT, device, about)
  const to = new URL(parameters.redirect_uri ?? "")
  const answer = { code, state: parameters.state ?? "", iss: provider.issuer }
  for (const [name, value] of Object.entries(answer)) to.searchParams.set(name, value)
  return Response.redirect(to.href, 303)
}

function memory(tokens: Map<string, TokenInfo>): Partial<OAuthStore> {
  const requests = new Map<string, RequestData>()
  /** The refresh tokens that were replaced, each with the login that its second use would end. */
  const spent = new Map<string, string>()
  const find = (fits: (token: TokenInfo) => boolean) => [...tokens.values()].find(fits) ?? null
  const store: Partial<OAuthStore> = {
    createRequest: (id, data) => void requests.set(id, data),
    readRequest: (id) => requests.get(id) ?? null,
    updateRequest: (id, data) => void requests.set(id, { ...requests.get(id)!, ...data }),
    deleteRequest: (id) => void requests.delete(id),
    consumeRequestCode(code) {
      const found = [...requests].find(([, data]) => data.code === code)
      if (found === undefined) return null
      const [requestId, data] = found
      requests.delete(requestId)
      return { requestId, data } as ReturnType<OAuthStore["consumeRequestCode"]>
    },
    createToken: (id, data, refreshToken) =>
      void tokens.set(id, {
        id,
        data,
        account: ACCOUNT,
        currentRefreshToken: refreshToken ?? null,
      }),
    readToken: (id) => tokens.get(id) ?? null,
    deleteToken: (id) => void tokens.delete(id),
    rotateToken(id, newId, newRefreshToken, newData) {
      const old = tokens.get(id)!
      tokens.delete(id)
      for (const [token, of] of spent) if (of === id) spent.set(token, newId)
      spent.set(old.currentRefreshToken!, newId)
      const data = { ...old.data, ...newData }
      tokens.set(newId, { ...old, id: newId, data, currentRefreshToken: newRefreshToken })
    },
    findTokenByRefreshToken: (token) =>
      find((one) => one.currentRefreshToken === token || one.id === spent.get(token)),
    findTokenByCode: (code) => find((one) => one.data.code === code),
    listAccountTokens: () => [...tokens.values()],
    getAccount: () => ({ account: ACCOUNT, authorizedClients: new Map() }),
  }
  const needless = (): never => {
    throw new Error("no login needs this")
  }
  // The server requires all functions of an operator, even those for new accounts and lost
  // passwords. It remembers proofs by itself.
  return new Proxy(store, {
    get: (known, name) =>
      known[name as keyof OAuthStore] ?? (name === "unique" ? undefined : needless),
  })
}
