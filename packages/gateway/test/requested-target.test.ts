import { expect, test } from "vitest"

import { requestsNarrowerScope, targetForRequest } from "../src/requested-target.ts"

const mail = { scope: "imap smtp" }
const calendar = { scope: "calendar" }
const notes = { resource: "https://notes.example" }
const photos = { audience: "photos", scope: "read" }

test.each([
  ["no scope", {}, { targets: [calendar] }, null],
  [
    "a scope that is a target of the login",
    { scope: "calendar" },
    { targets: [calendar] },
    calendar,
  ],
  [
    "the same with offline_access",
    { scope: "offline_access calendar" },
    { targets: [calendar] },
    calendar,
  ],
  ["a part of what the first token allows", { scope: "imap" }, { targets: [mail] }, null],
  ["a part of a target that the first token lacks", { scope: "smtp" }, { targets: [mail] }, mail],
  ["an unknown scope", { scope: "other" }, { targets: [calendar] }, null],
  [
    "an API that the login names",
    { resource: notes.resource },
    { target: photos, targets: [notes] },
    notes,
  ],
  [
    "the API of the first token",
    { audience: "photos" },
    { target: photos, targets: [notes] },
    null,
  ],
  [
    "an API that the login does not name",
    { resource: "https://x.example" },
    { targets: [notes] },
    "unknown",
  ],
  [
    "an API, where the login names none",
    { resource: "https://x.example" },
    { targets: [mail] },
    null,
  ],
] as const)("a program that asks for %s gets the right token", (_, form, facts, expected) => {
  expect(targetForRequest(form, facts, "imap openid")).toEqual(expected)
})

test("only a program that asks for less than the token allows gets no scope in the response", () => {
  expect(requestsNarrowerScope({ scope: "openid" }, "openid imap")).toBe(true)
  expect(requestsNarrowerScope({ scope: "imap openid" }, "openid imap")).toBe(false)
  expect(requestsNarrowerScope({ scope: "openid other" }, "openid imap")).toBe(false)
  expect(requestsNarrowerScope({}, "openid imap")).toBe(false)
})
