/**
 * The last device's sign-out shows a logout before it erases the login. A new login has to wait
 * until then, or it would be erased although its caller takes it for stored.
 */

import { loggedOutMeanwhile } from "./login.ts"

export class RunningSignOuts {
  readonly #running = new Set<Promise<void>>()
  #endings = 0

  get isEmpty(): boolean {
    return this.#running.size === 0
  }

  /** Call this at each of the user's logouts. It cancels the logins that wait. */
  logoutRequested(): void {
    this.#endings += 1
  }

  async run(signOut: () => Promise<void>): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.logoutRequested()
    this.#running.add(promise)
    try {
      await signOut()
    } finally {
      this.#running.delete(promise)
      resolve()
    }
  }

  /** @throws QuorateError if the user has logged out or signed out again meanwhile. */
  async ended(): Promise<void> {
    const endings = this.#endings
    await Promise.all(this.#running)
    if (this.#endings !== endings) throw loggedOutMeanwhile()
  }
}
