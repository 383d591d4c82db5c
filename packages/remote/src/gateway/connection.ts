/**
 * Sends a program's requests to its gateway, and interprets the responses for a session. Responses
 * are checked without zod, as an IPC client checks its primary process's frames. Nothing here keeps
 * a process alive.
 */

import type { IncomingMessage } from "node:http"

import { isLoopback } from "#oauth/loopback"
import { REFRESH_LIMIT_WINDOW_MS } from "#internal/core/refresh/state/refresh-limit"
import { waitForResponse, readBodyWithLimit } from "#http/answer"
import { defaultUserAgent } from "#http/user-agent"
import { INITIAL_CLUSTER_STATUS, status } from "#internal/io/wire/status-fields"
import type { Clock } from "#internal/core/ports/clock"
import type { ClusterStatus, CurrentToken } from "#internal/core/ports/coordinator"
import type { GatewayAnswer, GatewayClientOptions, ClientState } from "./client.ts"
import { fromJson, tokenFromJson } from "./wire.ts"
import { checkIsObject } from "#internal/io/wire/shape"

/** A connection is kept for the next request for this long, in ms. */
const IDLE_MS = 10_000
/** A status or a token is much shorter than this. */
const BYTES_MAX = 1_048_576
/**
 * The system checks this often that the gateway is still there, in ms, because silence on the
 * stream of events only means that nothing happens.
 */
const SOCKET_KEEP_ALIVE_MS = 30_000

export interface GatewayAddress {
  /** `http://127.0.0.1:7867`, any `https:` URL, or `unix:PATH`. */
  readonly url: string
  readonly secret: string
}

/** Returns what is wrong with the gateway's address, or null if nothing is. */
export function gatewayAddressProblem(url: string): string | null {
  if (/^unix:[^\0]+$/.test(url)) return null
  const { hostname = "", pathname, protocol, search, username } = URL.parse(url) ?? {}
  if (protocol !== "https:" && protocol !== "http:")
    return "must be an http: or https: URL, or unix:PATH"
  if (protocol === "http:" && !isLoopback(hostname))
    return "must be an https: URL, except on this machine"
  return pathname === "/" && search === "" && username === ""
    ? null
    : "must not contain a path or a user name"
}

/** Sends requests to one gateway, over connections that are kept for a while. */
export function createGatewaySender({
  secret,
  url,
}: GatewayAddress): Pick<GatewayClientOptions<ClientState, AnswerHead>, "read" | "send"> {
  const isTls = url.startsWith("https:")
  // An `import` of `node:http` would load all of `fetch`, for its export `WebSocket`.
  const { Agent, request } = process.getBuiltinModule(isTls ? "node:https" : "node:http")
  // Certificates are checked, whatever the environment says. Otherwise a forged gateway could get
  // the secret.
  const options = { keepAlive: true, timeout: IDLE_MS, rejectUnauthorized: true }
  const agent = new Agent(options)
  const socketPath = url.startsWith("unix:") ? url.slice("unix:".length) : undefined
  return {
    async send({ body, headers, method, path }, signal) {
      const sent = request(new URL(path, socketPath === undefined ? url : "http://localhost"), {
        agent,
        method,
        signal,
        headers: { ...defaultUserAgent(), ...headers, authorization: `Bearer ${secret}` },
        ...(socketPath === undefined ? {} : { socketPath }),
      })
      sent.once("socket", (socket) => socket.unref().setKeepAlive(true, SOCKET_KEEP_ALIVE_MS))
      sent.end(body)
      const answer = await waitForResponse(sent)
      const text = async (): Promise<string> => String(await readBodyWithLimit(answer, BYTES_MAX))
      const get = (name: "etag"): string | null => answer.headers[name] ?? null
      return { answer, headers: { get }, status: answer.statusCode ?? 0, text }
    },
    async read({ answer }, take) {
      // Some networks respond to every request with their own login page.
      if (answer.headers["content-type"]?.startsWith("text/event-stream") !== true)
        throw new TypeError("not a gateway")
      for await (const piece of answer.setEncoding("utf8")) take(String(piece))
    },
  }
}

export interface AnswerHead extends GatewayAnswer {
  readonly answer: IncomingMessage
}

/** Returns null if there is no login. */
export function tokenFromGateway(value: unknown, clock: Clock): CurrentToken | null {
  const sent = tokenFromJson(value)
  if (sent === null) return null
  const { heldMs, leftMs, unmet, ...token } = sent
  const untilMs = clock.uptimeMs() + Math.min(Math.max(heldMs, 0), REFRESH_LIMIT_WINDOW_MS)
  const { issuer, subject } = checkIsObject(value, "token")
  return {
    ...token,
    ...(typeof subject === "string" && { subject }),
    ...(typeof issuer === "string" && { issuer }),
    expiresAtMs: clock.wallMs() + leftMs,
    endsAtUptimeMs: clock.uptimeMs() + leftMs,
    scope: null,
    refreshedHere: false,
    ...(unmet !== undefined && { held: { forLifeMs: untilMs, onDemandMs: untilMs } }),
  }
}

export function statusFromGateway(value: unknown): ClusterStatus {
  const from = fromJson(checkIsObject(value, "status"))
  const members = Array.isArray(from["members"]) ? from["members"] : []
  const known = {
    ...INITIAL_CLUSTER_STATUS,
    ...from,
    since: from["since"],
    // The gateway's value says what happens when its own device closes, not this one.
    ifClosed: undefined,
    // Only a program on the gateway's device can take over.
    takeoverAdvised: undefined,
    members: members.map((member: unknown) => ({
      capability: "full",
      ...fromJson(checkIsObject(member, "member")),
    })),
  }
  return status(known, "status")
}
