import { expect, test } from "vitest"

import { parseClientSecret } from "../../../src/core/oauth/client-secret.ts"

test.each([
  "s3cret\n",
  '"s3cret"',
  "# my client\ns3cret",
  "client_secret=s3cret",
  "SESSION_SECRET=other\nOAUTH_CLIENT_SECRET='s3cret'",
  "GITHUB_ID=app\nGITHUB_SECRET=s3cret\nCOOKIE_SECRET=other",
  "APP_CLIENT_ID=app\nAPP_SECRET=s3cret",
  "secret=s3cret",
  '{"web":{"client_id":"app","client_secret":"s3cret","redirect_uris":["a"],"none":null}}',
])("the client secret is found in %j", (file) => {
  expect(parseClientSecret(file)).toEqual({ ok: true, value: "s3cret" })
})

test.each([
  [" \n", "is empty"],
  ['{"client_secret": ', "is not valid JSON"],
  ["SESSION_SECRET=s3cret\nPORT=1", "has no client secret"],
  ["secret=s3cret\nport=1", "has no client secret"],
  ["A_CLIENT_SECRET=s3cret\nB_CLIENT_SECRET=other", "more than one client secret"],
  ['client_secret="s3cret', "quotation mark"],
  ['{"client_secret":7}', "is not a string"],
  ["client_secret=${SECRET}", "placeholder"],
  ["s3cret\ufffd", "UTF-8"],
  [String.raw`{"client_secret":"s3cret\nmore"}`, "line break"],
])("%j is rejected without quoting the secret", (file, problem) => {
  const parsed = parseClientSecret(file)

  expect(parsed).toMatchObject({ ok: false, problem: expect.stringContaining(problem) })
  expect(JSON.stringify(parsed)).not.toContain("s3cret")
})
