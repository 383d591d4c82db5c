/**
 * Many accounts of a fleet in one process. Decides how long an unused account stays open. An open
 * account receives each new token and takes memory.
 */

import { QuorateError } from "#base/errors"
import { systemClock } from "#system/clock"
import { openLog } from "#system/log"
import { accountName, parseFleetOptions } from "./wire/options.ts"
import { parseLogOption } from "#internal/session/contracts/check-options"
import { keepAliveDuring } from "#system/keep-alive"
import type { GetTokenOptions, Session, Token } from "#api/types"
import { type Fleet, openFleet } from "./fleet.ts"
import { sessionOf } from "./open.ts"
import type { Accounts, AccountsOptions } from "./types.ts"

/** Close an account after this time without a use, in ms. */
const IDLE_MS = 600_000
/** If more accounts than this are open, close the one that was unused for the longest time. */
const OPEN_MAX = 1_000

interface OpenAccount {
  readonly name: string
  readonly session: Promise<Session>
  /** The session, once it is open. */
  ready: Session | null
  /** A caller of `open` has the session, and closes it itself. */
  isHeld: boolean
  /** How many calls are in progress. */
  calls: number
  usedAtMs: number
}

/** @throws QuorateError `INVALID_OPTIONS`, `KEY_UNUSABLE`, `STORE_UNUSABLE`. */
export async function openAccounts(options: AccountsOptions): Promise<Accounts> {
  const settings = parseFleetOptions(options, true)
  const fleet = await keepAliveDuring(openFleet(settings, openLog(parseLogOption(options))))
  const refusal = await keepAliveDuring(fleet.volatility())
  if (refusal === null) return new OpenAccounts(fleet)
  await keepAliveDuring(fleet.commitBeforeRefusal())
  await fleet.close()
  throw refusal
}

export class OpenAccounts implements Accounts {
  readonly #fleet: Fleet
  /** In the order of their last use. */
  readonly #opened = new Map<string, OpenAccount>()
  /** Each promise resolves when the account may be opened again. */
  readonly #closing = new Map<string, Promise<void>>()
  #isTimerSet = false
  #closed: Promise<void> | null = null

  constructor(fleet: Fleet) {
    this.#fleet = fleet
    fleet.commitOrphanedResponses()
  }

  async getToken(account: string, options?: GetTokenOptions): Promise<Token> {
    const opened = this.#use(account)
    opened.calls += 1
    try {
      return await (await opened.session).getToken(options)
    } finally {
      opened.calls -= 1
      this.#closeLater()
    }
  }

  open(account: string): Promise<Session> {
    const opened = this.#use(account)
    opened.isHeld = true
    return opened.session
  }

  close(): Promise<void> {
    return (this.#closed ??= this.#close())
  }

  async #close(): Promise<void> {
    const sessions = await Promise.allSettled([...this.#opened.values()].map((one) => one.session))
    const open = sessions.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []))
    await Promise.all(open.map((session) => session.close()))
    await Promise.all(this.#closing.values())
    await this.#fleet.close()
  }

  #use(account: string): OpenAccount {
    if (this.#closed !== null)
      throw new QuorateError("CLOSED", "retryable", "the accounts were closed")
    const existing = this.#opened.get(account)
    const opened = existing ?? this.#start(account)
    opened.usedAtMs = systemClock.nowMs()
    this.#opened.delete(account)
    this.#opened.set(account, opened)
    if (this.#opened.size > OPEN_MAX) this.#end(this.#oldest((one) => !this.#hasOnlyCopy(one)))
    return opened
  }

  #start(account: string): OpenAccount {
    if (!accountName.safeParse(account).success) {
      const message = "an account name must have 1 to 128 characters"
      throw new QuorateError("INVALID_OPTIONS", "usage", message)
    }
    const session = this.#session(account)
    const opened: OpenAccount = {
      name: account,
      session,
      ready: null,
      isHeld: false,
      calls: 0,
      usedAtMs: 0,
    }
    session.then(
      (ready) => (opened.ready = ready),
      // The caller gets the error. The next caller tries again.
      () => this.#opened.delete(account),
    )
    return opened
  }

  async #session(account: string): Promise<Session> {
    await this.#closing.get(account)
    let released = (): void => {}
    const closes = (): void => {
      this.#opened.delete(account)
      this.#closing.set(account, new Promise((resolve) => (released = resolve)))
    }
    const release = (): void => {
      this.#closing.delete(account)
      released()
    }
    return sessionOf(this.#fleet, account, release, closes)
  }

  #end(opened: OpenAccount | null): void {
    opened?.ready?.close().catch((error: unknown) => {
      this.#fleet.log?.info("an unused account cannot be closed", { error })
    })
  }

  #hasOnlyCopy({ name }: OpenAccount): boolean {
    return this.#fleet.hasOnlyCopy(name)
  }

  /** There is one timer for all accounts, and none while no account is open. */
  #closeLater(): void {
    if (this.#isTimerSet || this.#closed !== null) return
    const oldest = this.#oldest()
    if (oldest === null) return
    this.#isTimerSet = true
    systemClock.timer(oldest.usedAtMs + IDLE_MS, () => {
      this.#isTimerSet = false
      const lastMs = systemClock.nowMs() - IDLE_MS
      for (let next = this.#oldest(); next !== null; next = this.#oldest()) {
        if (next.usedAtMs > lastMs) break
        // Perhaps only this process can send the account's refresh token again.
        const isInDoubt = next.ready?.status().inDoubtSince != null
        if (isInDoubt || this.#hasOnlyCopy(next)) next.usedAtMs = systemClock.nowMs()
        else this.#end(next)
      }
      this.#closeLater()
    })
  }

  /**
   * Returns the account that was unused for the longest time. Accounts that a caller uses or holds
   * don't count.
   */
  #oldest(mayClose: (opened: OpenAccount) => boolean = () => true): OpenAccount | null {
    for (const opened of this.#opened.values()) {
      const { calls, isHeld, ready } = opened
      if (calls === 0 && !isHeld && ready !== null && mayClose(opened)) return opened
    }
    return null
  }
}
