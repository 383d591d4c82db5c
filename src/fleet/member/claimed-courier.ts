/**
 * The courier of one login of a fleet. Any process of the fleet may send the next refresh, so each
 * request is claimed in the login's record first. The record also shows what other processes have
 * sent.
 *
 * The courier sends from one of the process's places (`sending-places.ts`). The journal of a place
 * holds requests of other logins too.
 */

import type { Exchange, PreparedRequest } from "../../core/oauth/types.ts"
import {
  NO_TURN,
  type AttemptKey,
  type Lineage,
  type TokenKey,
  type TokenPair,
  type TurnKey,
} from "../../core/refresh/types.ts"
import type { Courier, Judgement, RecordedAnswer, SendResult } from "../../core/ports/courier.ts"
import type { OtherSenders } from "./other-senders.ts"
import type { RecordLog } from "./record-log.ts"
import type { Place, Places } from "./sending-places.ts"

/** Returns the login that a key in a place's journal belongs to. */
export function loginIn({ parent }: AttemptKey): string {
  return parent.slice(0, parent.indexOf(" "))
}

export class ClaimedCourier implements Courier {
  readonly #places: Places
  readonly #prefix: string
  readonly #log: RecordLog
  readonly #elsewhere: OtherSenders
  #place: Place | null = null
  /** The place from which this login's last request was sent. */
  #last: Place | null = null
  #urlToDial: string | null = null
  #intent: { readonly parent: Lineage; readonly proposal: string } | null = null
  #isSending = false
  #isLeaving = false
  /** True if the last request was a further one of its turn, and couldn't be sent. */
  isUnsent = false
  readonly #keptAt = new WeakMap<AttemptKey, Place>()

  /**
   * @param login names the login in the journals.
   * @param log says what the login's record contains about its turns.
   */
  constructor(places: Places, login: string, log: RecordLog, elsewhere: OtherSenders) {
    this.#places = places
    this.#prefix = `${login} `
    this.#log = log
    this.#elsewhere = elsewhere
  }

  get kind(): Courier["kind"] {
    return this.#places.kind
  }

  /** The name of the place that this login has taken, if it has a directory. */
  get spool(): string | null {
    return this.#place?.spool ?? null
  }

  /**
   * Waits for a place to send from, before a turn is asked for. With null, a further request
   * follows. It has to leave from the place whose journal has the earlier ones.
   */
  async takePlace(pair: TokenPair | null): Promise<void> {
    if (this.#place !== null) return
    const place = await this.#places.take(pair, pair === null ? this.#placeOfNewest() : null)
    if (this.#place !== null) return this.#places.leave(place)
    this.#place = this.#last = place
    if (this.#intent !== null)
      place.courier.intend(this.#prefix + this.#intent.parent, this.#intent.proposal)
    if (this.#urlToDial !== null) place.courier.dial(this.#urlToDial)
    this.#urlToDial = null
  }

  /** Lets another login have the place as soon as this login's request is over. */
  leave(): void {
    this.#isLeaving = this.#isSending
    if (this.#isSending) return
    const place = this.#place
    this.#place = null
    if (place !== null) this.#places.leave(place)
  }

  standBy(): void {
    if (this.#place === null) this.#places.standBy()
  }

  dial(url: string): void {
    if (this.#place === null) this.#urlToDial = url
    else this.#place.courier.dial(url)
  }

  async send(
    key: AttemptKey,
    request: PreparedRequest,
    received?: (exchange: Exchange) => void,
  ): Promise<SendResult> {
    // A place is taken before the turn, but only for the turn's first request.
    const isFirst = this.#place !== null
    await this.takePlace(null)
    const place = this.#place
    if (place === null) return { type: "unsent", cause: "not_claimed" }
    this.#isSending = true
    this.isUnsent = false
    try {
      const refusal = key.turn === NO_TURN ? null : await this.#log.secure(key.turn, key.attempt)
      const result: SendResult =
        refusal === null
          ? await place.courier.send(this.#inJournal(key), request, received)
          : { type: "unsent", cause: refusal }
      this.isUnsent = result.type === "unsent" && key.attempt > 1
      return result
    } finally {
      this.#isSending = false
      if (this.#isLeaving || !isFirst) this.leave()
    }
  }

  /**
   * Notes the proposal in the journal of the place that is taken for the turn, now or as soon as
   * there is one.
   */
  intend(parent: Lineage, proposal: string): void {
    this.#intent = { parent, proposal }
    this.#place?.courier.intend(this.#prefix + parent, proposal)
  }

  judge(key: AttemptKey, proposal: string): Judgement {
    const place = this.#elsewhere.has(key.turn) ? null : this.#placeOfNewest()
    // Never report the attempt as unsent, because no journal here shows what another process did.
    if (place === null) return { type: "judged", record: { type: "sending" } }
    return place.courier.judge(this.#inJournal(key), proposal)
  }

  sends(token: TokenKey): number | null {
    const place = this.#placeOfNewest()
    return place === null ? 0 : place.courier.sends(this.#inJournal(token))
  }

  fence(key: AttemptKey): void {
    this.#place?.courier.fence?.(this.#inJournal(key))
  }

  latest(turn: TurnKey): number {
    const claim = this.#log.claim
    // If the journal is here, it shows whether the claimed attempt was sent.
    const unsure = this.#elsewhere.has(turn.turn) ? 0 : 1
    const claimed = claim?.turn === turn.turn ? claim.attempt - unsure : 0
    return Math.max(this.#placeOfNewest()?.courier.latest(this.#inJournal(turn)) ?? 0, claimed)
  }

  sentAgoMs(turn: TurnKey): number | null {
    if (this.#elsewhere.has(turn.turn)) return null
    return this.#placeOfNewest()?.courier.sentAgoMs?.(this.#inJournal(turn)) ?? null
  }

  kept(): readonly RecordedAnswer[] {
    return this.#places.opened.flatMap((place) =>
      place.courier
        .kept(({ parent }) => parent.startsWith(this.#prefix))
        .map(({ key: inJournal, exchange }) => {
          const key = { ...inJournal, parent: inJournal.parent.slice(this.#prefix.length) }
          this.#keptAt.set(key, place)
          return { key, exchange }
        }),
    )
  }

  forgetAnswer(key: AttemptKey): void {
    this.#keptAt.get(key)?.courier.forgetAnswer(this.#inJournal(key))
  }

  /** The places stay open for other logins. */
  close(): void {
    this.leave()
  }

  /**
   * Returns the place whose journal knows the newest request. A process that waits for its own turn
   * has taken a place too, but the request may have left from the place of a process that was
   * killed.
   */
  #placeOfNewest(): Place | null {
    const { spool = null } = this.#log.claim ?? {}
    // This opens the place again if this process has given it up since.
    const isHere = spool !== null && this.#places.has(spool)
    const { opened } = this.#places
    const named = isHere ? opened.find((place) => place.spool === spool) : undefined
    const last = opened.find((place) => place === this.#last)
    return named ?? this.#place ?? last ?? null
  }

  #inJournal<K extends TokenKey>(key: K): K {
    return { ...key, parent: this.#prefix + key.parent }
  }
}
