/** The interface to time: three clocks and a timer. */

export interface Clock {
  /**
   * Returns the monotonic time in ms, for Raft and timers. Whether it advances during sleep depends
   * on the system.
   */
  nowMs(): number
  /**
   * Returns the wall-clock time in ms since 1970, for display and for comparing times across
   * reboots. It may jump.
   */
  wallMs(): number
  /**
   * Returns the time since boot, in ms. It is monotonic, advances during sleep, and is the same for
   * all processes. Token lifetimes are measured with it, because neither the user nor NTP can
   * change it.
   */
  uptimeMs(): number
  /**
   * Identifies the current boot, from which {@link Clock.uptimeMs} counts. Null if the system
   * doesn't provide an ID.
   */
  bootId(): string | null
  /**
   * Calls `fire` once, not before {@link Clock.nowMs} reaches `atMs`. The timer never keeps a
   * process alive.
   *
   * @returns a function that cancels the timer. It does nothing once the timer has fired.
   */
  timer(atMs: number, fire: () => void): () => void
}
