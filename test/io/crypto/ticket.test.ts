import { randomBytes } from "node:crypto"

import * as fc from "fast-check"
import { expect, test } from "vitest"

import { memberKeyOf } from "../../../src/io/crypto/member-key.ts"
import { parseTicket, type Ticket, ticketKey, ticketText } from "../../../src/io/crypto/ticket.ts"
import { urlForTicket } from "../../../src/io/wire/options/witness-url.ts"
import { thrownBy } from "../../../cluster/simulate/suites/runner.ts"

const address = fc.oneof(
  fc.tuple(fc.ipV4(), fc.nat(65_535)).map(([host, port]) => `/ip4/${host}/tcp/${port}`),
  fc.tuple(fc.ipV6(), fc.nat(65_535)).map(([host, port]) => `/ip6/${host}/tcp/${port}`),
  fc.nat(65_535).map((port) => `/dns/desk.example/tcp/${port}`),
)
const ticket: fc.Arbitrary<Ticket> = fc.record({
  inviter: fc.uint8Array({ minLength: 32, maxLength: 32 }).map(memberKeyOf),
  secret: fc.uint8Array({ minLength: 16, maxLength: 16 }),
  expiresAtMs: fc.nat(0xffff_ffff).map((seconds) => seconds * 1_000),
  addresses: fc.array(
    address.filter((one) => !/\/(?:0\.0\.0\.0|::)\//.test(one)),
    { minLength: 1, maxLength: 8 },
  ),
})
const ONE: Ticket = {
  inviter: memberKeyOf(new Uint8Array(32).fill(7)),
  secret: new Uint8Array(16).fill(9),
  expiresAtMs: 1_800_000_000_000,
  addresses: ["/ip4/192.0.2.7/tcp/4001"],
}

test("a ticket is read however it was copied", async () => {
  await fc.assert(
    fc.property(ticket, fc.nat(400), (given, at) => {
      const text = ticketText(given)
      const copied = ` ${text.slice(0, at)}\r\n  ${text.slice(at).toLowerCase()}\n`

      expect(parseTicket(text)).toEqual(given)
      expect(parseTicket(copied)).toEqual(given)
    }),
  )
})

test.each(["/ip4/0.0.0.0/tcp/4001", "/ip6/::/tcp/4001"])(
  "the listen address %s takes the last of a ticket's eight places",
  (listen) => {
    const addresses = Array.from({ length: 9 }, (_, at) => `/ip4/192.0.2.${at}/tcp/1`)

    const read = parseTicket(ticketText({ ...ONE, addresses, listen }))

    expect(read).toEqual({ ...ONE, addresses: addresses.slice(0, 7), listen })
  },
)

test("a ticket is read with the marks and the command that people paste with it", () => {
  const text = ticketText(ONE)

  for (const pasted of [
    `"${text}"`,
    `\u201c${text}\u201d`,
    `quorate join ${text}`,
    `> ${text}\u200b`,
  ]) {
    expect(parseTicket(pasted)).toEqual(ONE)
  }
})

test("an ordinary ticket is one word of 112 characters at most", () => {
  const text = ticketText(ONE)

  expect(text).toMatch(/^QUORATE1[A-Z2-7]+$/)
  expect(text.length).toBeLessThanOrEqual(112)
})

test("a ticket with a changed, lost or doubled character is rejected", () => {
  const text = ticketText(ONE)
  for (let at = 0; at < text.length; at += 1) {
    const [before, letter = "", after] = [text.slice(0, at), text[at], text.slice(at + 1)]
    for (const put of [letter === "B" ? "C" : "B", "", letter + letter]) {
      expect(thrownBy(() => parseTicket(before + put + after))).toBe("BAD_TICKET")
    }
  }
})

test("a text that is not a ticket is rejected, and the error does not quote it", async () => {
  const junk = fc.oneof(
    fc.string({ maxLength: 99 }),
    fc.base64String({ maxLength: 300 }).map((text) => `QUORATE1${text}`),
    fc
      .uint8Array({ maxLength: 300 })
      .map((bytes) => `quorate1${Buffer.from(bytes).toString("hex")}`),
  )
  await fc.assert(
    fc.property(junk, (text) => {
      expect(thrownBy(() => parseTicket(text))).toBe("BAD_TICKET")
    }),
  )
})

const later = ticketText(ONE).replace("QUORATE1", "QUORATE3")
const part = ticketText(ONE).slice(0, -8)

test.each([
  ["nothing", "", "this isn't a ticket, because tickets begin with QUORATE1"],
  ["a token", "eyJhbGciOi.secret", "this isn't a ticket, because tickets begin with QUORATE1"],
  ["a file", "x".repeat(5_000), "this isn't a ticket, because it is too long"],
  ["one of a later version", later, "the ticket was made by a newer quorate"],
  ["a part of one", part, "the ticket is damaged, because a part is missing or was changed"],
])("the error says what is wrong with a text that is no valid ticket: %s", (_, text, message) => {
  expect(() => parseTicket(text)).toThrow(message)
})

test("a ticket's key depends on its secret only", () => {
  const [a, b] = [randomBytes(16), randomBytes(16)]

  expect(ticketKey(a)).toEqual(ticketKey(Uint8Array.from(a)))
  expect(ticketKey(a).publicKey).not.toEqual(ticketKey(b).publicKey)
})

test("a ticket with an incomplete address is rejected although its checksum fits", () => {
  const text = ticketText({ ...ONE, addresses: [...ONE.addresses, "/ip4"] })

  expect(thrownBy(() => parseTicket(text))).toBe("BAD_TICKET")
})

test.each([[[]], [ONE.addresses]])(
  "a ticket that names a storage has version 2: %j",
  (addresses) => {
    const named = { ...ONE, addresses, storage: "git@example.com:me/quorate.git" }
    const text = ticketText(named)

    expect(text).toMatch(/^QUORATE2/)
    expect(parseTicket(text)).toEqual(named)
    expect(() => parseTicket(text.replace("QUORATE2", "QUORATE1"))).toThrow("damaged")
  },
)

test.each([
  ["git@example.com:me/q.git", "git@example.com:me/q.git"],
  ["ssh://git@example.com:2222/q.git", "ssh://git@example.com:2222/q.git"],
  ["https://TOKEN@example.com/q.git?token=TOKEN#TOKEN", "https://example.com/q.git"],
  ["s3://bucket/q?region=auto", "s3://bucket/q?region=auto"],
  ["s3://bucket/q?endpoint=https://example.com", "s3://bucket/q?endpoint=https://example.com"],
  ["s3://bucket/q?endpoint=https://example.com/?token=TOKEN", null],
  ["s3://bucket/q?endpoint=http://127.0.0.1:9000", null],
  ["https://LOCALHOST/q.git", null],
  ["git@localhost:q.git", null],
  ["ssh://[::1]/q.git", null],
  ["/srv/q.git", null],
  ["file:///srv/q.git", null],
  ["ext::true", null],
  ["git@example.com:q\u202E.git", null],
])("a ticket names the storage %s as %s", (url, named) => {
  expect(urlForTicket(url)).toBe(named)
})
