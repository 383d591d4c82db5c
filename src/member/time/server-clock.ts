/**
 * The authorization server's time, as this member knows it. Members use it for all times that they
 * tell each other. The wall clock is only for showing times to users.
 *
 * Between two responses from the server, this clock follows the machine's uptime, which counts
 * sleep, and never the wall clock. If the user changes the wall clock by four hours, a request
 * that left a second ago doesn't count as lost. The waits in core/refresh/planner/resend-rules.ts
 * rely on this: they go on while the machine sleeps, and don't end early when a clock is set
 * forward. But the uptime stands still while a virtual machine is paused, so tokens also respect a
 * clock that says it is later (`disagreement.ts`).
 *
 * After a restart of the machine, the uptime doesn't help. The time is then guessed from the wall
 * clock, which may be wrong: a board without a battery boots with the time at which it was shut
 * down. Until the server or another member tells the time, the guess is the latest time for which
 * there is evidence. So no token is returned after it has expired. Waits start again whenever the
 * guess changes, so that none of them ends early.
 */

import { tryOrNull } from "../../core/base/errors.ts"
import { CLOCK_JUMP_THRESHOLD_MS } from "../../core/base/wall-jumps.ts"
import { CLOCK_UNCERTAINTY_MS, PEER_CLOCK_ERROR_MS } from "../../core/refresh/timings.ts"
import { type ClockOffset, clockOffsetOf, TIME_MS_MAX } from "../../core/oauth/answers/headers.ts"
import type { Exchange } from "../../core/oauth/types.ts"
import type { ClockReadings } from "../../core/refresh/types.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { LoginTokens } from "../../core/ports/commands.ts"
import type { BlobStore } from "../../core/ports/storage.ts"
import { type Disagreement, isSettledBy, readDisagreement } from "./disagreement.ts"
import {
  adjustDatesAfterReboot,
  applyClockCorrection,
  type FutureDate,
  readDates,
  withDate,
} from "./future-dates.ts"

/** Both clocks at one moment. */
export interface Reading {
  readonly wallMs: number
  readonly uptimeMs: number
}

/** The content of the blob `clock`. */
interface Saved {
  /** Where the time comes from: this machine's wall clock, a peer, or the server itself. */
  readonly source: "wall" | "peer" | "server"
  readonly boot: string | null
  /**
   * False if the time is a guess, because neither the server nor another member has told the time
   * since the machine was restarted.
   */
  readonly sure: boolean
  /** The server's time at uptime 0. */
  readonly baseMs: number
  /** The wall clock's time at uptime 0, when this was written. */
  readonly wallBaseMs: number
  /** The uptime since which the wall clock was not set. */
  readonly wallSinceMs: number
  /** When the server's time was last corrected, by the server's time. Null if it never was. */
  readonly movedAtMs: number | null
  /**
   * When the first run since the machine's start guessed the time, by the server's time. Null if
   * the time isn't a guess. Absent in old profiles.
   */
  readonly guessedAtMs: number | null
  /**
   * How far the server's time was ahead of the wall clock before the machine was restarted, in ms.
   * Absent in old profiles.
   */
  readonly aheadMs?: number
  /** Absent in old profiles. */
  readonly futureDates?: readonly FutureDate[] | undefined
  /** Absent if there is none. */
  readonly disagreement?: Disagreement | undefined
  /** See `ClockReadings.jumpedAtUptimeMs`. Absent if there was no jump since the machine's start. */
  readonly jumpedAtUptimeMs?: number | undefined
}

/**
 * A clock drifts by seconds a day. After this time without a response from the server, a peer's
 * time is accepted, in ms.
 */
const ACCEPT_PEER_AFTER_MS = 24 * 3_600_000
/**
 * A wall clock that was further behind than this wasn't just slow. It had never been set. In ms.
 */
const AHEAD_MS_MAX = 24 * 3_600_000
/** Smaller changes are not written, in ms. */
const WRITE_CHANGE_MS_MIN = 1_000

