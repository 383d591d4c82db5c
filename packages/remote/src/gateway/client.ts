/**
 * The client of a gateway, for programs and for web pages. It follows the gateway's events, and
 * asks for a newer token while callers are waiting for one. This file decides when to connect
 * again. The options decide how a request is sent, and what an event changes. Web pages load
 * this file, so it imports no module of Node.
 */

import { retryPauseMs } from "#base/random"
import { isOlder, type TokenVersion, type Demand } from "#internal/core/refresh/types"
import {
  etagOf,
  eventReader,
  EVENTS_REQUEST,
  type GatewayRequest,
  isOtherCluster,
  isRefusal,
  type MemberList,
  refreshRequest,
  STATUS_REQUEST,
  tokenRequest,
} from "./wire.ts"

/** The part of a `Response` from `fetch` that the client needs. */
export interface GatewayAnswer {
  readonly status: number
  readonly headers: { get(name: "etag"): string | null }
  text(): Promise<string>
}

/** What the client knows about the login. */
export interface ClientState {
  readonly token: TokenVersion | null
  readonly status: MemberList
  /** Why the gateway can't be used. Null if it works. */
  readonly trouble: "starting" | "gateway_lost" | "gateway_refused" | null
}

export interface GatewayClientOptions<S extends ClientState, A extends GatewayAnswer> {
  readonly state: S
  /**
   * Sends a request. Rejects if there is no response. `signal` ends the request, and also the
   * reading of its response.
   */
  readonly send: (request: GatewayRequest, signal: AbortSignal) => Promise<A>
  /** Reads a stream of events until it ends. Calls `take` with each piece of text. */
  readonly read: (answer: A, take: (text: string) => void) => Promise<void>
  /**
   * Returns the new state after an event, with `trouble` set to null.
   *
   * @throws if a gateway would not send this event. The client then closes the connection.
   */
  readonly after: (state: S, event: string, value: unknown) => S
  /** Called whenever the state has changed. */
  readonly changed: (state: S, before: S) => void
}

/**
 * The pause between two attempts to reach the gateway, in ms. The gateway may only be restarting,
 * or it may be off for the day.
 */
const PAUSE_MS = { min: 100, max: 30_000 }
/**
 * A stream begins with the current status. If the status doesn't come within this time (ms), a
 * proxy is holding the stream back. The client then asks regularly instead.
 */
const GREETING_MS = 5_000
const POLL_SECONDS = 20
/** After asking this many times, try the stream again. */
const POLLS = 15
/**
 * How long to wait for a response, in ms. The gateway itself may wait for a token almost as long.
 */
const ANSWER_MS = 40_000
/**
 * How long to ask for a token that a caller needs, in ms. Callers wait for 30 s by default, and
 * then call again.
 */
const DEMAND_MS = 60_000
/** The backoff while the gateway has no token, in ms. */
const AGAIN_MS = [1_000, 8_000] as const
/**
 * How often to tell the gateway that a token is in use, in ms. The first message about each token
 * allows the gateway to refresh it before it expires. Later messages only keep the login alive, and
 * a login takes days to end, so they can be rare.
 */
const USED_EVERY_MS = 600_000

export class GatewayClient<S extends ClientState, A extends GatewayAnswer = GatewayAnswer> {
  readonly #options: GatewayClientOptions<S, A>
  #state: S
  readonly #closed = new AbortController()
  /** Ends the connection on which the events come. */
  #stream = new AbortController()
  /** True if an event has come on the current connection. */
  #hasEvent = false
  #failures = 0
  #need: Demand | null = null
  #needEndsMs = 0
  #isAsking = false
  #used = ""
  /** Of the last response with a token. */
  #etag = ""
  /** The last status that had members. */
  #cluster: MemberList
  /** Call this to connect at once, because the network is back or a caller is waiting. */
  hurry: () => void = () => {}

  constructor(options: GatewayClientOptions<S, A>) {
    this.#options = options
    this.#state = options.state
    this.#cluster = options.state.status
  }

  get state(): S {
    return this.#state
  }

