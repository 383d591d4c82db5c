/**
 * The refresh worker of one login of a fleet. Any process of the fleet may send the next refresh,
 * so each request is claimed in the login's record first. The record also shows what other
 * processes have sent.
 *
 * The refresh worker sends from one of the process's slots (`worker-slots.ts`). The journal of a
 * slot holds requests of other logins too.
 */

import { tryOrNull } from "#base/errors"
import type { Exchange } from "#oauth/types"
import {
  NO_LOCK,
  type AttemptKey,
  type ClusterState,
  type Lineage,
  type TokenKey,
  type TokenPair,
  type LockKey,
} from "#internal/core/refresh/types"
import type {
  RefreshWorker,
  AttemptVerdict,
  RecordedAnswer,
  RefreshRequest,
  SendResult,
} from "#internal/core/ports/refresh-worker"
import type { OtherSenders } from "./other-senders.ts"
import type { RecordLog } from "./record-log.ts"
import type { WorkerSlot, WorkerSlots } from "./worker-slots.ts"

/** Returns the login that a key in a slot's journal belongs to. */
export function loginNameFromAttemptKey({ parent }: AttemptKey): string {
  return parent.slice(0, parent.indexOf(" "))
}

export class ClaimedRefreshWorker implements RefreshWorker {
  readonly #slots: WorkerSlots
  readonly #prefix: string
  readonly #log: RecordLog
  readonly #elsewhere: OtherSenders
  #slot: WorkerSlot | null = null
  /** The slot from which this login's last request was sent. */
  #last: WorkerSlot | null = null
  #urlToDial: string | null = null
  #intent: { readonly parent: Lineage; readonly proposal: string } | null = null
  #isSending = false
  /** The order in progress, if its hedge would make another process's newer pair invalid. */
  #hedged: AttemptKey | null = null
  #isLeaving = false
  /** True if the last request was a further one of its refresh lock, and couldn't be sent. */
  isUnsent = false
  readonly #keptAt = new WeakMap<AttemptKey, WorkerSlot>()

  /**
   * @param login names the login in the journals.
   * @param log says what the login's record contains about its refresh locks.
   */
  constructor(slots: WorkerSlots, login: string, log: RecordLog, elsewhere: OtherSenders) {
    this.#slots = slots
    this.#prefix = `${login} `
    this.#log = log
    this.#elsewhere = elsewhere
  }

  get kind(): RefreshWorker["kind"] {
    return this.#slots.kind
  }

  /** The name of the slot that this login has taken, if it has a directory. */
  get spool(): string | null {
    return this.#slot?.spool ?? null
  }

