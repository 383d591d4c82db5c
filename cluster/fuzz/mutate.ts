/**
 * Makes slightly wrong input: bytes with a few changes, and values with one part replaced. The same
 * random numbers always give the same input.
 */

import { randomIntBelow, type Random } from "../../src/core/base/random.ts"

function pick<T>(random: Random, from: readonly T[]): T {
  const found = from[randomIntBelow(random, from.length)]
  if (found === undefined) throw new RangeError("nothing to pick from")
  return found
}

/** Numbers at which lengths and signs change their meaning. */
const EDGES = [0, 1, 0x7f, 0x80, 0x90, 0xc1, 0xc6, 0xdd, 0xdf, 0xfe, 0xff]

type Edit = (bytes: Uint8Array, at: number, random: Random) => Uint8Array

const splice = (bytes: Uint8Array, at: number, remove: number, put: Uint8Array): Uint8Array => {
  const rest = bytes.subarray(Math.min(bytes.length, at + remove))
  const whole = new Uint8Array(at + put.length + rest.length)
  whole.set(bytes.subarray(0, at))
  whole.set(put, at)
  whole.set(rest, at + put.length)
  return whole
}

const changed = (bytes: Uint8Array, at: number, to: number): Uint8Array => {
  // `slice` doesn't copy the bytes of a Buffer.
  const copy = new Uint8Array(bytes)
  copy[at] = to
  return copy
}

const EDITS: readonly Edit[] = [
  (bytes, at, random) => changed(bytes, at, (bytes[at] ?? 0) ^ (1 << randomIntBelow(random, 8))),
  (bytes, at, random) => changed(bytes, at, pick(random, EDGES)),
  (bytes, at) => bytes.slice(0, at),
  (bytes, at, random) => splice(bytes, at, 1 + randomIntBelow(random, 8), new Uint8Array()),
  (bytes, at, random) => {
    const twice = bytes.slice(at, at + 1 + randomIntBelow(random, 32))
    return splice(bytes, at, 0, twice)
  },
  (bytes, at, random) => {
    const noise = Uint8Array.from({ length: 1 + randomIntBelow(random, 8) }, () =>
      randomIntBelow(random, 256),
    )
    return splice(bytes, at, 0, noise)
  },
  // A length of four gigabytes.
  (bytes, at) => splice(bytes, at, 4, Uint8Array.of(0xff, 0xff, 0xff, 0xff)),
]

/** Makes one to four changes. */
export function mutateBytes(random: Random, sample: Uint8Array): Uint8Array {
  let bytes = sample
  for (let left = 1 + randomIntBelow(random, 4); left > 0; left -= 1) {
    bytes = pick(random, EDITS)(bytes, randomIntBelow(random, bytes.length + 1), random)
  }
  return bytes
}

/** Values that no schema expects. */
const ODD: readonly unknown[] = [
  null,
  true,
  -1,
  0.5,
  2 ** 53,
  Number.NaN,
  Number.POSITIVE_INFINITY,
  "",
  "__proto__",
  "\u0000\uD800",
  "x".repeat(300),
  new Uint8Array(),
  [],
  {},
  [[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]],
  Array.from({ length: 100 }, () => 0),
]

/**
 * This value takes longer to read than thousands of others, so it is used rarely. That is enough to
 * show what it costs.
 */
const LARGE = new Uint8Array(70_000)

const odd = (random: Random): unknown =>
  randomIntBelow(random, 2_000) === 0 ? LARGE : pick(random, ODD)

type Parts = Readonly<Record<string, unknown>>

/** Returns a copy in which one part is replaced, removed or doubled. */
export function mutateValue(random: Random, value: unknown): unknown {
  if (randomIntBelow(random, 4) === 0) return odd(random)
  if (Array.isArray(value) && value.length > 0) {
    const at = randomIntBelow(random, value.length)
    const items: readonly unknown[] = value
    return randomIntBelow(random, 5) === 0
      ? [...items, items[at]]
      : items.map((item, index) => (index === at ? mutateValue(random, item) : item))
  }
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) {
    return odd(random)
  }
  const parts = value as Parts
  const keys = Object.keys(parts)
  if (keys.length === 0) return { odd: odd(random) }
  const key = pick(random, keys)
  switch (randomIntBelow(random, 6)) {
    case 0: {
      const { [key]: _, ...rest } = parts
      return rest
    }
    case 1:
      return { ...parts, [`${key}2`]: parts[key] }
    default:
      return { ...parts, [key]: mutateValue(random, parts[key]) }
  }
}
