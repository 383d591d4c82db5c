import { expect, onTestFinished, test, vi } from "vitest"

import { encodeEntry, encodeHardState } from "../../../src/io/storage/sqlite-rows.ts"

const entryWith = (data: Uint8Array): readonly unknown[] =>
  encodeEntry({ type: "app", index: 7, term: 3, id: "p", data })

const EMPTY_ENTRY_CRC = 3_011_632_452

test("rows have the checksums that 0.14.2 gives them", () => {
  const rows = [
    encodeHardState({ term: 3, votedFor: null }),
    encodeEntry({ type: "noop", index: 7, term: 3 }),
    entryWith(new Uint8Array(new ArrayBuffer(0))),
    entryWith(Uint8Array.of(0, 1, 255)),
    entryWith(new Uint8Array(5_000).fill(9)),
  ]

  expect(rows.map((row) => row.at(-1))).toEqual([
    3_829_969_040,
    381_550_028,
    EMPTY_ENTRY_CRC,
    1_430_409_285,
    1_364_571_246,
  ])
})

test("an empty column has the same checksum on Node 22, whose zlib starts again after it", () => {
  const zlib = process.getBuiltinModule("node:zlib")
  const { crc32 } = zlib
  const likeNode22 = vi
    .spyOn(zlib, "crc32")
    .mockImplementation((data, before) => (Buffer.byteLength(data) === 0 ? 0 : crc32(data, before)))
  onTestFinished(() => likeNode22.mockRestore())

  expect(entryWith(new Uint8Array()).at(-1)).toBe(EMPTY_ENTRY_CRC)
  expect(likeNode22).toHaveBeenCalled()
})
