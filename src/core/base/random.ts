/**
 * The core takes its random numbers from a generator that the caller passes in. This file has a
 * seeded generator for tests and simulations, and functions that draw from any generator.
 */

/**
 * Returns a number from 0 up to, but not including, 1. An application passes the system's
 * generator, and the simulator a seeded one.
 */
export type Random = () => number

/**
 * A seeded generator (mulberry32). The same seed always gives the same numbers. Not for secrets.
 */
export function seededRandom(seed: number): Random {
  let state = seed >>> 0
  return () => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = state
    mixed = Math.imul(mixed ^ (mixed >>> 15), mixed | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4294967296
  }
}

/** A seed for {@link seededRandom}. The same text always gives the same seed (FNV-1a). */
export function seedOf(text: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  }
  return hash >>> 0
}

/** A number in [min, max). */
export function randomBetween(random: Random, min: number, max: number): number {
  return min + random() * (max - min)
}

/**
 * Returns the backoff after this many consecutive failures. Each one is twice as long as the one
 * before, up to `maxMs`. Half of it is random, so that many processes don't come back at the same
 * moment.
 */
export function retryPauseMs(
  random: Random,
  failures: number,
  firstMs: number,
  maxMs: number,
): number {
  const ms = Math.min(firstMs * 2 ** failures, maxMs)
  return randomBetween(random, ms / 2, ms)
}

/** An integer in [0, bound). */
export function randomIntBelow(random: Random, bound: number): number {
  return Math.floor(random() * bound)
}
