/**
 * The authorization server's time, as this member knows it. Reads the machine's clocks, applies the
 * rules of `core/time/server-time.ts` and its neighbours, and saves the result.
 */

import { tryOrNull } from "../../core/base/errors.ts"
import { CLOCK_JUMP_THRESHOLD_MS } from "../../core/base/wall-jumps.ts"
import { type ClockOffset, TIME_MS_MAX } from "../../core/oauth/answers/headers.ts"
import type { Exchange } from "../../core/oauth/types.ts"
import type { ClockReadings, TokenPair } from "../../core/refresh/types.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { LoginTokens } from "../../core/ports/commands.ts"
import type { BlobStore } from "../../core/ports/storage.ts"
import {
  parseSavedTime,
  prepareSave,
  restoreTime,
  serializeSavedTime,
} from "../../core/time/saved-time.ts"
import {
  disputedMs,
  isSteadySince,
  knownSinceMs,
  noticeJump,
  nowMs,
  type Reading,
  type ServerTime,
  unconfirmedMs,
  wallBaseOf,
} from "../../core/time/server-time.ts"
import { carriedErrors, type DateErrors, datePair } from "../../core/time/token-dates.ts"
import { believedOffset, hearPeer, isBehind, learn } from "../../core/time/told-time.ts"

export class ServerClock {
  readonly #clock: Clock
  readonly #storage: BlobStore
  #time: ServerTime

  constructor(clock: Clock, storage: BlobStore) {
    this.#clock = clock
    this.#storage = storage
    const bytes = storage.readBlob("clock")
    const saved = bytes && parseSavedTime(Buffer.from(bytes).toString("utf8"))
    this.#time = restoreTime(saved, this.read(), clock.bootId())
  }

