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
