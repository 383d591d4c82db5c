import * as fc from "fast-check"

/**
 * Generates any Unicode character. fast-check's own generator first visits all of them, which takes
 * seconds.
 */
export const CHARACTER: fc.Arbitrary<string> = fc
  .integer({ min: 0, max: 0x10ffff })
  .filter((code) => code < 0xd800 || code > 0xdfff)
  .map((code) => String.fromCodePoint(code))