export class ServerClock {
  readonly #clock: Clock
  readonly #storage: BlobStore
  #saved: Saved | null
  #source: Saved["source"] = "wall"
  #baseMs: number
  #sure = false
  #learntAtMs = -Infinity
  #movedAtMs: number | null = null
  #guessedAtMs: number | null = null
  /** The wall clock's time at uptime 0 when it was last seen to be set. */
  #wallSeenMs: number
  #wallSinceMs: number
  /** See {@link Saved.aheadMs}. */
  #aheadMs = 0
  #futureDates: readonly FutureDate[] = []
  /** Also one that is too small to count, because small jumps add up. */
  #disagreement: Disagreement | undefined
  /** The disagreements that peers' pairs have settled since the server last told its time, in ms. */
  #settledByPeersMs = 0
  #jumpedAtUptimeMs: number | null = null
  /** The latest time at uptime 0 that a peer has claimed against the server's. */
  #peerBaseMs = -Infinity
  /** The date of the pair that was last opened. */
  #pairMs: number | undefined
  #revision = 0

  constructor(clock: Clock, storage: BlobStore) {
    this.#clock = clock
    this.#storage = storage
    const wallBaseMs = this.#wallBaseMs()
    this.#wallSinceMs = clock.uptimeMs()
    const saved = readSaved(storage.readBlob("clock"))
    this.#saved = saved
    this.#wallSeenMs = wallBaseMs
    // Kept when the machine restarts, because the log still has entries that were dated by the
    // earlier time.
    this.#movedAtMs = saved?.movedAtMs ?? null
    if (saved === null) {
      this.#baseMs = wallBaseMs
      // No earlier run had waits that could be misjudged, and the times of this run are consistent.
      this.#sure = true
    } else if (this.#isSameBoot(saved, wallBaseMs)) {
      this.#source = saved.source
      this.#baseMs = saved.baseMs
      this.#sure = saved.sure
      this.#guessedAtMs = saved.guessedAtMs
      this.#wallSeenMs = saved.wallBaseMs
      this.#disagreement = saved.disagreement
      this.#jumpedAtUptimeMs = saved.jumpedAtUptimeMs ?? null
      this.#aheadMs = saved.aheadMs ?? 0
      this.#futureDates = saved.futureDates ?? []
      if (isNear(saved.wallBaseMs, wallBaseMs)) this.#wallSinceMs = saved.wallSinceMs
    } else {
      // If the machine's clock is an hour fast, keep the correction. Otherwise each restart would
      // cost an early refresh. But the clock may have been corrected meanwhile, so another member
      // that knows better is believed.
      this.#source = saved.source === "wall" ? "wall" : "peer"
      const aheadMs = saved.source === "wall" ? 0 : saved.baseMs - saved.wallBaseMs
      this.#baseMs = wallBaseMs + aheadMs
      if (aheadMs > 0 && aheadMs < AHEAD_MS_MAX) this.#aheadMs = aheadMs
      const lostMs = saved.baseMs - saved.wallBaseMs - aheadMs
      this.#futureDates = adjustDatesAfterReboot(saved.futureDates ?? [], -lostMs)
      // The correction that is kept may be what is left of a pause.
      if (saved.source !== "wall") this.#disagreement = saved.disagreement
    }
    if (!this.#sure) this.#guessedAtMs ??= this.nowMs()
  }

  /**
   * Windows and macOS don't identify the machine's current run. There, the machine counts as not
   * restarted if the wall clock's time at uptime 0 is still the same. A restart moves that time by
   * as long as the machine ran and was off.
   */
  #isSameBoot(saved: Saved, wallBaseMs: number): boolean {
    const boot = this.#clock.bootId()
    if (saved.boot !== boot) return false
    return boot !== null || isNear(saved.wallBaseMs, wallBaseMs)
  }

  /** True if the server itself told the time. */
  get learnt(): boolean {
    return this.#source === "server"
  }

  /**
   * How far the server's time is ahead of this machine's wall clock, in ms. Null if neither the
   * server nor another member has told the time.
   */
  get offsetMs(): number | null {
    return this.#source === "wall" ? null : Math.round(this.#baseMs - this.#wallBaseMs())
  }

  /**
   * False if neither the server nor another member has told the time since the machine was
   * restarted.
   */
  get sure(): boolean {
    return this.#sure
  }

