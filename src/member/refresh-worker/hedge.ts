/**
 * The state machine of a hedged refresh: if a request gets no response in time, the next one is
 * sent while the earlier ones stay open. It decides when a request may be sent, and whose result
 * counts. It does no I/O. send-request.ts gives it events, and performs its effects in order.
 *
 * Requests are numbered from 0. Each goes through these states:
 *
 *     connecting --claiming--> waiting --ended--> no-response | response | tokens | unsent
 *     connecting --ended--> unsent
 *
 * There is at most one timer. It starts when the newest request is claimed, and begins the next
 * one.
 */

import type { SecondSendTiming } from "../../core/refresh/planner/resend-rules.ts"

/** `response` is any response without tokens, such as an error or the page of a captive portal. */
export type RequestEnd = "unsent" | "no-response" | "response" | "tokens"

type RequestState = "connecting" | "waiting" | RequestEnd

export type HedgeEvent =
  /** The request is connected, {@link Hedge.mayClaim} has allowed it, and its claim follows. */
  | { readonly type: "claiming"; readonly index: number; readonly uptimeMs: number }
  | { readonly type: "ended"; readonly index: number; readonly end: RequestEnd }
  | { readonly type: "timer-fired" }

export type HedgeEffect =
  | { readonly type: "send"; readonly index: number }
  | { readonly type: "set-timer"; readonly afterMs: number }
  | { readonly type: "cancel-timer" }
  /** The result of this request is that of the whole refresh. Comes exactly once. */
  | { readonly type: "choose"; readonly index: number }
  /** The responses that are still missing are not needed. */
  | { readonly type: "abort" }
  /** All requests have finished, and no other one follows. Comes exactly once, and last. */
  | { readonly type: "finish" }

export class Hedge {
  readonly #repeats: readonly SecondSendTiming[]
  /** The state of each request that has begun. The caller begins the first one. */
  readonly #requests: RequestState[] = ["connecting"]
  /** When the first request was claimed, in ms of uptime. */
  #firstClaimMs = -Infinity
  #isTimerSet = false
  #hasChosen = false

  /** @param repeats for each request but the last, the rule for the request that follows it. */
  constructor(repeats: readonly SecondSendTiming[]) {
    this.#repeats = repeats
  }

  /** True once a second request has begun. */
  get isHedged(): boolean {
    return this.#requests.length > 1
  }

  /**
   * Asked when a request is connected, right before its claim. Meanwhile the machine may have
   * slept, or the previous request may have got its response.
   */
  mayClaim(index: number, uptimeMs: number): boolean {
    const rule = this.#repeats[index - 1]
    if (rule === undefined) return index === 0
    return this.#needsRepeat(index - 1) && uptimeMs - this.#firstClaimMs <= rule.withinMs
  }

  step(event: HedgeEvent): readonly HedgeEffect[] {
    switch (event.type) {
      case "claiming":
        return this.#claiming(event.index, event.uptimeMs)
      case "ended":
        return this.#ended(event.index, event.end)
      case "timer-fired":
        this.#isTimerSet = false
        this.#requests.push("connecting")
        return [{ type: "send", index: this.#requests.length - 1 }]
    }
  }

  #claiming(index: number, uptimeMs: number): readonly HedgeEffect[] {
    this.#requests[index] = "waiting"
    if (index === 0) this.#firstClaimMs = uptimeMs
    const rule = this.#repeats[index]
    if (rule === undefined) return []
    this.#isTimerSet = true
    return [{ type: "set-timer", afterMs: rule.afterMs }]
  }

  #ended(index: number, end: RequestEnd): readonly HedgeEffect[] {
    const effects: HedgeEffect[] = []
    this.#requests[index] = end
    if (this.#isTimerSet && index === this.#requests.length - 1 && !this.#needsRepeat(index)) {
      this.#isTimerSet = false
      effects.push({ type: "cancel-timer" })
    }
    if (end === "tokens") {
      effects.push(...this.#choose(index))
      if (this.isHedged && !this.#repeats.every(({ hearsBoth }) => hearsBoth))
        effects.push({ type: "abort" })
    }
    const isOpen = this.#requests.some((state) => state === "connecting" || state === "waiting")
    if (isOpen || this.#isTimerSet) return effects
    return [...effects, ...this.#choose(this.#bestWithoutTokens()), { type: "finish" }]
  }

  /**
   * If the connection of the first request breaks, the primary process decides what follows. If
   * that of a later one breaks, the next request is sent, because only a response brings the newest
   * pair.
   */
  #needsRepeat(index: number): boolean {
    const state = this.#requests[index]
    return state === "waiting" || (state === "no-response" && index > 0)
  }

  #choose(index: number): readonly HedgeEffect[] {
    if (this.#hasChosen) return []
    this.#hasChosen = true
    return [{ type: "choose", index }]
  }

  /**
   * The latest response counts, because the server knew the earlier requests by then. A refresh is
   * reported as unsent only if none of its requests was sent.
   */
  #bestWithoutTokens(): number {
    const answered = this.#requests.lastIndexOf("response")
    return answered >= 0 ? answered : Math.max(this.#requests.indexOf("no-response"), 0)
  }
}
