/**
 * Serves the dashboard over HTTP: the page, the exchange of a code for a read-only key, and a
 * WebSocket that reports each change. A `Show` provides what the page shows.
 *
 * The page itself isn't secret. The user opens it with a code in the fragment of its address, which
 * browsers never send. The page exchanges the code for a key that only lets it read. Other pages on
 * this machine never see that key, but they would see a cookie.
 */

import type { IncomingMessage, ServerResponse } from "node:http"
import type { Duplex } from "node:stream"

import { type WebSocket, WebSocketServer } from "ws"

import { pageFile } from "./files.ts"
import { FORMAT, HEARTBEAT_MS, type DashboardState } from "./page/picture.ts"
import {
  offeredProtocols,
  checkHostHeader,
  checkRequestOrigin,
  type KnownHosts,
} from "../access.ts"
import {
  type HttpAnswer,
  JSON_HEADERS,
  NOT_FOUND,
  type Problem,
  problem,
  problemAnswer,
  problemOf,
} from "../problem.ts"
import { readLimitedBody } from "../request.ts"

/** Provides what the page shows. */
export interface DashboardDataSource {
  look(): Omit<DashboardState, "format">
  /**
   * Calls `changed` when there may be something new to show, and at least once a second. Returns a
   * function that ends this.
   */
  watch(changed: () => void): () => void
  /**
   * Carries out a user's action. Null if this dashboard only shows things.
   *
   * @returns what only that user is told.
   * @throws Error with a message for that user.
   */
  readonly act: ((order: unknown) => Promise<object | void>) | null
}

/** Decides who may see the dashboard. */
export interface Access {
  /** Returns the read-only key for a code or a secret, or null if it isn't valid. */
  enter(code: string): string | null
  admits(pass: string): boolean
  /**
   * Returns the key that lets the user with this code or secret act, or null if they may only look.
   * Called before `enter`, which uses up the code. Absent if every key lets its user act.
   */
  ownerKey?(code: string): string | null
  mayAct?(key: string): boolean
}

export const DASHBOARD_PATH = "/dashboard/"
const SUBPROTOCOL = "quorate.dashboard"
/** Changes within this time are sent together. Twenty pictures per second look like motion. */
const TOGETHER_MS = 50
/** A page with more unread bytes than this gets the latest state when it has read them. */
const UNREAD_BYTES_MAX = 65_536

export class Dashboard {
  readonly #show: DashboardDataSource
  readonly #access: Access
  readonly #knownHosts: KnownHosts
  readonly #sockets = createWebSocketServer(SUBPROTOCOL)
  readonly #passes = new WeakMap<WebSocket, string>()
  #lastSent = ""
  #lastSentAtMs = 0
  #timer: NodeJS.Timeout | null = null
  #unwatch: (() => void) | null = null

  constructor(show: DashboardDataSource, access: Access, knownHosts: KnownHosts) {
    this.#show = show
    this.#access = access
    this.#knownHosts = knownHosts
  }

  static isAt(path: string): boolean {
    return path === "/" || path === DASHBOARD_PATH.slice(0, -1) || path.startsWith(DASHBOARD_PATH)
  }

