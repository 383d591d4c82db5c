/** Gives quorate the proxy that the system's settings or a PAC file choose for the issuer. */

import http from "node:http"

import { app } from "electron"

const inherited = process.env["https_proxy"] ?? process.env["HTTPS_PROXY"]
let current = ""
let restoreFetch

export async function useSystemProxy(issuer) {
  const rules = await app.resolveProxy(issuer).catch(() => "DIRECT")
  const [, type, address] = /^(PROXY|HTTPS) ([^;]+)/.exec(rules) ?? []
  const proxy = inherited ?? (address ? `${type === "HTTPS" ? "https" : "http"}://${address}` : "")
  if (proxy === current) return
  current = proxy
  Object.assign(process.env, { HTTPS_PROXY: proxy, NODE_USE_ENV_PROXY: "1" })
  // `session.fetch` uses Node's own `fetch`, which doesn't notice new variables by itself.
  restoreFetch?.()
  restoreFetch = /^https?:/.test(proxy) ? http.setGlobalProxyFromEnv?.() : undefined
}
