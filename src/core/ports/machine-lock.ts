/**
 * A lock of the operating system. The system releases it when the process dies, but keeps it while
 * the process is only stopped.
 */
export interface MachineLock {
  /** Doesn't wait. Returns false if another process or another handle holds the lock. */
  tryAcquire(): boolean
  /** Does nothing if the lock isn't held. */
  release(): void
  close(): void
}

/** A lock that someone else has acquired, and that its new owner only has to close. */
export type HeldLock = Pick<MachineLock, "close">