  /** Answers requests for the dashboard's paths ({@link Dashboard.isAt}). Never throws. */
  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { body, headers, status } = await this.#answerTo(request)
    response.writeHead(status, headers).end(request.method === "HEAD" ? undefined : body)
  }

  /** Opens the WebSocket over which a page gets each change. */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): Problem | null {
    const strange = checkRequestOrigin(request.headers, this.#knownHosts)
    if (strange !== null) return strange
    if (pathOf(request) !== `${DASHBOARD_PATH}live`) return NOT_FOUND
    const offered = offeredProtocols(request.headers)
    const pass = offered.find((protocol) => protocol.startsWith("pass."))?.slice("pass.".length)
    if (pass === undefined || !this.#access.admits(pass)) return UNKNOWN
    this.#sockets.handleUpgrade(request, socket, head, (opened) => {
      this.#passes.set(opened, pass)
      this.#add(opened)
    })
    return null
  }

  /** Closes every page's connection. */
  close(): void {
    this.#stop()
    for (const socket of this.#sockets.clients) socket.close(1_001)
  }

  /** Cuts the connections that didn't close. */
  cut(): void {
    for (const socket of this.#sockets.clients) socket.terminate()
  }

  #add(socket: WebSocket): void {
    socket.on("error", () => {})
    socket.on("close", () => this.#sockets.clients.size === 0 && this.#stop())
    this.#unwatch ??= this.#show.watch(() => this.#sendSoon())
    const text = this.#look()
    // If other pages are open, keep the last state that was sent, because they may not have this
    // one yet.
    if (this.#sockets.clients.size === 1) this.#noteSent(text)
    socket.send(timed(text))
  }

  #stop(): void {
    this.#unwatch?.()
    this.#unwatch = null
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
  }

  #sendSoon(): void {
    this.#timer ??= setTimeout(() => this.#sendPicture(), TOGETHER_MS)
  }

  #sendPicture(): void {
    this.#timer = null
    // A key may be revoked while the page is open.
    for (const socket of this.#sockets.clients)
      if (!this.#access.admits(this.#passes.get(socket) ?? "")) socket.close(1_008)
    const text = this.#look()
    if (text === this.#lastSent && performance.now() - this.#lastSentAtMs < HEARTBEAT_MS) return
    const sockets = [...this.#sockets.clients].filter((one) => one.readyState === one.OPEN)
    // All pages wait for the slowest one. There are usually one or two.
    if (sockets.some(({ bufferedAmount }) => bufferedAmount > UNREAD_BYTES_MAX))
      return this.#sendSoon()
    this.#noteSent(text)
    const frame = timed(text)
    for (const socket of sockets) socket.send(frame)
  }

  #noteSent(text: string): void {
    this.#lastSent = text
    this.#lastSentAtMs = performance.now()
  }

  #look(): string {
    return JSON.stringify({ format: FORMAT, ...this.#show.look() })
  }

  async #answerTo(request: IncomingMessage): Promise<HttpAnswer> {
    const { headers, method } = request
    const path = pathOf(request)
    const name = path.startsWith(DASHBOARD_PATH) ? path.slice(DASHBOARD_PATH.length) : null
    if (method === "POST" && name !== null) {
      const strange = checkRequestOrigin(headers, this.#knownHosts)
      return strange === null ? this.#post(name, request) : problemAnswer(strange)
    }
    const misnamed = checkHostHeader(headers, this.#knownHosts)
    if (misnamed !== null) return problemAnswer(misnamed)
    if (method !== "GET" && method !== "HEAD") return problemAnswer(NOT_FOUND)
    if (name === null) return { status: 307, headers: { location: DASHBOARD_PATH }, body: "" }
    const file = pageFile(name)
    return file === null ? problemAnswer(NOT_FOUND) : { status: 200, ...file }
  }

  async #post(name: string, request: IncomingMessage): Promise<HttpAnswer> {
    const secret = /^Bearer ([^ ]+)$/.exec(request.headers.authorization ?? "")?.[1] ?? ""
    if (name === "enter") {
      const key = this.#access.ownerKey?.(secret) ?? undefined
      const pass = this.#access.enter(secret)
      return pass === null ? problemAnswer(UNKNOWN) : { ...OK, body: JSON.stringify({ pass, key }) }
    }
    const { act } = this.#show
    if (name !== "do" || act === null) return problemAnswer(NOT_FOUND)
    const may = this.#access.mayAct?.(secret) ?? this.#access.admits(secret)
    if (!may) return problemAnswer(UNKNOWN)
    try {
      const answer = await act(JSON.parse(await readLimitedBody(request)))
      return { ...OK, body: JSON.stringify(answer ?? {}) }
    } catch (error) {
      return problemAnswer(problemOf(error))
    }
  }
}

/** WebSockets with this subprotocol. Clients' messages are dropped, and can't be long. */
export function createWebSocketServer(protocol: string): WebSocketServer {
  return new WebSocketServer({
    noServer: true,
    maxPayload: 1_024,
    perMessageDeflate: false,
    handleProtocols: (offered) => offered.has(protocol) && protocol,
  })
}

const OK = { status: 200, headers: JSON_HEADERS } as const

const UNKNOWN = problem(
  "UNAUTHORIZED",
  "this code is wrong, or was used already",
  "`quorate gateway secret` prints a secret that works",
)

function pathOf({ url = "/" }: IncomingMessage): string {
  return url.replace(/\?.*$/, "")
}

/** Adds the server's time, which doesn't count as a change. */
function timed(text: string): string {
  return `{"nowMs":${Date.now()},${text.slice(1)}`
}
