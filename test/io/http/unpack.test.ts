import { brotliCompressSync, constants, deflateSync, gzipSync, zstdCompressSync } from "node:zlib"

import { expect, test } from "vitest"

import { decompressBody } from "../../../src/io/http/unpack.ts"

const HEAD = '{"refresh_token":"next",'
const LONG = HEAD + Array.from({ length: 100_000 }, (_, at) => at).join()
const CODINGS = Object.entries({
  gzip: gzipSync(LONG),
  deflate: deflateSync(LONG),
  br: brotliCompressSync(LONG, { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } }),
  zstd: zstdCompressSync(LONG),
})
const headOf = (body: Uint8Array): string => Buffer.from(body).toString("utf8", 0, HEAD.length)

test.for(CODINGS)("the beginning of a body in %s is kept if it is too long", ([coding, packed]) => {
  const { body, error } = decompressBody(packed, coding, LONG.length - 1)

  expect(error).toMatchObject({ code: "TOO_LARGE" })
  expect(headOf(body)).toBe(HEAD)
})

test.for(CODINGS)("the beginning of a body in %s is kept if it is cut off", ([coding, packed]) => {
  expect(headOf(decompressBody(packed.subarray(0, -100), coding, LONG.length).body)).toBe(HEAD)
})

test.for(CODINGS)("a plain body that claims %s stays as it is", ([coding]) => {
  for (const body of [Buffer.from(HEAD), Buffer.from("access_token=a&refresh_token=next")])
    expect(decompressBody(body, coding, LONG.length)).toEqual({ body, error: null })
})
