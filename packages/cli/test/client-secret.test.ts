import { expect, test } from "vitest"

import { parseClientSecret } from "../src/client-secret.ts"

test.each([
  "s3cret\n",
  '"s3cret"',
  "# my client\ns3cret",
  "client_secret=s3cret",
  "SESSION_SECRET=other\nOAUTH_CLIENT_SECRET='s3cret'",
  "GITHUB_ID=app\nGITHUB_SECRET=s3cret\nCOOKIE_SECRET=other",
  "APP_CLIENT_ID=app\nAPP_SECRET=s3cret",
  "secret=s3cret",
  "CLIENT_ID=app\nOAUTH_CLIENT_SECRET=s3cret",
  "GITHUB_ID=app\nGITHUB_SECRET=s3cret\nGOOGLE_CLIENT_ID=123\nGOOGLE_CLIENT_SECRET=other",
  "[a]\nclient_id=123\nclient_secret=other\n[b]\nclient_id=app\nclient_secret=s3cret",
  '{"id":7,"clientId":"app","secret":"s3cret","paypal":{"client_id":"1","client_secret":"other"}}',
  '{"web":{"client_id":"app","client_secret":"s3cret","redirect_uris":["a"],"none":null}}',
  "NEXT_PUBLIC_SPOTIFY_CLIENT_ID=app\nSPOTIFY_CLIENT_SECRET=s3cret",
  "VITE_A_CLIENT_ID=app\nA_CLIENT_SECRET=s3cret\nVITE_B_CLIENT_ID=123\nB_CLIENT_SECRET=other",
  "AZURE_APP_ID=app\nAZURE_CLIENT_SECRET=s3cret\nSESSION_SECRET=other",
  "CLIENT_ID=${APP_ID}\nCLIENT_SECRET=s3cret",
  "client_id: !env APP_ID\nclient_secret: s3cret",
  "CLIENT_ID=<your client ID>\nCLIENT_SECRET=s3cret",
  "GITHUB_ID=$APP_ID\nGITHUB_SECRET=s3cret",
  "PUBLIC_ID=7\nCLIENT_SECRET=s3cret",
  "CLIENT_ID=APP\nCLIENT_SECRET=s3cret",
  "GITHUB_ID=4711\nGITHUB_CLIENT_ID=app\nGITHUB_CLIENT_SECRET=s3cret",
  "[app]\nclient_id=app\n[secrets]\nclient_secret=s3cret",
  '{"clientId":"app","credentials":{"clientSecret":"s3cret"}}',
])("the client secret is found in %j", (file) => {
  expect(parseClientSecret(file, "app")).toEqual({ ok: true, value: "s3cret" })
})

test.each([
  [" \n", "is empty"],
  ['{"client_secret": ', "is not valid JSON"],
  ["SESSION_SECRET=s3cret\nPORT=1", "has no client secret"],
  ["secret=s3cret\nport=1", "has no client secret"],
  ["client_id=123\nclient_secret=s3cret", "for this client ID"],
  ["APP_CLIENT_ID=app\nAPP_CLIENT_SECRET=\nPAYPAL_CLIENT_SECRET=s3cret", "for this client ID"],
  ["CLIENT_ID=app\nPAYMENTS_KEY_ID=123\nPAYMENTS_KEY_SECRET=s3cret", "for this client ID"],
  ['{"client_id":"app","paypal":{"client_id":1,"client_secret":"s3cret"}}', "for this client ID"],
  ["CLIENT_ID=app\nVITE_PAYPAL_CLIENT_ID=1\nPAYPAL_CLIENT_SECRET=s3cret", "for this client ID"],
  ["CLIENT_ID=app\nA_CLIENT_SECRET=s3cret\nB_CLIENT_SECRET=other", "more than one client secret"],
  ["A_CLIENT_SECRET=s3cret\nB_CLIENT_SECRET=other", "more than one client secret"],
  ['client_secret="s3cret', "quotation mark"],
  ['{"client_secret":7}', "is not a string"],
  ["client_secret=${SECRET}", "placeholder"],
  ["s3cret\ufffd", "UTF-8"],
  [String.raw`{"client_secret":"s3cret\nmore"}`, "line break"],
])("%j is rejected without quoting the secret", (file, problem) => {
  const parsed = parseClientSecret(file, "app")

  expect(parsed).toMatchObject({ ok: false, problem: expect.stringContaining(problem) })
  expect(JSON.stringify(parsed)).not.toContain("s3cret")
})
