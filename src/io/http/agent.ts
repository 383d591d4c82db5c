/**
 * Keeps connections to one server open. They use the same proxy, certificate authorities and TLS
 * rules as a refresh.
 */

import { Agent } from "node:http"
import { Agent as TlsAgent } from "node:https"

import { proxyOf } from "./proxy.ts"
import { dial, parseTarget } from "./target.ts"

/**
 * Close an idle connection after this time (ms), before the server does. If the server closed it
 * just when a request is sent, the request would be lost.
 */
const IDLE_CONNECTION_MS = 4_000

export function httpAgentForUrl(url: string): Agent {
  const options = { keepAlive: true, timeout: IDLE_CONNECTION_MS }
  const target = parseTarget(url)
  // `parseTarget` rejects this URL, so no token is ever sent there, and Node's own agent will do.
  if (typeof target === "string") return new Agent({ ...options, proxyEnv: process.env })
  const agent = target.secure ? new TlsAgent(options) : new Agent(options)
  agent.createConnection = () => dial(target, proxyOf(url))
  return agent
}
