/**
 * One simulated refresh request: it connects, is claimed, arrives, is answered, and the response
 * returns. Decides when each step happens and what is lost. `server.ts` decides the response.
 */

import { randomBetween, type Random } from "../../../src/core/base/random.ts"
import { RESPONSE_TIMEOUT_MS } from "../../../src/core/refresh/timings.ts"
import type { Exchange } from "../../../src/core/oauth/types.ts"
import type { Scheduler } from "./clock.ts"
import { outageAnswer, type ServerAnswer, type SimulatedServer } from "./server.ts"
import type { Sending, SendingEnd, SendingWatch, SimulatedMember } from "./watch.ts"

/**
 * Faults on the network path to the authorization server. Each is a probability from 0 to 1, except
 * the times.
 */
export interface RouteFaults {
  /** How much longer it takes to connect, in ms. */
  readonly connectMs: number
  readonly refused: number
  readonly requestLost: number
  readonly replyLost: number
  /**
   * Requests that are delayed by up to {@link LATE_MS}, and arrive even if the caller has stopped
   * waiting.
   */
  readonly late: number
  /** Requests that a gateway fails at once with a 502, and that then arrive like late ones. */
  readonly lateAfterError: number
  /** How long the server delays its response, in ms. */
  readonly slowMs: number
  /**
   * Responses that are too large for the pipe from the refresh worker, so that the primary process
   * has to read them from the journal.
   */
  readonly long: number
  /** True if no response has a `Date` header. */
  readonly hidesDate?: boolean
  /** How far the `Date` of the token endpoint is ahead, in ms. */
  readonly dateErrorMs?: number
  /** The same for the response to a request for the time. @defaultValue `dateErrorMs` */
  readonly timeErrorMs?: number
}

/** Nothing goes wrong on the way. */
export const NO_ROUTE_FAULTS: RouteFaults = {
  connectMs: 0,
  refused: 0,
  requestLost: 0,
  replyLost: 0,
  late: 0,
  lateAfterError: 0,
  slowMs: 0,
  long: 0,
}

/**
 * The longest time that a request can be on its way. The protocol waits a little longer than this.
 */
export const LATE_MS = 140_000
/** What the server's clock shows at the world's time 0, in ms since 1970. */
export const WORLD_EPOCH_MS = 1_800_000_000_000

/** What a request needs from its world. */
export interface RequestWorld<M = SimulatedMember> {
  readonly scheduler: Scheduler
  readonly random: Random
  readonly server: SimulatedServer
  readonly watch: SendingWatch<M>
  route(): RouteFaults
  /** The longest delay of a late request. */
  readonly lateMs: number
  /** New refresh tokens on their way to a refresh worker that waits for them. */
  readonly coming: Set<string>
  /** Lets pending promises finish before the world's time moves on. */
  stir(): void
}

/** What a request needs from its refresh worker. */
export interface RequestRefreshWorker<M = SimulatedMember> {
  readonly sending: Sending<M>
  readonly claim: () => boolean
  readonly resolve: (exchange: Exchange) => void
  /** Runs the work now, or when the machine wakes up. */
  readonly whenAwake: (work: () => void) => void
  readonly wallMs: () => number
  /** The refresh worker no longer waits for this request, whether it was answered or not. */
  readonly over: () => void
}

export class SimulatedRequest<M = SimulatedMember> {
  /** The response that came back. Null if none has come. */
  answer: Extract<SendingEnd, { type: "answered" }> | null = null
  /** The refresh worker died, so it records nothing more. */
  died = false
  /** The journal has the outcome. */
  isRecorded = false
  readonly #world: RequestWorld<M>
  readonly #worker: RequestRefreshWorker<M>
  readonly #startedAtMs: number
  #coming: string | null = null
  #open = true
  #left = false

  constructor(world: RequestWorld<M>, worker: RequestRefreshWorker<M>) {
    this.#world = world
    this.#worker = worker
    this.#startedAtMs = worker.wallMs()
    const { connectMs } = world.route()
    this.#after([connectMs + 1, connectMs + 20], () => this.#connect())
  }

  get sending(): Sending<M> {
    return this.#worker.sending
  }

