/**
 * A session that opens with the stored token, and looks for its primary process only when that is
 * needed: for a call that needs more than the token, for a listener, once another process has
 * written to the store, or when the session has been open for a second.
 */

import { withTimeoutOrNull } from "../../../core/base/wait.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { SessionHandover } from "../../contracts/handover-types.ts"
import { keepAliveDuring, raceWithAbort } from "../../../io/machine/keep-alive.ts"
import { CATCH_UP_MS } from "../../features/login/confirm-state.ts"
import type { LateStart } from "../../features/tokens/tokens.ts"
import type { Session } from "../../contracts/types.ts"

type WholeSession = Session & SessionHandover

/** A command that only needs the stored token has usually ended by then, in ms. */
const REST_MS = 1_000

export interface DeferredStartOptions {
  readonly clock: Clock
  /** Finds the primary process, or becomes it. */
  readonly start: () => Promise<void>
  /** Called with the error that ends the session. */
  readonly failed: (error: unknown) => void
  /** True if the session has the record of `profile/state/resting.ts`. */
  readonly hasRecord: boolean
  /** True if other devices may need this member, so that the process must stay for its start. */
  readonly hasPeers: boolean
  /** The store's mark from before the token was read. */
  readonly firstMark: string
  readonly mark: () => string
  /** Called when the store has changed, to read the token again. */
  readonly changed: () => void
}

export class DeferredStart implements LateStart {
  failure: Error | undefined
  readonly #options: DeferredStartOptions
  #mark: string
  #running: Promise<void> | null = null
  #isOver = false
  /** False while only an attempt to ask the other devices waits for the start. */
  #isNeeded = false
  /** The delay of the planned start. */
  #delayMs = Infinity
  #cancelTimer: () => void = () => {}

  constructor(options: DeferredStartOptions) {
    this.#options = options
    this.#mark = options.firstMark
  }

  pending(): Promise<void> | null {
    this.#isNeeded = true
    return this.#begin()
  }

  async attempt(): Promise<boolean> {
    await this.#begin()
    return this.#isOver && this.failure === undefined
  }

  #begin(): Promise<void> | null {
    if (this.#isOver) return null
    if (this.#running !== null) return this.#running
    this.#cancelTimer()
    // The saved token decides whether the member counts as behind, so it must be this store's.
    const mark = this.#options.mark()
    const hasChanged = mark !== this.#mark
    this.#mark = mark
    this.#running = keepAliveDuring(this.#options.start()).then(
      () => void (this.#isOver = true),
      (error: unknown) => this.#startFailed(error),
    )
    if (hasChanged) this.#options.changed()
    return this.#running
  }

  #startFailed(error: unknown): void {
    if (this.#isNeeded) {
      this.#options.failed(error)
      this.failure = error as Error
      this.#isOver = true
      return
    }
    // A short command ends with the stored token, as it would have without asking.
    this.#running = null
    this.beginIn(REST_MS)
  }

  beginIn(ms: number): void {
    if (this.#isOver || this.#running !== null) return
    const { clock, hasPeers } = this.#options
    this.#cancelTimer()
    this.#delayMs = ms
    const cancel = clock.timer(clock.nowMs() + ms, () => void this.pending())
    const waiting = Promise.withResolvers<void>()
    if (hasPeers) void keepAliveDuring(waiting.promise)
    this.#cancelTimer = () => (cancel(), waiting.resolve())
  }

  checkStore(): boolean {
    if (this.#isOver) return true
    const [before, now] = [this.#mark, this.#options.mark()]
    this.#mark = now
    if (now !== before) {
      void this.pending()
      this.#options.changed()
    }
    return now === this.#options.firstMark
  }

  isAtRest(): boolean {
    return this.#options.hasRecord && !this.#isOver && this.checkStore()
  }

  /** Postpones the start until `work` has ended. Returns null if the member is needed anyway. */
  withoutMember<T>(work: () => Promise<T>): Promise<T> | null {
    if (!this.isAtRest() || this.#running !== null || this.#delayMs === 0) return null
    this.#cancelTimer()
    return work().finally(() => this.#delayMs > 0 && this.beginIn(REST_MS))
  }

  /** Returns the session for the application, whose commands wait for the start. */
  sessionFor(session: WholeSession): WholeSession {
    const afterStart = (call: () => unknown, signal?: unknown): unknown => {
      const starting = this.pending()
      if (starting === null) return call()
      return (signal instanceof AbortSignal ? raceWithAbort(starting, signal) : starting).then(call)
    }
    /** These methods need no member, or wait for it by themselves. */
    const direct = <N extends keyof WholeSession>(name: N): WholeSession[N] =>
      (session[name] as (...given: unknown[]) => unknown).bind(session) as WholeSession[N]
    const delayed = <N extends keyof WholeSession>(name: N): WholeSession[N] =>
      (async (...given: unknown[]) => {
        const { signal } = Object(given.at(-1)) as { readonly signal?: unknown }
        return afterStart(() => Reflect.apply(session[name], session, given), signal)
      }) as WholeSession[N]
    this.beginIn(REST_MS)
    return {
      admitMember: delayed("admitMember"),
      becomeWitness: delayed("becomeWitness"),
      catchUp: async () =>
        // Without a member, only a device that has no peers has a quorum.
        (this.isAtRest() && session.status().quorum) ||
        (await withTimeoutOrNull(this.#options.clock, CATCH_UP_MS, delayed("catchUp")())) === true,
      close: async () => {
        // A session that hasn't needed its member never starts it.
        this.#isOver ||= this.#running === null
        this.#cancelTimer()
        await afterStart(() => session.close())
      },
      confirmState: delayed("confirmState"),
      dropRefusedLogin: delayed("dropRefusedLogin"),
      earlierClusters: direct("earlierClusters"),
      ensureLogin: direct("ensureLogin"),
      exportLogin: delayed("exportLogin"),
      fetch: direct("fetch"),
      for: direct("for"),
      getToken: direct("getToken"),
      harden: delayed("harden"),
      idToken: delayed("idToken"),
      importLogin: delayed("importLogin"),
      invite: delayed("invite"),
      join: delayed("join"),
      leave: delayed("leave"),
      leaveTicket: delayed("leaveTicket"),
      login: delayed("login"),
      loginFacts: direct("loginFacts"),
      loginOrKeepAccessToken: delayed("loginOrKeepAccessToken"),
      logout: delayed("logout"),
      peekToken: direct("peekToken"),
      pendingAsk: direct("pendingAsk"),
      perform: delayed("perform"),
      readNews: delayed("readNews"),
      recover: delayed("recover"),
      removeMember: delayed("removeMember"),
      removeStolen: delayed("removeStolen"),
      resume: () => {
        if (this.#isOver) return session.resume()
        // It must not overtake a delayed `suspend`. It fails only if the session has ended since.
        this.pending()
          ?.then(() => session.resume())
          .catch(() => {})
      },
      setProvider: delayed("setProvider"),
      setWitnessStorage: delayed("setWitnessStorage"),
      signOut: delayed("signOut"),
      signOutWith: delayed("signOutWith"),
      status: () => (this.checkStore(), session.status()),
      subscribe: direct("subscribe"),
      suspend: delayed("suspend"),
      takeOver: delayed("takeOver"),
      takeRedirect: direct("takeRedirect"),
    }
  }
}
