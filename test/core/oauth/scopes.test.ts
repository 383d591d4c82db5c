import { expect, test } from "vitest"

import { unrequestedScope } from "../../../src/core/oauth/scopes.ts"

test.each([
  ["an added scope", "mail files", "mail", "mail", "files"],
  ["another order", "files mail", "mail files", null, undefined],
  ["a scope that the user declined", "mail files", "mail files", "mail", undefined],
  ["a scope that the server granted unasked", "mail files", "mail", "mail files", undefined],
  ["commas in the response", "repo gist", null, "gist,repo", undefined],
  ["no wanted scope", null, "mail", "mail", undefined],
  ["repeats and spaces", " files  chat files ", "mail", null, "files chat"],
  ["another case", "Mail", "mail", "mail", "Mail"],
])("the scope that needs a new login, with %s", (_, wanted, requested, granted, expected) => {
  expect(unrequestedScope(wanted, { requested, granted })).toBe(expected)
})