  /** The refresh worker no longer needs the response. */
  giveUp(): void {
    if (this.#open) this.#fail(this.#left ? "response" : "connect", "NOT_NEEDED")
  }

  /**
   * The refresh worker dies. Its application is told if it lives, and no process gets the response
   * any more.
   */
  die(applicationLives: boolean): void {
    if (!this.#open) return
    this.died = true
    if (applicationLives) this.#fail(this.#left ? "response" : "connect", "COURIER_DIED")
    else this.#end({ type: this.#left ? "no-answer" : "unsent" })
  }

  #connect(): void {
    if (!this.#open) return
    const { random, watch } = this.#world
    const route = this.#world.route()
    if (random() < route.refused) return this.#fail("connect", "ECONNREFUSED")
    let claimed = false
    try {
      claimed = this.#worker.claim()
    } catch {
      // The journal failed, so the request isn't sent.
    }
    if (!this.#open) return
    if (!claimed) return this.#fail("claim", "REFUSED")
    this.#left = true
    watch.leaves(this.#worker.sending)
    this.#after([RESPONSE_TIMEOUT_MS, RESPONSE_TIMEOUT_MS], () => this.#fail("response", "TIMEOUT"))
    if (random() < route.requestLost) return
    const fails = route.lateAfterError > 0 && random() < route.lateAfterError
    if (fails) this.#respond(outageAnswer({ status: 502 }), null, 0)
    const late = fails || random() < route.late
    this.#inTransit(late ? [1_000, this.#world.lateMs] : [1, 80], () => this.#arrive(fails))
  }

  /** The server handles the request even if no process waits for the response any more. */
  #arrive(hasFailed: boolean): void {
    const { server, scheduler, coming, watch, random } = this.#world
    const { sending } = this.#worker
    const { api, place, refreshToken } = sending
    watch.arrives?.(sending)
    const answer = server.post(refreshToken, scheduler.nowMs, api, place)
    watch.judged(sending, answer.status, answer.isKept === true)
    if (hasFailed || !this.#open || random() < this.#world.route().replyLost) return
    const next = /"refresh_token":"([^"]+)"/.exec(answer.body)?.[1] ?? null
    if (next !== null) coming.add(next)
    this.#coming = next
    this.#respond(answer, next, this.#world.route().slowMs)
  }

  #respond(answer: ServerAnswer, next: string | null, slowMs: number): void {
    const { dateErrorMs = 0 } = this.#world.route()
    const dateMs = WORLD_EPOCH_MS + this.#world.scheduler.nowMs + slowMs + dateErrorMs
    const date = new Date(dateMs).toUTCString()
    this.#after([slowMs + 1, slowMs + 80], () => this.#hear(answer, next, date))
  }

  #hear(answer: ServerAnswer, refreshToken: string | null, date: string): void {
    if (!this.#open) return
    const { status, body, headers, complete, isKept = false } = answer
    const later = headers.find(([name]) => name === "retry-after")?.[1]
    const retryAfterSeconds = later === undefined ? null : Number(later)
    const accessToken = complete ? /"access_token":"([^"]+)"/.exec(body)?.[1] : undefined
    this.answer = { type: "answered", status, accessToken, refreshToken, retryAfterSeconds, isKept }
    this.#end(this.answer, {
      connected: true,
      bodySent: true,
      response: {
        status,
        headers: this.#world.route().hidesDate === true ? headers : [...headers, ["date", date]],
        body: Buffer.from(body),
        complete,
      },
      failure: complete ? null : { phase: "response", code: "BODY_CUT" },
    })
  }

  #fail(phase: "connect" | "claim" | "response", code: string): void {
    if (!this.#open) return
    const bodySent = phase === "response"
    this.#end(
      { type: bodySent ? "no-answer" : "unsent" },
      { connected: phase !== "connect", bodySent, response: null, failure: { phase, code } },
    )
  }

  #end(end: SendingEnd, exchange?: Omit<Exchange, "startedAtMs" | "finishedAtMs">): void {
    const { coming, watch } = this.#world
    this.#open = false
    if (this.#coming !== null) coming.delete(this.#coming)
    watch.ends(this.#worker.sending, end)
    this.#worker.over()
    if (exchange === undefined) return
    this.#world.stir()
    const finishedAtMs = this.#worker.wallMs()
    this.#worker.resolve({ ...exchange, startedAtMs: this.#startedAtMs, finishedAtMs })
  }

  /** Waits on the refresh worker's machine, which may sleep. */
  #after(range: readonly [number, number], then: () => void): void {
    this.#inTransit(range, () => this.#worker.whenAwake(then))
  }

  #inTransit([min, max]: readonly [number, number], then: () => void): void {
    const { scheduler, random } = this.#world
    scheduler.schedule(scheduler.nowMs + randomBetween(random, min, max), then)
  }
}
