import * as fc from "fast-check"
import { expect, test } from "vitest"

import {
  answerGuess,
  codeText,
  type ConnectionKeys,
  startGuess,
  looksLikeCode,
  newSecret,
  parseCode,
} from "../../../src/io/crypto/short-code.ts"
import { thrownBy } from "../../../cluster/simulate/suites/runner.ts"

const ENDS: ConnectionKeys = {
  inviter: new Uint8Array(32).fill(1),
  newcomer: new Uint8Array(32).fill(2),
}
const code = fc.record({
  address: fc.tuple(fc.ipV4(), fc.nat(65_535)).map(([host, port]) => `/ip4/${host}/tcp/${port}`),
  secret: fc.nat(2 ** 25 - 1),
})

test("a pairing code is accepted in lower case, with spaces, and with O and L for 0 and 1", async () => {
  await fc.assert(
    fc.property(code, (given) => {
      const text = codeText(given) ?? ""
      const heard = text
        .toLowerCase()
        .replaceAll("-", " ")
        .replaceAll("0", "o")
        .replaceAll("1", "l")

      expect(text).toMatch(/^(?:[0-9A-HJKMNP-TV-Z]{4}-){3}[0-9A-HJKMNP-TV-Z]{4}$/)
      expect(parseCode(text)).toEqual(given)
      expect(parseCode(heard)).toEqual(given)
    }),
  )
})

test("a pairing code is made for an IPv4 address only", () => {
  expect(codeText({ address: "/ip6/::1/tcp/1", secret: 1 })).toBeNull()
})

test("a misread letter of a pairing code is nearly always noticed before anything is sent", () => {
  const text = codeText({ address: "/ip4/192.168.1.20/tcp/41234", secret: 9_999_999 }) ?? ""
  const wrong = text.split("").flatMap((letter, at) =>
    letter === "-"
      ? []
      : "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
          .split("")
          .filter((other) => other !== letter)
          .map((other) => text.slice(0, at) + other + text.slice(at + 1)),
  )
  const noticed = wrong.filter((one) => thrownByOrNull(() => parseCode(one)) === "BAD_TICKET")

  expect(noticed.length / wrong.length).toBeGreaterThan(0.97)
  expect(thrownBy(() => parseCode("ABCD-EFGH-JKMN-PQRU"))).toBe("BAD_TICKET")
})

function thrownByOrNull(run: () => unknown): unknown {
  try {
    run()
    return null
  } catch (error) {
    return (error as { code?: unknown }).code
  }
}

test("a pairing code is read with the marks and the command that people paste with it", () => {
  const given = { address: "/ip4/192.168.1.20/tcp/41234", secret: 9_999_999 }
  const text = codeText(given) ?? ""

  for (const pasted of [
    text.replaceAll("-", "."),
    text.replaceAll("-", " \u2013 "),
    `\u201c${text}\u201d`,
    `quorate join ${text}\n`,
    text.replaceAll(/[A-Z0-9]/g, (letter) => String.fromCharCode(letter.charCodeAt(0) + 0xfee0)),
  ]) {
    expect(looksLikeCode(pasted)).toBe(true)
    expect(parseCode(pasted)).toEqual(given)
  }
})

test("a pairing code that is too short or too long is rejected, and the error says by how many letters", () => {
  expect(() => parseCode("ABCD-EFGH-JKMN-PQR")).toThrow(
    "the code has 15 letters, not 16: 1 missing",
  )
  expect(() => parseCode("ABCD-EFGH-JKMN-PQRSS")).toThrow("1 too many")
})

test.each([
  ["ABCD-EFGH-JKMN-PQRS", true],
  ["ABCD-EFGH-JKMN-PQR", true],
  ["ABCD-EFGH-JKMN-PQRSS", true],
  ["abcd efgh jkmn pqrs", true],
  ["QUORATE1ABCDEFGHIJKL", false],
  ["", false],
])("%j is recognised as a pairing code: %s", (text, looks) => {
  expect(looksLikeCode(text)).toBe(looks)
})

test("two devices with the same pairing code accept each other", async () => {
  const secret = newSecret()
  const guess = await startGuess(secret, ENDS)

  const challenged = await answerGuess(secret, guess.guess, ENDS)
  const proof = guess.proof(challenged?.answer ?? "")

  expect(proof).not.toBeNull()
  expect(challenged?.proves(proof ?? "")).toBe(true)
})

test.each([
  ["another code", 2, ENDS],
  // Each device is connected to the attacker instead of to the other device. The proofs include the
  // keys of both ends, so they don't match.
  ["an attacker between them", 1, { ...ENDS, newcomer: new Uint8Array(32).fill(3) }],
])("two pairing devices do not accept each other with %s", async (_, secret, ends) => {
  const guess = await startGuess(secret, ends)

  const challenged = await answerGuess(1, guess.guess, ENDS)

  expect(guess.proof(challenged?.answer ?? "")).toBeNull()
  expect(challenged?.proves("A".repeat(86))).toBe(false)
})

test("a malformed guess of a pairing code gets no response", async () => {
  expect(await answerGuess(1, "", ENDS)).toBeNull()
  expect(await answerGuess(1, "x".repeat(128), ENDS)).toBeNull()
})
