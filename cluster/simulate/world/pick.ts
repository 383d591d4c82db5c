/** Draws one of several values. */

import { randomIntBelow, type Random } from "../../../src/core/base/random.ts"

export function pick<T>(random: Random, items: readonly T[]): T {
  const item = items[randomIntBelow(random, items.length)]
  if (item === undefined) throw new RangeError("nothing to pick from")
  return item
}