  /**
   * Since when the server's time has not been corrected, by the server's time. Earlier dates may
   * come from another clock. Infinity if the time is only a guess, see {@link ServerClock.sure}.
   */
  get knownSinceMs(): number {
    if (!this.#sure) return Infinity
    return this.#movedAtMs ?? -Infinity
  }

  /**
   * Since when every run on this machine has guessed the same time, by the server's time. Null if
   * the time isn't a guess. Whatever this member dated earlier is older than that.
   */
  get guessedSinceMs(): number | null {
    this.#lookAtWall()
    return this.#sure ? null : this.#guessedAtMs
  }

  /** See `ClockReadings.disputedMs`. 0 if the clocks differ no more than clocks may. */
  get disputedMs(): number {
    this.#lookAtWall()
    const aheadMs = this.#disagreement?.aheadMs ?? 0
    return aheadMs > CLOCK_UNCERTAINTY_MS ? aheadMs : 0
  }

  /** Like {@link ServerClock.disputedMs}, but a peer's pair doesn't end it. See `isSettledBy`. */
  get unconfirmedMs(): number {
    return this.disputedMs + this.#settledByPeersMs
  }

  /** See `ClockReadings.jumpedAtUptimeMs`. */
  get jumpedAtUptimeMs(): number | null {
    this.#lookAtWall()
    return this.#jumpedAtUptimeMs
  }

  /** Changes when tokens have to be dated again, although no time was learnt or accepted. */
  get revision(): number {
    this.#lookAtWall()
    return this.#revision
  }

  /** @param isAlone true if no other member dates entries. */
  instant(isAlone: boolean): ClockReadings {
    return {
      now: this.#clock.nowMs(),
      wall: this.nowMs(),
      uptime: this.#clock.uptimeMs(),
      knownSinceMs: this.knownSinceMs,
      guessedSinceMs: isAlone ? this.guessedSinceMs : null,
      futureDates: this.#futureDates,
      disputedMs: this.disputedMs,
      jumpedAtUptimeMs: this.jumpedAtUptimeMs,
    }
  }

  /** The server's time now. Epoch ms, whole. */
  nowMs(): number {
    return Math.round(this.at(this.#clock.uptimeMs()))
  }

  /** The server's time at that uptime of the machine, past or future. */
  at(uptimeMs: number): number {
    this.#lookAtWall()
    return this.#baseMs + uptimeMs
  }

  /** The uptime of the machine at that time of the server. */
  uptimeAt(serverMs: number): number {
    this.#lookAtWall()
    return serverMs - this.#baseMs
  }

  /**
   * Notices that the wall clock was set, for example by NTP after the start, and corrects a guess.
   * If the server was ahead of the wall clock before the restart, it still is.
   *
   * For example, the cluster's time is four hours ahead, and so are the dates of its token. The
   * machine boots with a wrong clock and guesses the time at which the token was issued. Without
   * this correction it would keep that guess when the clock is set right, and give out a token that
   * has expired.
   */
  #lookAtWall(): void {
    const wallBaseMs = this.#wallBaseMs()
    if (isNear(wallBaseMs, this.#wallSeenMs)) return
    const { aheadMs: knownAheadMs = 0, jumpedMs = 0 } = this.#disagreement ?? {}
    // A backward jump only takes back earlier forward jumps, because a clock that is behind must
    // still show a pause. A correction of that clock looks the same, and counts too.
    const jumpMs = Math.max(wallBaseMs - this.#wallSeenMs, -jumpedMs)
    this.#wallSeenMs = wallBaseMs
    this.#revision += 1
    if (jumpMs > 0) this.#jumpedAtUptimeMs = this.#clock.uptimeMs()
    if (this.#sure || this.#disagreement !== undefined) {
      const aheadMs = knownAheadMs + jumpMs
      // If the time comes from the wall clock, there is no evidence of a later time than it shows.
      const mostMs = this.#source === "wall" ? wallBaseMs - this.#baseMs : Infinity
      if (jumpMs !== 0 || mostMs < aheadMs)
        this.#disagree(Math.min(aheadMs, mostMs), jumpedMs + jumpMs)
    }
    this.notBefore(this.#clock.wallMs() + this.#aheadMs)
  }

  /** Another clock is this far ahead now. 0 ends a disagreement. */
  #disagree(aheadMs: number, jumpedMs = 0): void {
    const since = { sinceMs: this.nowMs(), pairMs: this.#pairMs }
    const size = { aheadMs: Math.round(aheadMs), jumpedMs: Math.round(Math.min(jumpedMs, aheadMs)) }
    const next = aheadMs < 1 ? undefined : { ...size, ...since }
    if (next !== this.#disagreement) this.#revision += 1
    this.#disagreement = next
  }

  /**
   * Something is known to have happened at this time of the server. If the guessed time is earlier
   * than that, the guess is wrong. The new guess is this time or the wall clock's, whichever is
   * later.
   */
  notBefore(serverMs: number): void {
    const { uptimeMs, wallMs } = this.read()
    if (this.#sure || serverMs - this.at(uptimeMs) < CLOCK_JUMP_THRESHOLD_MS) return
    const latestBaseMs = this.#baseMs + (this.#disagreement?.aheadMs ?? 0)
    this.#move(Math.max(serverMs, wallMs) - uptimeMs)
    this.#disagree(latestBaseMs - this.#baseMs)
    this.#guessedAtMs = this.nowMs()
    this.#revision += 1
  }

  /**
   * Returns when a token with this date was issued at the latest, by the server's time as this
   * member knows it. That is earlier than the date if the member that dated it had a clock that was
   * ahead, or while clocks disagree.
   *
   * @param isOwn true if this member requested the token, and dated it.
   */
  issuedBy(issuedAtMs: number, isOwn: boolean): number {
    const latestMs = this.#seenBy(issuedAtMs)
    const seenAtMs = latestMs < issuedAtMs ? latestMs : this.nowMs()
    const pair = { issuedAtMs, seenAtMs, isOwn }
    if (this.#disagreement !== undefined && isSettledBy(this.#disagreement, pair)) {
      // A member that has only accepted a peer's time agrees with the clock that dated the pair.
      const mayHaveStoodStill = this.learnt || this.#disagreement.jumpedMs > 0
      if (!isOwn && mayHaveStoodStill) this.#settledByPeersMs += this.disputedMs
      this.#disagree(0)
      tryOrNull(() => this.save())
    }
    this.#pairMs = issuedAtMs
    return Math.min(latestMs, issuedAtMs - this.disputedMs)
  }

  /** Returns the date, or when it was first seen if that is earlier. See `future-dates.ts`. */
  #seenBy(issuedAtMs: number): number {
    const nowMs = this.nowMs()
    const seen = this.#futureDates.find((one) => one.issuedAtMs === issuedAtMs)
    // If no member or server has told the time, a restart of the machine goes back to the wall
    // clock.
    const keptMs = this.#source === "wall" ? Math.min(nowMs, this.#clock.wallMs()) : nowMs
    if (seen === undefined && issuedAtMs - keptMs > CLOCK_UNCERTAINTY_MS) {
      const date = { issuedAtMs, seenAtMs: nowMs, isOfThisBoot: true }
      this.#futureDates = withDate(this.#futureDates, date)
      this.notBefore(issuedAtMs)
      // If the disk is full, this is remembered until the process exits.
      tryOrNull(() => this.save())
      return Math.min(issuedAtMs, this.nowMs())
    }
    const latestMs = Math.min(issuedAtMs, Math.round(seen?.seenAtMs ?? Infinity))
    this.notBefore(latestMs)
    return latestMs
  }

  /** The server's time for a time of the wall clock as it is set now. */
  atWallTime(wallMs: number): number {
    return Math.round(this.at(wallMs - this.#wallBaseMs()))
  }

  read(): Reading {
    return { wallMs: this.#clock.wallMs(), uptimeMs: this.#clock.uptimeMs() }
  }

  /**
   * Converts an earlier time of this machine's wall clock to the server's time. Null if the clock
   * was set since, or may have been.
   */
  fromWall(wallMs: number): number | null {
    return this.#isSteadySince(wallMs) ? this.atWallTime(wallMs) : null
  }

  /**
   * Learns the server's time from the Date header of a response to this machine.
   *
   * @throws QuorateError kind `store`.
   *
   * @param startedAt when the request started in this run. Null if an earlier run recorded it. If
   *   the wall clock was set since, the recorded times mean nothing, and the response is ignored.
   */
  learn(exchange: Exchange, startedAt: Reading | null): void {
    const clockOffset = clockOffsetOf(exchange)
    if (clockOffset === null || clockOffset.uncertaintyMs > CLOCK_UNCERTAINTY_MS) return
    const end = this.read()
    const moved =
      startedAt === null ? 0 : end.wallMs - startedAt.wallMs - (end.uptimeMs - startedAt.uptimeMs)
    if (
      startedAt === null
        ? !this.#isSteadySince(exchange.startedAtMs)
        : Math.abs(moved) > CLOCK_JUMP_THRESHOLD_MS
    )
      return
    // Another process with another wall clock sent the request: its times are not those of this
    // machine.
    if (startedAt !== null && !isWithin(exchange, startedAt, end)) return
    this.#learnt(clockOffset)
  }

  /**
   * The server's time at which a login was issued. Learns it from the login's own response: a clock
   * that is set right later would otherwise leave a token that seems to live for hours.
   *
   * @throws QuorateError kind `store`.
   */
  dateOf({
    clockOffsetMs: offsetMs,
    issuedAtMs,
  }: Pick<LoginTokens, "clockOffsetMs" | "issuedAtMs">): number {
    if (offsetMs !== undefined && this.#isSteadySince(issuedAtMs))
      this.#learnt({ offsetMs, uncertaintyMs: CLOCK_JUMP_THRESHOLD_MS })
    return this.atWallTime(issuedAtMs)
  }

  /** The server told how far its clock is from the wall clock here. */
  #learnt({ offsetMs, uncertaintyMs }: ClockOffset): void {
    this.#lookAtWall()
    const baseMs = this.#wallBaseMs() + offsetMs
    // Keep the known time if both are right within the uncertainty, because a steady clock is worth
    // more than one that is right to the second.
    if (Math.abs(baseMs - this.#baseMs) > uncertaintyMs) this.#move(baseMs)
    this.#disagree(0)
    this.#settledByPeersMs = 0
    this.#source = "server"
    this.#sure = true
    this.#learntAtMs = this.#clock.uptimeMs()
    this.save()
  }

  /**
   * Accepts another member's time, unless this member knows better. Tokens expire by the later one.
   *
   * @returns true if the time was corrected or disputed. @throws QuorateError kind `store`.
   */
  acceptPeerTime(serverMs: number): boolean {
    if (serverMs > TIME_MS_MAX) return false
    const { uptimeMs } = this.read()
    const knows = this.learnt && uptimeMs - this.#learntAtMs < ACCEPT_PEER_AFTER_MS
    const aheadMs = serverMs - this.at(uptimeMs)
    const knownAheadMs = this.#disagreement?.aheadMs ?? 0
    this.#sure = true
    // A member opens its pair before it hears a peer.
    this.#pairMs ??= 0
    const isAccepted = !knows && Math.abs(aheadMs) > PEER_CLOCK_ERROR_MS
    // A peer repeats its time after each refresh. If that counted again once the server has refuted
    // it, it would cause the next refresh.
    const latestBaseMs = Math.max(this.#baseMs + knownAheadMs, this.#peerBaseMs)
    const isDisputed = knows && serverMs - uptimeMs - latestBaseMs > CLOCK_UNCERTAINTY_MS
    if (isAccepted) {
      this.#move(serverMs - uptimeMs)
      this.#disagree(knownAheadMs - aheadMs)
      this.#source = "peer"
    } else if (isDisputed) {
      this.#peerBaseMs = serverMs - uptimeMs
      this.#disagree(aheadMs)
    }
    this.save()
    return isAccepted || isDisputed
  }

  #move(baseMs: number): void {
    const isAnother = Math.abs(baseMs - this.#baseMs) >= CLOCK_JUMP_THRESHOLD_MS
    this.#futureDates = applyClockCorrection(this.#futureDates, baseMs - this.#baseMs)
    this.#baseMs = baseMs
    if (isAnother) this.#movedAtMs = this.nowMs()
  }

  /**
   * Writes what changed, if it is worth a write. A new time of the server is written at once:
   * otherwise the next run would date this run's in-doubt refreshes by another clock.
   *
   * @throws QuorateError kind `store`.
   */
  save(): void {
    this.#lookAtWall()
    if (this.#saved !== null && !isNear(this.#saved.wallBaseMs, this.#wallBaseMs())) {
      this.#wallSinceMs = this.#clock.uptimeMs()
    }
    const now: Saved = {
      source: this.#source,
      boot: this.#clock.bootId(),
      sure: this.#sure,
      baseMs: this.#baseMs,
      wallBaseMs: this.#wallBaseMs(),
      wallSinceMs: this.#wallSinceMs,
      movedAtMs: this.#movedAtMs,
      guessedAtMs: this.#sure ? null : this.#guessedAtMs,
      ...(!this.#sure && this.#aheadMs > 0 && { aheadMs: this.#aheadMs }),
      futureDates: this.#futureDates.length > 0 ? this.#futureDates : undefined,
      disagreement: this.#disagreement,
      jumpedAtUptimeMs: this.#jumpedAtUptimeMs ?? undefined,
    }
    if (this.#saved !== null && isAlike(this.#saved, now)) return
    this.#storage.writeBlob("clock", Buffer.from(JSON.stringify(now), "utf8"))
    this.#saved = now
  }

  #wallBaseMs(): number {
    return this.#clock.wallMs() - this.#clock.uptimeMs()
  }

  /**
   * True if the wall clock was neither set nor restarted since it showed that time. It isn't enough
   * to ask whether it was set since the last write: the clock may be set forward, then a request is
   * recorded, then the clock is set back, and only then this file is written.
   */
  #isSteadySince(wallMs: number): boolean {
    const wallBaseMs = this.#wallBaseMs()
    if (this.#saved === null || !isNear(this.#saved.wallBaseMs, wallBaseMs)) return false
    const uptimeMs = wallMs - wallBaseMs
    const ahead = uptimeMs - this.#clock.uptimeMs()
    return uptimeMs > this.#wallSinceMs - CLOCK_JUMP_THRESHOLD_MS && ahead < CLOCK_JUMP_THRESHOLD_MS
  }
}

function isWithin(
  { finishedAtMs, startedAtMs }: Exchange,
  startedAt: Reading,
  answeredAt: Reading,
): boolean {
  return (
    startedAtMs > startedAt.wallMs - CLOCK_JUMP_THRESHOLD_MS &&
    finishedAtMs < answeredAt.wallMs + CLOCK_JUMP_THRESHOLD_MS
  )
}

/** The two clocks are read one after the other, and are coarse. */
function isNear(a: number, b: number): boolean {
  return Math.abs(a - b) < CLOCK_JUMP_THRESHOLD_MS
}

function isAlike(a: Saved, b: Saved): boolean {
  const near = (left: number, right: number): boolean =>
    Math.abs(left - right) < WRITE_CHANGE_MS_MIN
  const same = a.source === b.source && a.boot === b.boot && a.sure === b.sure
  if (a.movedAtMs !== b.movedAtMs || a.guessedAtMs !== b.guessedAtMs) return false
  if (a.futureDates?.at(-1)?.issuedAtMs !== b.futureDates?.at(-1)?.issuedAtMs) return false
  if (a.disagreement !== b.disagreement || a.jumpedAtUptimeMs !== b.jumpedAtUptimeMs) return false
  return same && near(a.baseMs, b.baseMs) && near(a.wallBaseMs, b.wallBaseMs)
}

/** Returns null if nothing was written yet or it can't be read. The time is then learned again. */
function readSaved(bytes: Uint8Array | null): Saved | null {
  if (bytes === null) return null
  try {
    const saved = JSON.parse(Buffer.from(bytes).toString("utf8")) as Record<string, unknown>
    const { source, boot, sure, baseMs, wallBaseMs, wallSinceMs } = saved
    if (source !== "wall" && source !== "peer" && source !== "server") return null
    if (boot !== null && typeof boot !== "string") return null
    if (![baseMs, wallBaseMs, wallSinceMs].every(Number.isFinite)) return null
    if (Number(baseMs) > TIME_MS_MAX) return null
    return {
      source,
      boot,
      sure: sure === true,
      baseMs: Number(baseMs),
      wallBaseMs: Number(wallBaseMs),
      wallSinceMs: Number(wallSinceMs),
      movedAtMs: numberOrNull(saved["movedAtMs"]),
      guessedAtMs: numberOrNull(saved["guessedAtMs"]),
      aheadMs: numberOrNull(saved["aheadMs"]) ?? 0,
      futureDates: readDates(saved["futureDates"]),
      disagreement: readDisagreement(saved["disagreement"]),
      jumpedAtUptimeMs: numberOrNull(saved["jumpedAtUptimeMs"]) ?? undefined,
    }
  } catch {
    return null
  }
}

function numberOrNull(value: unknown): number | null {
  return typeof value === "number" ? value : null
}
