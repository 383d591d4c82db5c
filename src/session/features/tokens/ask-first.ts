/**
 * Holds a session's callers until its device has heard from the others, or has tried to, within the
 * last five minutes. `member/asks.ts` does the asking.
 */

import { pause, withTimeoutOrNull } from "../../../core/base/wait.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { Coordinator } from "../../../core/ports/coordinator.ts"
import {
  ageMs,
  ASK_EVERY_MS,
  ASK_MS,
  type AskNotes,
  type Moment,
  momentOf,
} from "../../../core/refresh/ask-notes.ts"

/** A session that has been in use for this long asks this much earlier, in the background, in ms. */
const AHEAD_MS = 60_000
/** How often a session looks whether another process's attempt has ended, in ms. */
const POLL_MS = 25

export interface AskFirstParts {
  readonly clock: Clock
  readonly shared: Pick<Coordinator, "askVoters" | "status">
  readonly askNotes: AskNotes
  /** See `DeferredStart`. */
  readonly start?:
    | {
        attempt(): Promise<boolean>
        withoutMember?(work: () => Promise<void>): Promise<void> | null
      }
    | undefined
  /**
   * Reads the storage witness without a member, or returns null if that would prove nothing.
   * Resolves with true if the object has changed. Never rejects.
   */
  readonly hasStorageChanged?: (() => Promise<boolean> | null) | undefined
}

export class AskFirst {
  readonly #parts: AskFirstParts
  /** Until then, a call reads no file. */
  #quiet: { readonly from: Moment; readonly ms: number } | null = null
  #firstUseMs: number | null = null
  #asking: Promise<void> | null = null
  /** When the attempt in progress began, until it is counted. */
  #began: Moment | null = null
  #isClosed = false

  constructor(parts: AskFirstParts) {
    this.#parts = parts
  }

  /** Returns what a caller has to wait for before it gets a token, if anything. Never rejects. */
  pending(): Promise<void> | null {
    const leftMs = this.#leftMs()
    if (leftMs <= 0) return this.#ask(true)
    if (leftMs <= AHEAD_MS) this.#askInBackground()
    return null
  }

  /** For a call that can't wait. */
  used(): void {
    if (this.#leftMs() <= AHEAD_MS) this.#askInBackground()
  }

  /** What was heard from the profile's old cluster says nothing about the new one. */
  startOver(): void {
    this.#quiet = null
  }

  close(): void {
    this.#isClosed = true
    // Commands that never wait for the end must back off too.
    if (this.#isBehind) this.#count()
  }

  #leftMs(): number {
    const { askNotes, clock, shared } = this.#parts
    if (this.#quiet !== null && ageMs(this.#quiet.from, clock) < this.#quiet.ms) return Infinity
    this.#firstUseMs ??= clock.uptimeMs()
    const isOnlyVoter = (): boolean =>
      shared.status().members.every(({ role, self }) => self || role !== "voter")
    const last = askNotes.last()
    const leftMs = last?.leftMs ?? (isOnlyVoter() ? ASK_EVERY_MS : 0)
    // Another process may end a hold.
    this.#quietFor(Math.min(leftMs - AHEAD_MS, AHEAD_MS))
    return last?.isHeld === true ? Infinity : leftMs
  }

  #quietFor(ms: number, from: Moment = momentOf(this.#parts.clock)): void {
    this.#quiet = { from, ms }
  }

  /** A short command would end before the response. */
  #askInBackground(): void {
    if (this.#parts.clock.uptimeMs() >= (this.#firstUseMs ?? Infinity) + AHEAD_MS)
      void this.#ask(false)
  }

  #ask(isAwaited: boolean): Promise<void> {
    return (this.#asking ??= this.#askInTime(isAwaited).finally(() => (this.#asking = null)))
  }

  get #isBehind(): boolean {
    return this.#began !== null && this.#parts.askNotes.last()?.state === "behind"
  }

  #count(): void {
    if (this.#began !== null) this.#parts.askNotes.ended(this.#began)
    this.#began = null
  }

  async #askInTime(isAwaited: boolean): Promise<void> {
    const { askNotes, clock } = this.#parts
    // The attempt counts from here, because the machine may sleep before it ends.
    const began = (this.#began = momentOf(clock))
    const attempt = this.#attempt(isAwaited, began).catch(() => {})
    const hasEnded = (await withTimeoutOrNull(clock, ASK_MS, attempt)) !== null
    if (!hasEnded && this.#isBehind) await withTimeoutOrNull(clock, ASK_MS, attempt)
    if (this.#isClosed) return
    // This also limits the attempts if the note can't be written.
    if (this.#isBehind) this.#quietFor(ASK_MS)
    else this.#quietFor(AHEAD_MS, began)
    const last = askNotes.last()
    if (last?.state !== "done" || last.leftMs <= AHEAD_MS) this.#count()
    this.#began = null
  }

  async #attempt(isAwaited: boolean, began: Moment): Promise<void> {
    const { askNotes, hasStorageChanged, shared, start } = this.#parts
    if (askNotes.last()?.state === "open") {
      // Many commands that each start a member would leave the one that reads no processor time.
      await (start?.withoutMember?.(() => this.#awaitOtherAttempt()) ?? this.#awaitOtherAttempt())
    }
    const last = askNotes.last()
    if (this.#isClosed || (last?.leftMs ?? 0) > (isAwaited ? 0 : AHEAD_MS)) return
    // Saved first, so that commands that are interrupted don't each open a connection.
    if (isAwaited) askNotes.save("open")
    // Only a member can apply news that is already known.
    const hasChanged = last?.state === "behind" ? null : await hasStorageChanged?.()
    if (hasChanged === true) askNotes.save("behind", began)
    if (hasChanged === false) return askNotes.ended(began)
    if (start === undefined || (await start.attempt())) await shared.askVoters()
  }

  async #awaitOtherAttempt(): Promise<void> {
    const { askNotes, clock } = this.#parts
    while (askNotes.last()?.state === "open" && !this.#isClosed) await pause(clock, POLL_MS)
  }
}
