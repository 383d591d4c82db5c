/**
 * The lines and checks of the demonstration. Decides when a check passes, and how a failed one is
 * reported.
 */

export interface Check {
  readonly name: string
  readonly ok: boolean
  readonly detail: string
}

/** Where the story is printed. */
export interface Screen {
  scene(title: string): void
  line(text: string): void
  check(check: Check): void
  /** Prints the end. Nothing is drawn after it. */
  end(checks: readonly Check[], verdict: string, ok: boolean): void
}

export interface Expectation {
  readonly expected: string
  /** Checked again and again until it returns true or the time is up. */
  readonly holds: () => boolean
  /** Describes what was seen, once the check passes or the time is up. */
  readonly seen: () => string
  /** @defaultValue 0, which means that it must be true at once */
  readonly withinMs?: number | undefined
}

/** A check failed. The story ends, because the other scenes depend on it. */
export class CheckFailedError extends Error {}

export class Story {
  readonly #screen: Screen
  readonly #signal: AbortSignal
  readonly #checks: Check[] = []
  readonly #looks = new Set<() => void>()
  #waitingFor = "the members to start"

  /** @param signal ends every wait with its reason. */
  constructor(screen: Screen, signal: AbortSignal) {
    this.#screen = screen
    this.#signal = signal
  }

  get checks(): readonly Check[] {
    return this.#checks
  }

  /** What the story is waiting for, to explain a run that hangs. */
  get waitingFor(): string {
    return this.#waitingFor
  }

  scene(title: string): void {
    this.#screen.scene(title)
  }

  tell(text: string): void {
    this.#screen.line(text)
  }

  /** Call this when something has changed, so that all waits check their conditions again. */
  changed(): void {
    for (const look of this.#looks) look()
  }

  /** Waits for work that may never end. `what` names it in case it doesn't. */
  async doing<T>(what: string, work: Promise<T>): Promise<T> {
    this.#waitingFor = what
    return Promise.race([work, aborted(this.#signal)])
  }

  /** Resolves with the time that it took, in ms. @throws Error if the time is up first. */
  async until(what: string, holds: () => boolean, withinMs: number): Promise<number> {
    const startedAt = performance.now()
    if (await this.#wait(what, holds, withinMs)) return Math.round(performance.now() - startedAt)
    throw new Error(`waited ${withinMs / 1_000} s for ${what}`)
  }

  /** Runs a check and prints its result. @throws CheckFailedError if it doesn't hold in time. */
  async check(name: string, expectation: Expectation): Promise<void> {
    const { expected, holds, seen, withinMs = 0 } = expectation
    const ok = await this.#wait(name, holds, withinMs)
    this.record({ name, ok, detail: ok ? seen() : `expected ${expected}; saw ${seen()}` })
    if (!ok) throw new CheckFailedError(name)
  }

  /**
   * Runs a check that nothing else depends on. It must be true now, or it is recorded as false.
   * This also works after an interrupted run.
   */
  checkNow(name: string, { expected, holds, seen }: Omit<Expectation, "withinMs">): void {
    const ok = holds()
    this.record({ name, ok, detail: ok ? seen() : `expected ${expected}; saw ${seen()}` })
  }

  record(check: Check): void {
    this.#checks.push(check)
    this.#screen.check(check)
  }

  async #wait(what: string, holds: () => boolean, withinMs: number): Promise<boolean> {
    this.#waitingFor = what
    this.#signal.throwIfAborted()
    if (holds()) return true
    if (withinMs === 0) return false
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        this.#looks.delete(look)
        clearTimeout(deadline)
        clearInterval(often)
        this.#signal.removeEventListener("abort", onAbort)
      }
      const onAbort = (): void => (finish(), reject(reasonOf(this.#signal)))
      const look = (): void => {
        if (!holds()) return
        finish()
        resolve(true)
      }
      const deadline = setTimeout(() => (finish(), resolve(holds())), withinMs)
      // Journals and counters don't report their changes, so check them regularly.
      const often = setInterval(look, 10)
      this.#looks.add(look)
      this.#signal.addEventListener("abort", onAbort, { once: true })
    })
  }
}

function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    if (signal.aborted) reject(reasonOf(signal))
    else signal.addEventListener("abort", () => reject(reasonOf(signal)), { once: true })
  })
}

function reasonOf(signal: AbortSignal): Error {
  return signal.reason instanceof Error ? signal.reason : new Error("stopped")
}
