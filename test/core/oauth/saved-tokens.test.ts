import { expect, test } from "vitest"

import { savedNames } from "../../../src/core/oauth/saved-tokens.ts"

test("prefixed fields belong to the login only if the caller gives their prefix", () => {
  const saved = { MY_TOKEN: "a", MY_REFRESH_TOKEN: "r", MY_EXPIRY: 1, OTHER_EXPIRY: 2 }

  expect(savedNames(saved)).toMatchObject({ access: undefined, refresh: undefined, expiry: [] })
  expect(savedNames(saved, {}, "my")).toMatchObject({
    access: "MY_TOKEN",
    refresh: "MY_REFRESH_TOKEN",
    expiry: ["MY_EXPIRY"],
  })
})

test.each(["IssuedUtc", "iat", "issue_time", "fetchedAt", "token_created_at", "last_refreshed"])(
  "%s is the issue time, unless its value is no time",
  (name) => {
    for (const time of ["2026-03-14T09:26:53Z", 1_773_480_413])
      expect(savedNames({ [name]: time }).issued).toEqual([name])
    for (const other of [true, 3, "yes"]) expect(savedNames({ [name]: other }).issued).toEqual([])
  },
)

test("the dates of an account are not taken for certain issue times", () => {
  const time = "2026-03-14T09:26:53Z"
  const saved = { expires_in: 60, Issued: time, created: time, updated_at: time }

  expect(savedNames(saved)).toMatchObject({ issued: ["Issued"], dated: ["created", "updated_at"] })
})
