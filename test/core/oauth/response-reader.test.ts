// A session and `refreshOnce` find the same refresh token in every response.

import { expect, test } from "vitest"

import { bodyStream } from "../../../packages/refresh-once/src/sender/direct-fetch.ts"
import { exchange } from "../../../packages/refresh-once/src/shared/exchange.ts"
import { tokenFields } from "../../../packages/refresh-once/src/shared/fields.ts"
import type { Refresh } from "../../../packages/refresh-once/src/shared/types.ts"
import { judge } from "./exchanges.ts"

const OWN = '"access_token":"a","refresh_token":"own"'
const OTHER = '"access_token":"b","refresh_token":"other"'
const part = (name: string, value: string): string =>
  `--x\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`

/** Complete responses that have a refresh token of their own. */
const ROTATING: Readonly<Record<string, string>> = {
  "plain JSON": `{${OWN}}`,
  "camel case": '{"accessToken":"a","refreshToken":"own"}',
  "a byte order mark": `\ufeff{${OWN}}`,
  escapes: String.raw`{"access_token":"a","refresh\u005ftoken":"\u006fwn"}`,
  "an envelope": `{"ok":true,"data":{${OWN}}}`,
  "several envelopes": `{"result":{"session":{"tokens":{${OWN}}}}}`,
  "an unknown envelope": `{"wrapper":{${OWN}},"more":{}}`,
  "a list": `[{${OWN}}]`,
  "an object for each token": '{"a":{"access_token":"a"},"b":{"refresh_token":"own"}}',
  "null beside the envelope": `{"access_token":null,"error":null,"data":{${OWN}}}`,
  "another service after the envelope": `{"data":{${OWN}},"google":{${OTHER}}}`,
  "another service before the envelope": `{"google":{${OTHER}},"data":{${OWN}}}`,
  "an unknown service after the envelope": `{"data":{${OWN}},"music":{${OTHER}}}`,
  "another service inside the envelope": `{"data":{"linked":{${OTHER}},${OWN}}}`,
  "another service first": `{"linked":{${OTHER}},${OWN}}`,
  "a list of other services": `{"identities":[{${OTHER}}],${OWN}}`,
  "a list of accounts before an unknown envelope": `{"oauth_accounts":[{${OTHER}}],"user":{${OWN}}}`,
  "a provider before an unknown envelope": `{"auth_provider":{${OTHER}},"user":{${OWN}}}`,
  "a lone access token nearer the top": `{"bot":{"access_token":"b"},"data":{"user":{${OWN}}}}`,
  "the previous pair first": `{"previous":{${OTHER}},"current":{${OWN}}}`,
  "JSON inside a string": String.raw`{"note":"{\"refresh_token\":\"other\"}",${OWN},}`,
  "an extra comma, and no access token": '{"refresh_token":"own",}',
  "leading text, and `token` for the access token": 'Notice\n{"token":"a","refresh_token":"own"}',
  "leading text with one quotation mark": `Notice: 5" {x}\n{${OWN}}`,
  "leading text that looks like a name": `Undefined key "error": in x\n{${OWN}}`,
  "trailing text": `{${OWN}}\n<!-- " -->`,
  "no braces": OWN,
  "a second spelling that is null": `{${OWN},"refreshToken":null}`,
  "a first spelling that is empty": `{"refreshToken":"",${OWN}}`,
  "a form": "access_token=a&refresh_token=own&expires_in=60",
  "a form that ends with a line feed": "access_token=a&refresh_token=own\n",
  "a form that isn't encoded":
    'v2=a b&access_token=a&refresh_token=own&x={"refresh_token":"other"}',
  "a form with encoded names": "access%5Ftoken=a&refresh%5Ftoken=%6Fwn",
  "a form after leading text": "<b>Warning</b>\naccess_token=a&refresh_token=own",
  "a form before trailing markup": "access_token=a&refresh_token=own<br />\n<b>Warning</b>",
  "a form with a space between its tokens": "access_token=a&scope=read write&refresh_token=own&",
  "a form whose refresh token comes first": "refresh_token=own&access_token=a",
  "a multipart form": `${part("access_token", "a")}${part("refresh_token", "own")}--x--`,
}

