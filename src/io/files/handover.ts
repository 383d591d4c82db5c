/**
 * Lets a session tell `takeFromFile` whether it has stored a refresh token. The two are separate
 * bundles, possibly of different releases, so they meet under a global symbol.
 */

type Listeners = Map<string, (isTaken: boolean) => void>

const KEY: unique symbol = Symbol.for("quorate.handover")
const shared = globalThis as { [KEY]?: Listeners }

/** @returns a function that removes the listener. */
export function onHandover(refreshToken: string, listener: (isTaken: boolean) => void): () => void {
  const listeners = (shared[KEY] ??= new Map())
  listeners.set(refreshToken, listener)
  return () => void listeners.delete(refreshToken)
}

export function reportHandover(refreshToken: string | null | undefined, isTaken: boolean): void {
  shared[KEY]?.get(refreshToken ?? "")?.(isTaken)
}