  /** Stays connected until the client is closed. */
  async run(): Promise<void> {
    while (!this.#closed.signal.aborted) {
      const status = await this.#connect().catch(() => null)
      if (isRefusal(status)) this.#setTrouble("gateway_refused")
      else if (!this.#hasEvent) this.#setTrouble("gateway_lost")
      const pauseMs = retryPauseMs(Math.random, this.#failures, PAUSE_MS.min, PAUSE_MS.max)
      this.#failures += 1
      await new Promise<void>((resolve) => {
        this.hurry = resolve
        later(pauseMs, resolve)
      })
    }
  }

  close(): void {
    this.#closed.abort()
    this.#stream.abort()
    this.hurry()
  }

  /**
   * Asks for a token that is newer than `need`, until there is one or no caller can still be
   * waiting.
   */
  demand(need: Demand): void {
    this.#need = need
    this.#needEndsMs = performance.now() + DEMAND_MS
    this.#failures = 0
    this.hurry()
    void this.#refresh()
  }

  /**
   * Tells the gateway that the token is in use. The gateway then refreshes it before it expires.
   */
  used(): void {
    const known = this.#knownEtag()
    const use = `${etagOf(this.#state.token)} ${Math.floor(performance.now() / USED_EVERY_MS)}`
    if (use !== this.#used) this.#request(tokenRequest(known), "token").catch(() => {})
    this.#used = use
  }

  /**
   * Connects to the gateway and follows its events until the connection ends.
   *
   * @returns the HTTP status of the gateway's last response.
   * @throws if the gateway doesn't answer.
   */
  async #connect(): Promise<number> {
    const { read, send } = this.#options
    const stream = (this.#stream = new AbortController())
    let isSilent = false
    this.#hasEvent = false
    AbortSignal.timeout(GREETING_MS).addEventListener("abort", () => {
      if (stream.signal.aborted) return
      isSilent = !this.#hasEvent
      if (isSilent) stream.abort()
      // The stream works, so if it breaks, connect again soon.
      else this.#failures = 0
    })
    try {
      const answer = await send(EVENTS_REQUEST, stream.signal)
      if (answer.status === 200)
        await read(
          answer,
          eventReader((event, value) => {
            this.#handleEvent(event, value)
            this.#hasEvent = true
          }),
        )
      return answer.status
    } catch (error) {
      if (!isSilent) throw error
    } finally {
      stream.abort()
    }
    for (let polls = 0; polls < POLLS; polls += 1) {
      const status = await this.#request(STATUS_REQUEST, "status", GREETING_MS)
      if (status !== 200) return status
      this.#hasEvent = true
      await this.#request(tokenRequest(this.#knownEtag(), POLL_SECONDS), "token")
    }
    return 200
  }

  /** The gateway's own spelling may have leading zeros, which a token's JSON doesn't show. */
  #knownEtag(): string {
    const plain = etagOf(this.#state.token)
    return this.#etag.replace(/^(?:W\/)?"0*/, '"') === plain ? this.#etag : plain
  }

  /** Asks until the gateway has a newer token, or until no caller is waiting any more. */
  async #refresh(): Promise<void> {
    if (this.#isAsking) return
    this.#isAsking = true
    let failures = 0
    for (let need = this.#need; need !== null && this.#mayMeet(need); need = this.#need) {
      // If there is no response, the gateway is gone, even if the stream doesn't show that yet.
      // This need is handled when the gateway is back.
      const status = await this.#request(refreshRequest(need), "token").catch(() => {
        this.#setTrouble("gateway_lost")
        this.#stream.abort()
      })
      // The gateway has no token yet, but may have one soon.
      if (status === 503) {
        const pauseMs = retryPauseMs(Math.random, failures, ...AGAIN_MS)
        failures += 1
        await new Promise<void>((resolve) => later(pauseMs, resolve))
      }
      // Any other response is final, so stop asking. If there is no token, the gateway's status
      // says why.
      else if (status !== undefined && this.#need === need) this.#need = null
    }
    this.#isAsking = false
  }

  /** True if a caller is still waiting for a token, and the gateway could have one now. */
  #mayMeet(need: Demand): boolean {
    const { token, trouble } = this.#state
    return (
      !this.#closed.signal.aborted &&
      (trouble === null || trouble === "starting") &&
      performance.now() < this.#needEndsMs &&
      (token === null || !isOlder(need, token))
    )
  }

  /**
   * @param event a successful answer is handled like an event of this type. @returns the HTTP
   *   status.
   */
  async #request(
    request: GatewayRequest,
    event: string,
    forMs: number = ANSWER_MS,
  ): Promise<number> {
    const ended = AbortSignal.any([this.#closed.signal, AbortSignal.timeout(forMs)])
    const answer = await this.#options.send(request, ended)
    const text = await answer.text()
    if (isRefusal(answer.status)) this.#setTrouble("gateway_refused")
    if (answer.status === 200 && event === "token") this.#etag = answer.headers.get("etag") ?? ""
    if (answer.status === 200) this.#handleEvent(event, JSON.parse(text))
    return answer.status
  }

  #handleEvent(event: string, value: unknown): void {
    const isBack = this.#state.trouble !== null
    let next = this.#options.after(this.#state, event, value)
    // A client that was disconnected has missed the end of the old cluster's token.
    if (isOtherCluster(this.#cluster, next.status)) {
      this.#need = null
      this.#change({ ...this.#state, token: null })
      next = { ...next, token: null }
    }
    if (next.status.members.length > 0) this.#cluster = next.status
    this.#change(next)
    if (isBack) void this.#refresh()
  }

  #setTrouble(trouble: "gateway_lost" | "gateway_refused"): void {
    if (this.#state.trouble !== trouble) this.#change({ ...this.#state, trouble })
  }

  #change(state: S): void {
    const before = this.#state
    if (state === before || this.#closed.signal.aborted) return
    this.#state = state
    this.#options.changed(state, before)
  }
}

/** Calls `fire` after `ms`. In Node this doesn't keep the process alive. */
function later(ms: number, fire: () => void): void {
  setTimeout(fire, ms).unref?.()
}
