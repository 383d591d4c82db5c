/**
 * Helpers for fuzz tests: they damage valid bytes, and check that decoding fails with the typed
 * error.
 */

import * as fc from "fast-check"
import { FrameError } from "../../../src/io/wire/errors.ts"

/** Returns the FrameError that `run` throws. The test fails if it throws another error or none. */
export function frameErrorOf(run: () => unknown): FrameError {
  try {
    run()
  } catch (error) {
    if (error instanceof FrameError) return error
    throw error
  }
  throw new Error("it was not refused")
}

/** Returns true if `run` succeeds or throws a FrameError. Any other error is thrown again. */
export function hasNoUntypedError(run: () => unknown): boolean {
  try {
    run()
    return true
  } catch (error) {
    if (error instanceof FrameError) return true
    throw error
  }
}

/**
 * Generates arbitrary bytes, and copies of the samples in which bytes are changed, removed,
 * repeated or inserted.
 */
export function damagedCopies(samples: readonly Uint8Array[]): fc.Arbitrary<Uint8Array> {
  const edit = fc.record({
    at: fc.double({ min: 0, max: 1, noNaN: true }),
    remove: fc.nat(3),
    insert: fc.uint8Array({ maxLength: 6 }),
  })
  const edited = fc
    .tuple(fc.constantFrom(...samples), fc.array(edit, { minLength: 1, maxLength: 4 }))
    .map(([sample, edits]) => {
      let bytes = [...sample]
      for (const { at, remove, insert } of edits) {
        const from = Math.floor(at * bytes.length)
        bytes = [...bytes.slice(0, from), ...insert, ...bytes.slice(from + remove)]
      }
      return Uint8Array.from(bytes)
    })
  return fc.oneof({ weight: 4, arbitrary: edited }, fc.uint8Array({ maxLength: 300 }))
}
