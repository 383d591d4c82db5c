/**
 * Starts a member's network when it gets its first peer. Loading libp2p takes a few hundred
 * milliseconds, which a login on a single device never has to spend. Everything else is in
 * `io/network/transport.ts`.
 */

import { sessionClosed } from "../../../core/base/errors.ts"
import type { MemberId } from "../../../core/refresh/types.ts"
import type {
  Introductions,
  PeerAddress,
  Transport,
  TransportHandlers,
  WireMessage,
} from "../../../core/ports/transport.ts"

export interface LazyTransportOptions {
  /**
   * Returns true if a forgotten peer or an invited device may look for this member. Then it listens
   * even without peers.
   */
  readonly mayBeCalled: () => boolean
  /** Makes a transport, without starting it. */
  readonly open: (peers: readonly PeerAddress[], addressesChanged: () => void) => Promise<Transport>
  /**
   * Called when the member starts to listen, and whenever its addresses change.
   *
   * @returns a function that is called when these addresses no longer apply.
   */
  readonly announce: (addresses: () => readonly string[]) => () => void
}

export class LazyTransport implements Transport {
  readonly #options: LazyTransportOptions
  #peers: readonly PeerAddress[] = []
  #removed: readonly MemberId[] = []
  #introductions: Introductions | null = null
  #handlers: TransportHandlers | null = null
  #inner: Transport | null = null
  #opening: Promise<void> | null = null
  #isWitness = false
  #closed = false
  #withdraw: (() => void) | null = null

  constructor(options: LazyTransportOptions) {
    this.#options = options
  }

  get machine(): string | undefined {
    return this.#inner?.machine
  }

  get bootMinute(): number | null | undefined {
    return this.#inner?.bootMinute
  }

  async start(handlers: TransportHandlers): Promise<void> {
    this.#handlers = handlers
    if (this.#peers.length === 0 && !this.#options.mayBeCalled()) return
    await this.#open()
  }

  approve(peers: readonly PeerAddress[], removed: readonly MemberId[]): void {
    this.#peers = peers
    this.#removed = removed
    this.#inner?.approve(peers, removed)
    // If this fails, callers of `listening()` get the error, and peers still can't reach this
    // member.
    if (peers.length > 0 && this.#handlers !== null) this.#open().catch(() => {})
  }

  callRemoved(removed: readonly PeerAddress[]): void {
    this.#open().then(
      () => this.#inner?.callRemoved?.(removed),
      // The next call tries again.
      () => {},
    )
  }

  introduce(by: Introductions): void {
    this.#introductions = by
  }

  setWitness(isWitness: boolean): void {
    this.#isWitness = isWitness
    this.#inner?.setWitness?.(isWitness)
  }

  async listening(): Promise<void> {
    await this.#open()
    await this.#inner?.listening()
  }

  send(to: MemberId, message: WireMessage): void {
    this.#inner?.send(to, message)
  }

  addresses(): readonly string[] {
    return this.#inner?.addresses() ?? []
  }

  kick(): void {
    this.#inner?.kick()
  }

  async close(): Promise<void> {
    this.#closed = true
    await this.#opening?.catch(() => {})
    this.#withdraw?.()
    await this.#inner?.close()
  }

  #open(): Promise<void> {
    return (this.#opening ??= this.#startInner().catch((error: unknown) => {
      this.#opening = null
      if (!this.#closed) this.#handlers?.log?.info("cannot start the network", { error })
      throw error
    }))
  }

  #announce(): void {
    if (this.#closed) return
    this.#withdraw?.()
    this.#withdraw = this.#options.announce(() => this.addresses())
  }

  async #startInner(): Promise<void> {
    const inner = await this.#options.open(this.#peers, () => this.#announce())
    const handlers = this.#handlers
    if (this.#closed || handlers === null) throw sessionClosed()
    // Peers may have been added while the network was loading.
    inner.approve(this.#peers, this.#removed)
    if (this.#introductions !== null) inner.introduce?.(this.#introductions)
    inner.setWitness?.(this.#isWitness)
    this.#inner = inner
    try {
      await inner.start(handlers)
    } catch (error) {
      this.#inner = null
      await inner.close()
      throw error
    }
  }
}
