/** Fuzzes a decoder, and keeps the input of each fault so that it can become a test. */

import { randomIntBelow, type Random } from "../../src/core/base/random.ts"
import { mutateBytes, mutateValue } from "./mutate.ts"
import type { Surface } from "./surfaces.ts"

/** An input that takes longer than this counts as a fault, in ms. */
export const SLOW_MS = 100
/** Inputs that take longer than this are measured again, which costs more than most inputs. */
const SUSPICIOUS_MS = 2
/** Further faults of the same decoder would show nothing new. */
const FAULTS_MAX = 5

export interface Fault {
  readonly problem: string
  readonly input: Uint8Array
}

export interface Tally {
  readonly surface: string
  inputs: number
  accepted: number
  slowestMs: number
  /** The time for all inputs together. */
  tookMs: number
  readonly faults: Fault[]
}

export function tallyOf({ name }: Surface): Tally {
  return { surface: name, inputs: 0, accepted: 0, slowestMs: 0, tookMs: 0, faults: [] }
}

/** Feeds this many inputs to the decoder. */
export function feed(surface: Surface, inputs: number, random: Random, tally: Tally): void {
  const startedMs = performance.now()
  for (let left = inputs; left > 0 && tally.faults.length < FAULTS_MAX; left -= 1) {
    const input = inputFor(surface, random)
    tally.inputs += 1
    try {
      const beganMs = performance.now()
      if (surface.feed(input)) tally.accepted += 1
      const tookMs = performance.now() - beganMs
      if (tookMs > Math.max(tally.slowestMs, SUSPICIOUS_MS)) {
        tally.slowestMs = Math.max(tally.slowestMs, Math.min(tookMs, again(surface, input)))
      }
    } catch {
      tally.faults.push({ problem: problemWith(surface, input), input })
    }
  }
  tally.tookMs += performance.now() - startedMs
}

/**
 * Returns the error with its stack. The search itself runs without stacks, because most inputs are
 * rejected by an error.
 */
function problemWith(surface: Surface, input: Uint8Array): string {
  const limit = Error.stackTraceLimit
  Error.stackTraceLimit = 20
  try {
    surface.feed(input)
    return "it failed once, and not again"
  } catch (error) {
    return error instanceof Error ? (error.stack ?? error.message) : "thrown"
  } finally {
    Error.stackTraceLimit = limit
  }
}

/**
 * Measures the processor's time in ms, so that other programs on the machine don't count. Repeats
 * the call, so that the compiler's work in the first one doesn't count either.
 */
function again(surface: Surface, input: Uint8Array): number {
  const times = [1, 2, 3].map(() => {
    const before = process.threadCpuUsage()
    surface.feed(input)
    const { system, user } = process.threadCpuUsage(before)
    return (system + user) / 1_000
  })
  return Math.min(...times)
}

function inputFor(surface: Surface, random: Random): Uint8Array {
  const packed = changedOf(surface, random)
  const { wrap } = surface
  if (wrap === undefined) return packed
  try {
    const whole = wrap(packed)
    return randomIntBelow(random, 16) === 0 ? mutateBytes(random, whole) : whole
  } catch {
    return packed
  }
}

function changedOf({ bytes, pack, values }: Surface, random: Random): Uint8Array {
  const at = randomIntBelow(random, values.length + bytes.length)
  const value = values[at]
  if (at < values.length) {
    try {
      const packed = pack(mutateValue(random, value))
      return randomIntBelow(random, 4) === 0 ? mutateBytes(random, packed) : packed
    } catch {
      // Our encoder can't write this value, but others could, so change the bytes instead.
    }
  }
  return mutateBytes(random, bytes[randomIntBelow(random, bytes.length)] ?? new Uint8Array())
}
