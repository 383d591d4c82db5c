import * as fc from "fast-check"
import { expect, test } from "vitest"
import {
  encodeFrame,
  FRAME_BYTES_MAX,
  FrameDecoder,
  framePackedBytes,
} from "../../../src/io/wire/frame.ts"
import { pack, unpack } from "../../../src/io/wire/pack.ts"
import { CHARACTER } from "../../helpers/character.ts"
import { hasNoUntypedError, damagedCopies, frameErrorOf } from "./fuzz.ts"

const plain = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: "small", maxDepth: 6 },
    fc.constant(null),
    fc.boolean(),
    fc.maxSafeInteger(),
    fc.double({ noNaN: true }).map((number) => (Object.is(number, -0) ? 0 : number)),
    fc.string({ unit: CHARACTER, maxLength: 50 }),
    fc.uint8Array({ maxLength: 300 }),
    fc.array(tie("value"), { maxLength: 20 }),
    fc
      .dictionary(fc.string({ maxLength: 8 }), tie("value"), { noNullPrototype: true })
      .filter((map) => !Object.hasOwn(map, "__proto__")),
  ),
})).value

test("frames are decoded as they were encoded, however the stream is cut", async () => {
  await fc.assert(
    fc.property(
      fc.array(plain, { maxLength: 5 }),
      fc.integer({ min: 1, max: 40 }),
      (sent, size) => {
        const stream = Buffer.concat(sent.map(encodeFrame))
        const decoder = new FrameDecoder()
        const received: unknown[] = []

        for (let at = 0; at < stream.length; at += size) {
          received.push(...decoder.push(stream.subarray(at, at + size)))
        }

        expect(received).toEqual(sent)
        expect(decoder.push(encodeFrame("next"))).toEqual(["next"])
      },
    ),
  )
})

test("a decoded value does not share memory with what was received", () => {
  const received = encodeFrame({ data: Uint8Array.of(1, 2, 3) })

  const [value] = new FrameDecoder().push(received)
  received.fill(0)

  expect(value).toEqual({ data: Uint8Array.of(1, 2, 3) })
})

test("a frame that announces more than the limit is rejected before its content arrives", () => {
  const header = new Uint8Array(4)
  new DataView(header.buffer).setUint32(0, FRAME_BYTES_MAX + 1)

  expect(frameErrorOf(() => new FrameDecoder().push(header)).reason).toBe("too-long")
  expect(frameErrorOf(() => framePackedBytes(new Uint8Array(FRAME_BYTES_MAX + 1))).reason).toBe(
    "too-long",
  )
})

test("a frame of the greatest length is accepted", () => {
  const value = new Uint8Array(FRAME_BYTES_MAX - 5)

  expect(new FrameDecoder().push(encodeFrame(value))).toEqual([value])
})

test("an empty frame is rejected", () => {
  expect(frameErrorOf(() => new FrameDecoder().push(new Uint8Array(4))).reason).toBe("empty")
})

test("a frame decoder that failed rejects all later frames", () => {
  const decoder = new FrameDecoder()
  frameErrorOf(() => decoder.push(framePackedBytes(Uint8Array.of(0xc1))))

  expect(frameErrorOf(() => decoder.push(encodeFrame(1))).reason).toBe("not-plain")
})

test("a frame that was cut off leaves the decoder waiting for its end", () => {
  const decoder = new FrameDecoder()
  const frame = encodeFrame("hello")

  expect(decoder.push(frame.subarray(0, 7))).toEqual([])
  expect(decoder.push(frame.subarray(7))).toEqual(["hello"])
})

test.each([
  ["a nest of arrays", new Uint8Array(20_000).fill(0x91), "too-deep"],
  [
    "a nest of maps",
    Buffer.concat(Array<Buffer>(40).fill(Buffer.from("81a161", "hex"))),
    "too-deep",
  ],
  ["an array that claims four thousand million", Buffer.from("ddffffffff", "hex"), "malformed"],
  ["a string longer than the frame", Buffer.from("db7fffffff41", "hex"), "malformed"],
  ["a record extension", Buffer.from("d47240", "hex"), "not-plain"],
  ["a date extension", Buffer.from("d6ff00000000", "hex"), "not-plain"],
  ["a number as key", Buffer.from("810102", "hex"), "not-plain"],
  ["bytes after the value", Buffer.from("0102", "hex"), "malformed"],
  [
    "too many values",
    Buffer.concat([Buffer.from("dd00013880", "hex"), Buffer.alloc(80_000)]),
    "too-many",
  ],
])("a frame with %s is rejected", (_, bytes, reason) => {
  expect(frameErrorOf(() => unpack(bytes)).reason).toBe(reason)
})

test("a key named __proto__ in a frame does not change a prototype", () => {
  const bytes = Buffer.from("81a95f5f70726f746f5f5f81a16101", "hex")

  const value = unpack(bytes)

  expect(Object.getPrototypeOf(value)).toBe(Object.prototype)
  expect(value).not.toHaveProperty("a")
})

test("any damaged frame fails with a typed error", async () => {
  const samples = [
    pack({ a: [1, "x", null, Uint8Array.of(1)], b: { c: 2 ** 40 } }),
    encodeFrame([1, 2]),
  ]
  await fc.assert(
    fc.property(damagedCopies(samples), fc.integer({ min: 1, max: 9 }), (bytes, size) => {
      const decoder = new FrameDecoder()
      const read = [
        () => unpack(bytes),
        () => {
          for (let at = 0; at < bytes.length; at += size)
            decoder.push(bytes.subarray(at, at + size))
        },
      ]
      for (const run of read) {
        expect(hasNoUntypedError(() => run())).toBe(true)
      }
    }),
    { numRuns: 2_000 },
  )
})
