import { expect, test } from "vitest"

import { idTokenEndMs } from "../../../src/core/time/token-dates.ts"

const jwt = (claims: object): string =>
  ["e30", Buffer.from(JSON.stringify(claims)).toString("base64url"), "c2ln"].join(".")
const ISSUED_MS = 1_800_000_000_000
const HOUR_MS = 3_600_000
const idToken = jwt({ iat: ISSUED_MS / 1_000, exp: (ISSUED_MS + HOUR_MS) / 1_000 })
const NO_ERRORS = { pairErrorMs: 0, disputedMs: 0 }

test.for([
  ["at its `exp`", { idToken }, NO_ERRORS, HOUR_MS],
  [
    "earlier by the doubt about its pair's date",
    { idToken },
    { ...NO_ERRORS, pairErrorMs: 7 },
    HOUR_MS - 7,
  ],
  [
    "earlier by the doubt about the server's time",
    { idToken },
    { ...NO_ERRORS, disputedMs: 9 },
    HOUR_MS - 9,
  ],
  ["when an earlier pair says so", { idToken, idTokenEndsAtMs: ISSUED_MS + 5 }, NO_ERRORS, 5],
] as const)("an ID token expires %s", ([, token, errors, lifeMs]) => {
  expect(idTokenEndMs(token, ISSUED_MS, errors)).toBe(ISSUED_MS + lifeMs)
})

test("an ID token that can't be read has expired", () => {
  expect(idTokenEndMs({ idToken: "opaque" }, ISSUED_MS, NO_ERRORS)).toBe(0)
})