  read(): Reading {
    return { wallMs: this.#clock.wallMs(), uptimeMs: this.#clock.uptimeMs() }
  }

  /**
   * Returns the time after it has noticed any jump of the wall clock. A forward jump is saved at
   * once. The next process would otherwise date it at its own start, after the requests that
   * followed it, and take their grace periods for over.
   */
  #look(at: Reading = this.read()): ServerTime {
    const before = this.#time
    this.#time = noticeJump(before, at)
    if (this.#time.jumpedAtUptimeMs !== before.jumpedAtUptimeMs) tryOrNull(() => this.#write(at))
    return this.#time
  }

  /** True if the server itself told the time. */
  get learnt(): boolean {
    return this.#time.source === "server"
  }

  /**
   * How far the server's time is ahead of this machine's wall clock, in ms. Null if neither the
   * server nor another member has told the time.
   */
  get offsetMs(): number | null {
    const { baseMs, source } = this.#time
    return source === "wall" ? null : Math.round(baseMs - wallBaseOf(this.read()))
  }

  /** See `ServerTime.sure`. */
  get sure(): boolean {
    return this.#time.sure
  }

  /** See `ClockReadings.knownSinceMs`. */
  get knownSinceMs(): number {
    return knownSinceMs(this.#time)
  }

  /**
   * Since when every run on this machine has guessed the same time, by the server's time. Null if
   * the time isn't a guess. Whatever this member dated earlier is older than that.
   */
  get guessedSinceMs(): number | null {
    const { guessedAtMs, sure } = this.#look()
    return sure ? null : guessedAtMs
  }

  /** See {@link disputedMs}. */
  get disputedMs(): number {
    return disputedMs(this.#look())
  }

  /** See {@link unconfirmedMs}. */
  get unconfirmedMs(): number {
    return unconfirmedMs(this.#look())
  }

  /** See `ClockReadings.jumpedAtUptimeMs`. */
  get jumpedAtUptimeMs(): number | null {
    return this.#look().jumpedAtUptimeMs
  }

  /** See {@link ServerTime.revision}. */
  get revision(): number {
    return this.#look().revision
  }

  /** @param isAlone true if no other member dates entries. */
  instant(isAlone: boolean): ClockReadings {
    const at = this.read()
    const time = this.#look(at)
    return {
      now: this.#clock.nowMs(),
      wall: nowMs(time, at),
      uptime: at.uptimeMs,
      knownSinceMs: knownSinceMs(time),
      guessedSinceMs: isAlone ? this.guessedSinceMs : null,
      futureDates: time.futureDates,
      disputedMs: disputedMs(time),
      jumpedAtUptimeMs: time.jumpedAtUptimeMs,
    }
  }

  /** The server's time now. Epoch ms, whole. */
  nowMs(): number {
    const at = this.read()
    return nowMs(this.#look(at), at)
  }

  /** The server's time at that uptime of the machine, past or future. */
  at(uptimeMs: number): number {
    return this.#look().baseMs + uptimeMs
  }

  /** The uptime of the machine at that time of the server. */
  uptimeAt(serverMs: number): number {
    return serverMs - this.#look().baseMs
  }

  /**
   * Converts an earlier time of this machine's wall clock to the server's time. Null if the clock
   * was set since, or may have been.
   */
  fromWall(wallMs: number): number | null {
    return isSteadySince(this.#time, this.read(), wallMs) ? this.#atWallTime(wallMs) : null
  }

  /** The server's time for a time of the wall clock as it is set now. */
  #atWallTime(wallMs: number): number {
    return Math.round(this.at(wallMs - wallBaseOf(this.read())))
  }

  /**
   * See `DatedPair.issuedByMs`.
   *
   * @param isOwn true if this member requested the pair, and dated it.
   */
  issuedBy(issuedAtMs: number, isOwn: boolean): number {
    const at = this.read()
    const { issuedByMs, mustSave, time } = datePair(this.#look(at), at, { issuedAtMs, isOwn })
    this.#time = time
    // If the disk is full, this is remembered until the process exits.
    if (mustSave) tryOrNull(() => this.#write(at))
    return issuedByMs
  }

  /**
   * Learns the server's time from the `Date` of a response to this machine.
   *
   * @param startedAt see {@link believedOffset}.
   * @throws QuorateError kind `store`.
   */
  learn(exchange: Exchange, startedAt: Reading | null): void {
    const at = this.read()
    const offset = believedOffset(this.#time, at, exchange, startedAt)
    if (offset !== null) this.#learn(at, offset)
  }

  /**
   * Like {@link ServerClock.learn}, for the pair after this one.
   *
   * @returns see {@link carriedErrors}.
   */
  learnAfter(pair: TokenPair, exchange: Exchange, startedAt: Reading | null): DateErrors {
    const before = this.#look()
    this.learn(exchange, startedAt)
    return carriedErrors(before, this.#time, pair)
  }

  /**
   * Like {@link ServerClock.learn}, but ignores a `Date` that {@link isBehind}. If no new pair
   * follows, that would renew the life of the current tokens.
   */
  learnUnlessBehind(exchange: Exchange, startedAt: Reading): void {
    const at = this.read()
    const offset = believedOffset(this.#time, at, exchange, startedAt)
    if (offset !== null && !isBehind(this.#look(at), at, offset)) this.#learn(at, offset)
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
    const at = this.read()
    if (offsetMs !== undefined && isSteadySince(this.#time, at, issuedAtMs))
      this.#learn(at, { offsetMs, uncertaintyMs: CLOCK_JUMP_THRESHOLD_MS })
    return this.#atWallTime(issuedAtMs)
  }

  #learn(at: Reading, offset: ClockOffset): void {
    this.#time = learn(this.#look(at), at, offset)
    this.save()
  }

  /**
   * See {@link hearPeer}.
   *
   * @returns true if the time was corrected or disputed. @throws QuorateError kind `store`.
   */
  acceptPeerTime(serverMs: number): boolean {
    if (serverMs > TIME_MS_MAX) return false
    const at = this.read()
    const { isChanged, time } = hearPeer(this.#look(at), at, serverMs)
    this.#time = time
    this.save()
    return isChanged
  }

  /**
   * Writes what changed, if it is worth a write. A new time of the server is written at once:
   * otherwise the next run would date this run's in-doubt refreshes by another clock.
   *
   * @throws QuorateError kind `store`.
   */
  save(): void {
    const at = this.read()
    this.#time = noticeJump(this.#time, at)
    this.#write(at)
  }

  #write(at: Reading): void {
    const { time, toWrite } = prepareSave(this.#time, at, this.#clock.bootId())
    this.#time = time
    if (toWrite === null) return
    this.#storage.writeBlob("clock", Buffer.from(serializeSavedTime(toWrite), "utf8"))
    this.#time = { ...this.#time, saved: toWrite }
  }
}
