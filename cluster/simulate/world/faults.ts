/**
 * The faults of a simulated network, and how often each happens. By default the network is good and
 * has a small delay.
 */

/** Ratios are from 0 to 1. `setFaults` can change them at any time. */
export interface NetworkFaults {
  /** One-way delay, uniform in this range, in ms. @defaultValue [1, 5] */
  readonly delayMs?: readonly [min: number, max: number] | undefined
  /** @defaultValue 0 */
  readonly loss?: number | undefined
  /** Ratio of messages that arrive twice. @defaultValue 0 */
  readonly duplication?: number | undefined
  /**
   * Ratio of messages that may overtake others. The other messages keep their order, as on one
   * connection.
   * @defaultValue 0
   */
  readonly reorder?: number | undefined
  /**
   * How long until a member notices that a connection broke (`peer(id, false)`), or works again
   * (`peer(id, true)`).
   *
   * @defaultValue [1, 50]
   */
  readonly noticeMs?: readonly [min: number, max: number] | undefined
  /**
   * True if members don't notice a broken connection, for example after a cable was pulled.
   * @defaultValue false
   */
  readonly silent?: boolean | undefined
}

/** {@link NetworkFaults} with all defaults filled in. */
export interface Faults {
  readonly delayMs: readonly [min: number, max: number]
  readonly loss: number
  readonly duplication: number
  readonly reorder: number
  readonly noticeMs: readonly [min: number, max: number]
  readonly silent: boolean
}

export const FAULTLESS: Faults = {
  delayMs: [1, 5],
  loss: 0,
  duplication: 0,
  reorder: 0,
  noticeMs: [1, 50],
  silent: false,
}

/** Faults that `change` doesn't name stay as they are. */
export function withFaults(faults: Faults, change: NetworkFaults): Faults {
  return {
    delayMs: change.delayMs ?? faults.delayMs,
    loss: change.loss ?? faults.loss,
    duplication: change.duplication ?? faults.duplication,
    reorder: change.reorder ?? faults.reorder,
    noticeMs: change.noticeMs ?? faults.noticeMs,
    silent: change.silent ?? faults.silent,
  }
}

/** True if every message arrives in order, and nothing takes longer than by default. */
export function isFaultless({ delayMs, loss, noticeMs, reorder }: Faults): boolean {
  const isFast = delayMs[1] <= FAULTLESS.delayMs[1] && noticeMs[1] <= FAULTLESS.noticeMs[1]
  return isFast && loss === 0 && reorder === 0
}
