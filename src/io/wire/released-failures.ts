/**
 * Packs the details of a failed attempt into the fields that the log has had since its first
 * release, and unpacks them. A new field isn't possible, because older releases must get the same
 * state from the same entries. But they all store a cause unchanged:
 *
 *     [later_MINUTES_][refused_ATTEMPTS_REASON_NETWORKS_]CAUSE
 *
 * If an attempt has failed for another reason since the rejection, `paused` replaces `refused`, and
 * `then_CAUSE` may name that reason. A cause can't mix cases, so `ENOTFOUND` is `upper_enotfound`.
 *
 * Whatever is unpacked here packs to the same bytes again, so signatures and digests hold.
 */

import { isCauseCode } from "../../core/oauth/cause.ts"
import type { CauseCode, RefusalReason } from "../../core/oauth/types.ts"
import type { Failure, FailureDetails, Refusals } from "../../core/refresh/failure.ts"
import type { SendCount } from "../../core/refresh/send-count.ts"
import type { Report } from "../../core/refresh/types.ts"

/** The longest delay that an entry of the log can hold. Every release rejects a longer one. */
export const LOGGED_PAUSE_MS_MAX = 3_600_000

const MINUTE_MS = 60_000
const ASKED = /^later_([a-z0-9]{1,7})_(.+)$/
const REFUSED = /^(refused|paused)_(\d)_(place|early|unclear)_([a-z0-9]{1,15})_(.+)$/
const LATER_CAUSE = /^(then|upper)_(.+)$/
/**
 * How many networks are remembered. A device that goes back and forth between more networks than
 * this can cause an attempt each hour.
 */
const NETWORKS_MAX = 3
const NETWORK_NAME_LENGTH = 5
const NO_NETWORK = "x"
/** Stands for an unknown number of requests, so the second request is stored as 3. */
const UNKNOWN_SENDS = 2

export type PackedFailure<T extends Failure> = Omit<T, keyof FailureDetails>
export type PackedDoubt<T extends Failure> = Omit<T, keyof FailureDetails | "sends"> & {
  readonly sends: number
}

export function packFailure<T extends Failure>(failure: T): PackedFailure<T> {
  const { askedMs: _, refusals: __, ...rest } = failure
  return { ...rest, cause: encodeCause(failure) }
}

export function unpackFailure<T extends { readonly cause: CauseCode }>(packed: T): T & Failure {
  return { ...packed, ...decodeCause(packed.cause) }
}

export function packDoubt<T extends Failure & { readonly sends: SendCount }>(
  doubt: T,
): PackedDoubt<T> {
  const { askedMs: _, refusals: __, sends, ...rest } = doubt
  return { ...rest, cause: encodeCause(doubt), sends: encodeSends(sends) }
}

export function unpackDoubt<T extends { readonly cause: CauseCode; readonly sends: number }>(
  packed: T,
): Omit<T, "sends"> & Failure & { readonly sends: SendCount } {
  return { ...unpackFailure(packed), sends: decodeSends(packed.sends) }
}

/** Moves a delay that is too long into `askedMs`. Releases that don't read it wait an hour. */
export function withLoggableDelay(report: Report): Report {
  if (report.type !== "retry-later" || report.delayMs <= LOGGED_PAUSE_MS_MAX) return report
  const { delayMs, notBeforeMs, askedMs = delayMs } = report
  return {
    ...report,
    askedMs,
    delayMs: LOGGED_PAUSE_MS_MAX,
    notBeforeMs: notBeforeMs - delayMs + LOGGED_PAUSE_MS_MAX,
  }
}

/** Returns the short name of a network, made from a hash of its addresses. */
export function networkName(hash: string): string {
  return hash
    .toLowerCase()
    .replaceAll(/[^a-z0-9]/g, "")
    .slice(0, NETWORK_NAME_LENGTH)
    .padEnd(NETWORK_NAME_LENGTH, "0")
}

export function encodeCause(failure: Failure): CauseCode {
  const { cause, refusals } = failure
  const packed = encodeDetails(failure)
  if (refusals?.hasLaterCause !== true || refusals.networks.length <= 1) return packed
  if (packed.endsWith(encodeLaterCause(cause))) return packed
  // The cause didn't fit. Forgetting the oldest network only costs another attempt from there.
  const networks = refusals.networks.slice(0, -1)
  return encodeCause({ ...failure, refusals: { ...refusals, networks } })
}

function encodeDetails({ askedMs, cause, refusals }: Failure): CauseCode {
  const named = refusals?.hasLaterCause === true ? encodeLaterCause(cause) : cause
  const counted = refusals === undefined ? named : prefixed(refusalsPrefix(refusals), named)
  if (askedMs === undefined) return counted
  return prefixed(`later_${Math.ceil(askedMs / MINUTE_MS).toString(36)}`, counted)
}

/** A cause that no release would write in this way stays as it is. */
export function decodeCause(packed: CauseCode): Failure {
  const [, minutes, rest = packed] = ASKED.exec(packed) ?? []
  const asked = minutes === undefined ? {} : { askedMs: Number.parseInt(minutes, 36) * MINUTE_MS }
  const failure = { ...decodeRefusals(rest), ...asked }
  return encodeCause(failure) === packed ? failure : { cause: packed }
}

function refusalsPrefix({ attempts, isOlder, networks, reason }: Refusals): string {
  const names = networks.slice(0, NETWORKS_MAX).join("") || NO_NETWORK
  return `${isOlder ? "paused" : "refused"}_${Math.min(attempts, 9)}_${reason}_${names}`
}

function decodeRefusals(packed: CauseCode): Failure {
  const [, word, attempts, reason, names = "", cause = ""] = REFUSED.exec(packed) ?? []
  if (word === undefined) return { cause: packed }
  const refusals = {
    attempts: Number(attempts),
    reason: reason as RefusalReason,
    networks: names === NO_NETWORK ? [] : [...(names.match(/.{1,5}/g) ?? [])],
    isOlder: word === "paused",
  }
  const [, form, later = ""] = LATER_CAUSE.exec(cause) ?? []
  if (form === undefined || !refusals.isOlder) return { cause, refusals }
  return {
    cause: form === "upper" ? later.toUpperCase() : later,
    refusals: { ...refusals, hasLaterCause: true },
  }
}

function encodeLaterCause(cause: CauseCode): string {
  const lower = cause.toLowerCase()
  return `${lower === cause ? "then" : "upper"}_${lower}`
}

function prefixed(prefix: string, cause: CauseCode): CauseCode {
  const whole = `${prefix}_${cause}`
  return isCauseCode(whole) ? whole : `${prefix}_other`
}

function encodeSends(count: SendCount): number {
  if (count === "unknown") return UNKNOWN_SENDS
  return count < UNKNOWN_SENDS ? count : count + 1
}

function decodeSends(packed: number): SendCount {
  if (packed === UNKNOWN_SENDS) return "unknown"
  return packed < UNKNOWN_SENDS ? packed : packed - 1
}
