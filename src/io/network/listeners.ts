/**
 * Keeps a member listening. An address that isn't up yet, such as that of a VPN, and a port that is
 * in use are retried with backoff. Meanwhile the member serves tokens and dials its peers.
 */

import { errorCodeOrNull, type QuorateError } from "../../core/base/errors.ts"
import { ipv6Fallback } from "../machine/interfaces.ts"
import type { P2pOptions } from "./options.ts"
import { type Reconnect, startReconnectLoop } from "./reconnect.ts"
import { withPort } from "./tcp-address.ts"
import { cannotListen, type TcpService } from "./tcp-service.ts"

/** How often to retry the preferred port while another one is in use. That is about two minutes. */
const PREFERRED_RETRIES = 9
const ANY_PORT = /\/tcp\/0$/

type Options = Pick<P2pOptions, "listen" | "preferredPort" | "listenFailed" | "random">

export class Listeners {
  readonly #tcp: TcpService
  readonly #options: Options
  readonly #changed: () => void
  /** The configured addresses without a listener, each with the error of its last attempt. */
  readonly #missing: Map<string, unknown>
  /**
   * Addresses at the preferred port, which was in use. Peers behind NAT may know only that port,
   * and this member can't dial them to tell them the new one.
   */
  readonly #displaced = new Set<string>()
  #retriesLeft = PREFERRED_RETRIES
  #attempt: Promise<void> | null = null
  #retry: Reconnect | null = null
  #hasIpv6Fallback = false
  #isStopped = false

  /** @param changed called after each attempt, because there may be a new listener. */
  constructor(tcp: TcpService, options: Options, changed: () => void) {
    this.#tcp = tcp
    this.#options = options
    this.#changed = changed
    this.#missing = new Map(options.listen.map((address) => [address, null]))
  }

  /** @throws QuorateError `INVALID_OPTIONS` if an address fails and there is no `listenFailed`. */
  async start(): Promise<void> {
    const { listenFailed, random } = this.#options
    await this.#tryMissing()
    await this.#addIpv6()
    if (this.#isStopped || this.#isComplete()) return
    if (this.#missing.size > 0) {
      if (listenFailed === undefined) throw this.#error()
      listenFailed(this.#error())
    }
    this.#retry = startReconnectLoop({ attempt: async () => this.#tryMissing(), random })
  }

  /** @throws QuorateError `INVALID_OPTIONS` if none of the configured addresses works even now. */
  async requireOne(): Promise<void> {
    const isDeaf = (): boolean => this.#missing.size > 0 && this.#tcp.addresses().length === 0
    if (isDeaf()) await this.#tryMissing()
    if (isDeaf()) throw this.#error()
  }

  /** Retries at once, for example because the machine's addresses have changed. */
  kick(): void {
    this.#retry?.kick()
    void this.#addIpv6()
  }

  stop(): void {
    this.#isStopped = true
    this.#retry?.stop()
  }

  /** Also listens on IPv6 once the machine is in a network without IPv4. */
  async #addIpv6(): Promise<void> {
    if (this.#hasIpv6Fallback || this.#isStopped) return
    const address = ipv6Fallback(this.#options.listen)
    if (address === null) return
    this.#hasIpv6Fallback = true
    this.#hasIpv6Fallback = (await this.#listenAtBestPort(address)) === null
    this.#changed()
  }

  #isComplete(): boolean {
    return this.#missing.size === 0 && this.#displaced.size === 0
  }

  #error(): QuorateError {
    return cannotListen([...this.#missing.keys()], this.#missing.values().next().value)
  }

  #tryMissing(): Promise<void> {
    return (this.#attempt ??= this.#tryEach().finally(() => (this.#attempt = null)))
  }

  async #tryEach(): Promise<void> {
    if (this.#displaced.size > 0 && this.#retriesLeft-- === 0) this.#displaced.clear()
    for (const address of this.#displaced) {
      if ((await this.#failureAt(address, true)) === null) this.#displaced.delete(address)
    }
    for (const address of this.#missing.keys()) {
      const error = await this.#listenAtBestPort(address)
      // A machine without IPv6 won't get it later.
      if (
        error === null ||
        (errorCodeOrNull(error) === "EAFNOSUPPORT" && this.#options.listen.length > 1)
      )
        this.#missing.delete(address)
      else this.#missing.set(address, error)
    }
    if (this.#isComplete()) this.#retry?.stop()
    this.#changed()
  }

  async #listenAtBestPort(address: string): Promise<unknown> {
    const { preferredPort } = this.#options
    if (preferredPort === undefined || !ANY_PORT.test(address)) return this.#failureAt(address)
    const preferred = withPort(address, preferredPort)
    if ((await this.#failureAt(preferred)) === null) return null
    const error = await this.#failureAt(address)
    if (error === null) this.#displaced.add(preferred)
    return error
  }

  /** Starts a listener. Returns null if that worked, and otherwise the error. */
  async #failureAt(address: string, isPreferred = false): Promise<unknown> {
    return this.#tcp.listen(address, isPreferred).then(
      () => null,
      (error: unknown) => error,
    )
  }
}
