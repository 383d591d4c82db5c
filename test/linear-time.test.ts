// Input that made a regular expression backtrack. Each case would then take far longer than a test
// may.

import type { IncomingMessage } from "node:http"

import { expect, test } from "vitest"

import { replaceValueAtPointer } from "../packages/gateway/src/moves/documents.ts"
import { withoutPasteMarks } from "../src/core/base/typed.ts"
import { matchDate } from "../src/core/oauth/dates.ts"
import { parseTokenImport } from "../src/core/oauth/import.ts"
import { forwardedHeaders } from "../src/io/http/headers.ts"
import { asMultiaddr } from "../src/io/wire/options/typed-address.ts"

const many = (text: string): string => text.repeat(2_000_000)

test("pasted text with many quotation marks", () => {
  expect(withoutPasteMarks(`${many('"')}x`)).toHaveLength(2_000_001)
})

test("a date with many zone names", () => {
  expect(matchDate(`2030-01-02T03:04Z${"[a]".repeat(60)} x`)).toBeNull()
})

test("imported tokens with many brackets", () => {
  expect(parseTokenImport(`[=${many("]")}`)).toMatchObject({ ok: false })
})

test("a `Connection` header with many spaces", () => {
  const message = { headers: { connection: `a${many(" ")}b` }, rawHeaders: [] }

  expect(forwardedHeaders(message as unknown as IncomingMessage)).toEqual([])
})

test("an address with many slashes", () => {
  expect(asMultiaddr(`a${many("/")}b`)).toHaveLength(2_000_002)
})

test("a program's file with many spaces", () => {
  const rest = `"note":"a${many(" ")}b"}`

  expect(
    replaceValueAtPointer(`{"token":"old",${rest}`, "/token", "new") === `{"token":"new",${rest}`,
  ).toBe(true)
})