  /**
   * Waits for a slot to send from, before a refresh lock is asked for. With null, a further request
   * follows. It has to leave from the slot whose journal has the earlier ones.
   */
  async takeSlot(pair: TokenPair | null): Promise<void> {
    if (this.#slot !== null && pair === null) return
    const slot =
      this.#slot ?? (await this.#slots.take(pair, pair === null ? this.#slotOfNewest() : null))
    if (this.#slot !== null && this.#slot !== slot) return this.#slots.leave(slot)
    this.#slot = this.#last = slot
    this.#isLeaving = false
    try {
      if (this.#intent !== null)
        slot.worker.intend(this.#prefix + this.#intent.parent, this.#intent.proposal)
    } catch (error) {
      // A refresh that hasn't begun can leave from any slot.
      if (pair === null || this.#isSending || !this.#slots.discard(slot, error)) throw error
      this.#slot = null
      return this.takeSlot(pair)
    }
    if (this.#urlToDial !== null) slot.worker.dial(this.#urlToDial)
    this.#urlToDial = null
  }

  /** Lets another login have the slot as soon as this login's request is over. */
  leave(): void {
    this.#isLeaving = this.#isSending
    if (this.#isSending) return
    const slot = this.#slot
    this.#slot = null
    if (slot !== null) this.#slots.leave(slot)
  }

  standBy(): void {
    if (this.#slot === null) this.#slots.standBy()
  }

  dial(url: string): void {
    if (this.#slot === null) this.#urlToDial = url
    else this.#slot.worker.dial(url)
  }

  async send(
    key: AttemptKey,
    request: RefreshRequest,
    received?: (exchange: Exchange) => void,
  ): Promise<SendResult> {
    // A slot is taken before the refresh lock, but only for the refresh lock's first request.
    const isFirst = this.#slot !== null
    await this.takeSlot(null)
    const slot = this.#slot
    if (slot === null) return { type: "unsent", cause: "not_claimed" }
    this.#isSending = true
    this.#hedged = request.second?.hearsBoth === true ? key : null
    this.isUnsent = false
    try {
      const refusal = key.lock === NO_LOCK ? null : await this.#log.secure(key.lock, key.attempt)
      const result: SendResult =
        refusal === null
          ? await slot.worker.send(this.#inJournal(key), request, received)
          : { type: "unsent", cause: refusal }
      this.isUnsent = result.type === "unsent" && key.attempt > 1
      return result
    } finally {
      this.#isSending = false
      this.#hedged = null
      if (this.#isLeaving || !isFirst) this.leave()
    }
  }

  /** {@link takeSlot} notes the proposal in the journal, before the refresh lock is asked for. */
  intend(parent: Lineage, proposal: string): void {
    this.#intent = { parent, proposal }
  }

  judge(key: AttemptKey, proposal: string): AttemptVerdict {
    const slot = this.#elsewhere.has(key.lock) ? null : this.#slotOfNewest()
    // Never report the attempt as unsent, because no journal here shows what another process did.
    if (slot === null) return { type: "judged", record: { type: "sending" } }
    return slot.worker.judge(this.#inJournal(key), proposal)
  }

  sends(token: TokenKey): number | null {
    const slot = this.#slotOfNewest()
    return slot === null ? 0 : slot.worker.sends(this.#inJournal(token))
  }

  fence(key: AttemptKey): void {
    this.#slot?.worker.fence?.(this.#inJournal(key))
  }

  /**
   * Withdraws a hedge if another process has refreshed its token, as `Withdrawal` does on a device.
   * All processes sign as one member, so the result's refresh lock tells whose pair it is.
   */
  pairChanged({ pair, proof }: ClusterState): void {
    const key = this.#hedged
    if (key === null || pair?.epoch !== key.epoch || proof?.lock === key.lock) return
    // The worker is told even if its journal fails.
    if (pair.generation > key.generation && pair.lineage !== key.parent)
      tryOrNull(() => this.fence(key))
  }

  latest(lock: LockKey): number {
    const claim = this.#log.claim
    // If the journal is here, it shows whether the claimed attempt was sent.
    const unsure = this.#elsewhere.has(lock.lock) ? 0 : 1
    const claimed = claim?.lock === lock.lock ? claim.attempt - unsure : 0
    return Math.max(this.#slotOfNewest()?.worker.latest(this.#inJournal(lock)) ?? 0, claimed)
  }

  sentAgoMs(lock: LockKey): number | null {
    if (this.#elsewhere.has(lock.lock)) return null
    return this.#slotOfNewest()?.worker.sentAgoMs?.(this.#inJournal(lock)) ?? null
  }

  kept(isWanted: (key: AttemptKey) => boolean = () => true): readonly RecordedAnswer[] {
    return this.#slots.opened.flatMap((slot) =>
      slot.worker
        .kept(({ parent }) => parent.startsWith(this.#prefix))
        .map(({ key: inJournal, exchange }) => {
          const key = { ...inJournal, parent: inJournal.parent.slice(this.#prefix.length) }
          this.#keptAt.set(key, slot)
          return { key, exchange }
        })
        .filter(({ key }) => isWanted(key)),
    )
  }

  forgetAnswer(key: AttemptKey): void {
    this.#keptAt.get(key)?.worker.forgetAnswer(this.#inJournal(key))
  }

  /** The slots stay open for other logins. */
  close(): void {
    this.leave()
  }

  /**
   * Returns the slot whose journal knows the newest request. A process that waits for its own
   * refresh lock has taken a slot too, but the request may have left from the slot of a process
   * that was killed.
   */
  #slotOfNewest(): WorkerSlot | null {
    const { lock = NO_LOCK, spool = null } = this.#log.claim ?? {}
    // This opens the slot again if this process has given it up since.
    const isHere = spool !== null && !this.#elsewhere.has(lock)
    const { opened } = this.#slots
    const named = isHere ? opened.find((slot) => slot.spool === spool) : undefined
    const last = opened.find((slot) => slot === this.#last)
    const newest = named ?? this.#slot ?? last ?? null
    // The request may have left from memory while the spool had failed.
    const isInMemory = this.#log.claim?.spool === null && newest?.spool != null
    return isInMemory ? (opened.find((slot) => slot.spool === null) ?? newest) : newest
  }

  #inJournal<K extends TokenKey>(key: K): K {
    return { ...key, parent: this.#prefix + key.parent }
  }
}
