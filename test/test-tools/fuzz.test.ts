import { describe, expect, test } from "vitest"

import { feed, tallyOf } from "../../cluster/fuzz/run.ts"
import { type Surface, SURFACES } from "../../cluster/fuzz/surfaces.ts"
import { seededRandom } from "../../src/core/base/random.ts"

const INPUTS = 500

describe("damaged input", () => {
  test.each(SURFACES.map((surface) => [surface.name, surface] as const))(
    "damaged %s are either read or rejected with a typed error",
    (_, surface) => {
      const tally = tallyOf(surface)

      feed(surface, INPUTS, seededRandom(7), tally)

      expect(tally.faults).toEqual([])
      // The damage is neither so heavy that all input is rejected, nor so light that all is still
      // accepted.
      expect(tally.accepted).toBeGreaterThan(0)
      expect(tally.accepted).toBeLessThan(INPUTS / 2)
    },
  )

  test("the fuzzer finds a parser that throws an untyped error, and shows the input that caused it", () => {
    const careless: Surface = {
      name: "careless",
      values: [{ list: [1] }],
      bytes: [Buffer.from('{"list":[1]}')],
      pack: (value) => Buffer.from(JSON.stringify(value) ?? "null"),
      feed: (bytes) => (JSON.parse(Buffer.from(bytes).toString()) as { list: [] }).list.length > 0,
    }
    const tally = tallyOf(careless)

    feed(careless, INPUTS, seededRandom(7), tally)

    const [fault] = tally.faults
    expect(tally.faults).toHaveLength(5)
    expect(() => careless.feed(fault?.input ?? new Uint8Array())).toThrow(/./)
  })
})
