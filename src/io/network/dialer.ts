/**
 * Dials all addresses of one peer in parallel, with a short stagger (as in RFC 8305, section 5).
 * The first handshake that proves the peer's key wins, and cancels the others. An address that is
 * silent, or where another program answers, therefore delays nothing.
 */

import type { Connection } from "@libp2p/interface"

import { errorCauseChain, errorCodeOrNull } from "../../core/base/errors.ts"
import type { TcpService } from "./tcp-service.ts"
import { CONNECT_MS, HANDSHAKE_MS } from "./timeouts.ts"
import { after, orNullAfter } from "./timer.ts"
import type { LogEvent } from "../../core/ports/log.ts"

/** The head start of each address over the next one, in ms. */
const STAGGER_MS = 100
/** The further head start of an address that has answered, because handshakes are expensive. */
const ANSWERED_MS = 400

export interface DialFailure {
  readonly address: string
  /** True if a program accepted the TCP connection, but the handshake failed. */
  readonly hasAnswered: boolean
  /** The system's error code, such as `ECONNREFUSED`, or `ETIMEDOUT`. Null for other errors. */
  readonly code: string | null
}

export interface DialResult {
  /** Null if all addresses failed, or if the dial was cancelled. */
  readonly connection: Connection | null
  readonly failures: readonly DialFailure[]
}

export class Dialer {
  readonly #tcp: TcpService
  readonly #suffix: string
  readonly #debug: LogEvent | undefined
  readonly #pending = new Set<AbortController>()
  /** Counts the cancellations, so that a dial can tell whether it is still wanted. */
  #round = 0

  /** @param peerId the peer that must answer. Null accepts any peer. */
  constructor(tcp: TcpService, peerId: string | null, debug?: LogEvent) {
    this.#debug = debug
    this.#tcp = tcp
    this.#suffix = peerId === null ? "" : `/p2p/${peerId}`
  }

  /**
   * Never rejects. Calls may overlap: they then race each other, and only one gets a connection.
   *
   * @param addresses multiaddrs, best first.
   */
  async dial(addresses: readonly string[]): Promise<DialResult> {
    const round = this.#round
    const failures: DialFailure[] = []
    const dials: Promise<void>[] = []
    let winner: Connection | null = null
    for (const address of addresses) {
      if (this.#round !== round) break
      let hasAnswered = false
      const startedAtMs = performance.now()
      const dial = this.#dialOne(address, () => (hasAnswered = true)).then(
        (connection) => {
          if (this.#round !== round) return connection.abort(new Error("another dial has won"))
          winner = connection
          this.cancel()
        },
        (error: unknown) => {
          const code = errorCauseChain(error).map(errorCodeOrNull).find(isSystemCode) ?? null
          const ms = Math.round(performance.now() - startedAtMs)
          if (this.#round !== round) return this.#debug?.("dial cancelled", { address, ms })
          failures.push({ address, hasAnswered, code })
          this.#debug?.(hasAnswered ? "handshake failed" : "dial failed", {
            address,
            error: code ?? error,
            ms,
          })
        },
      )
      dials.push(dial)
      await orNullAfter(STAGGER_MS, dial)
      if (hasAnswered) await orNullAfter(ANSWERED_MS, dial)
    }
    await Promise.all(dials)
    return { connection: winner, failures }
  }

  /** Ends all dials in progress. Later calls of {@link dial} work as usual. */
  cancel(): void {
    this.#round += 1
    for (const pending of this.#pending) pending.abort()
  }

  async #dialOne(address: string, answered: () => void): Promise<Connection> {
    const pending = new AbortController()
    const timeOut = (): void =>
      pending.abort(Object.assign(new Error("no answer"), { code: "ETIMEDOUT" }))
    let cancelTimer = after(CONNECT_MS, timeOut)
    this.#pending.add(pending)
    try {
      return await this.#tcp.dial(`${address}${this.#suffix}`, pending.signal, () => {
        cancelTimer()
        cancelTimer = after(HANDSHAKE_MS, timeOut)
        answered()
      })
    } catch (error) {
      throw pending.signal.aborted ? pending.signal.reason : error
    } finally {
      cancelTimer()
      this.#pending.delete(pending)
    }
  }
}

const isSystemCode = (code: string | null): boolean => code !== null && /^E(?!RR_)/.test(code)