/** Complete responses that have none. */
const NOT_ROTATING: Readonly<Record<string, string>> = {
  "another service beside the access token": `{"access_token":"a","music":{${OTHER}}}`,
  "another service deeper than the access token":
    '{"data":{"access_token":"a","music":{"refresh_token":"other"}}}',
  "another service beside the envelope": `{"data":{"access_token":"a"},"music":{${OTHER}}}`,
  "an error that quotes the request": '{"error":{"request":{"refresh_token":"***"}}}',
  "an error after leading text": 'Notice\n{"error":"invalid_grant","refresh_token":"***"}',
  "a line that quotes the request": "Bad request: grant_type=refresh_token&refresh_token=***",
  "a page with a link": '<a href="/?access_token=b&refresh_token=other">Sign in</a>',
  "a page with a link in single quotes": "<a href='/?x=1&access_token=b&refresh_token=other&y'>",
  "a page that offers a retry": "<a href='/retry?client_id=c&refresh_token=other'>Retry</a>",
  "a firewall's sentence": "Blocked: client_id=c&refresh_token=other (rule 7)",
  "a request quoted in lines": "Request blocked\ngrant_type=refresh_token\nrefresh_token=***\n",
  "another service beside `token`": `{"token":"a","google":{${OTHER}}}`,
  "an empty body": "",
}

async function refreshTokensIn(body: string, complete: boolean): Promise<readonly unknown[]> {
  const outcome = judge(200, { body, complete })
  const stream = bodyStream([Buffer.from(body)], complete ? null : new Error("cut off"))
  const request = { url: "https://as.example/token", method: "POST", headers: [], body: "" }
  const refresh = { kind: "", place: "", request, token: "old" } satisfies Refresh
  const { next } = await exchange(refresh, async () => new Response(stream))
  return [outcome.type === "granted" ? outcome.tokens.refreshToken : null, next ?? null]
}

test.for(Object.entries(ROTATING))("the new refresh token is found with %s", async ([, body]) => {
  expect(await refreshTokensIn(body, true)).toEqual(["own", "own"])
})

test.for([
  '{"data":{"refresh_token":"own","last_sync":{"error":"timeout"}}}',
  '{"error":"0","data":{"token":"a","refresh_token":"own"}}',
])("an error that isn't about the request doesn't hide the token in %s", (body) => {
  expect(tokenFields({ body }).refreshToken).toBe("own")
})

test.for(Object.entries(NOT_ROTATING))("no refresh token is found in %s", async ([, body]) => {
  expect(await refreshTokensIn(body, true)).toEqual([null, null])
})

test.for(Object.entries(ROTATING))(
  "wherever a response with %s is cut off, its token is kept exactly if it has arrived",
  async ([, body]) => {
    const end = /wn(?:["&<\n]|\r\n--)/.exec(body)
    const arrivedAt = end === null ? Infinity : end.index + end[0].length
    for (let length = 0; length <= body.length; length += 1) {
      const cut = body.slice(0, length)
      const token = length >= arrivedAt ? "own" : null
      expect([cut, ...(await refreshTokensIn(cut, false))]).toEqual([cut, token, token])
    }
  },
)

test.for(['"access_token":"', '"access_token":"a'])(
  "an unknown service's token isn't taken if the response is cut off at %s",
  async (end) => {
    expect(await refreshTokensIn(`{"music":{${OTHER}},${end}`, false)).toEqual([null, null])
  },
)

test.for(["[", '{"a":', '{"access_token":"b"}', '"a":', "\n", "&a=", 'a="', '\\"'])(
  "the token is found in front of 200,000 times %j",
  async (filler) => {
    const body = `{${OWN}}${filler.repeat(200_000).slice(0, 2_000_000)}`

    expect(await refreshTokensIn(body, true)).toEqual(["own", "own"])
  },
)
