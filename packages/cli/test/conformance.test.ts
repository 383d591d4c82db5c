// Tests which replay policy `quorate conformance` reports. Each mocked server treats a used refresh
// token in its own way.

import { expect, test } from "vitest"

import { NOT_TRIED, tryRefreshConcurrency } from "../src/conformance.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import { type MockedServer, mockedServer, TOKENS } from "../../../test/helpers/mocked-server.ts"
import { settingsOf } from "../../../test/io/oauth/attempts.ts"

type Answer = readonly [number, object]

const DEAD: Answer = [400, { error: "invalid_grant" }]
const tokens = (number: number): Answer => [
  200,
  { ...TOKENS, access_token: `at${number}`, refresh_token: `rt${number}` },
]

/**
 * A server that replaces the refresh token at each use.
 *
 * @param again returns the response to a repeated use of the token with this number. If it returns
 *   null, the server rejects that token and every later one.
 */
function rotating(again: (number: number, newest: number) => Answer | null): Promise<MockedServer> {
  let newest = 0
  let isEnded = false
  return mockedServer(({ form }) => {
    const number = Number(form.get("refresh_token")?.slice(2))
    if (isEnded) return DEAD
    if (number === newest) return tokens(++newest)
    const answer = again(number, newest)
    if (answer?.[0] === 200)
      newest = Math.max(newest, Number(JSON.stringify(answer[1]).match(/rt(\d+)/)?.[1]))
    isEnded = answer === null
    return answer ?? DEAD
  })
}

test.each<readonly [string, () => Promise<MockedServer>]>([
  ["strict", () => rotating(() => null)],
  ["reject", () => rotating(() => DEAD)],
  ["multi-use", () => mockedServer(() => [200, { ...TOKENS, refresh_token: undefined }])],
  ["grace:SECONDS:same", () => rotating((number) => tokens(number + 1))],
  ["grace:SECONDS:new", () => rotating((_, newest) => tokens(newest + 1))],
  [
    "confirm",
    () => rotating((number, newest) => (newest - number > 21 ? DEAD : tokens(newest + 1))),
  ],
])("a server's responses to the trials show the replay policy %s", async (policy, serve) => {
  const endpoint = tokenEndpoint({ settings: settingsOf(await serve()), clientSecret: null })

  expect(await tryRefreshConcurrency(endpoint, "rt0")).toMatchObject({ policy })
})

test("a trial that had no login left is not reported as a success", async () => {
  const as = await rotating(() => null)
  const endpoint = tokenEndpoint({ settings: settingsOf(as), clientSecret: null })

  const { trials } = await tryRefreshConcurrency(endpoint, "rt0")

  expect(trials.map(({ got }) => got)).toEqual([
    "400 invalid_grant",
    "400 invalid_grant",
    ...Array.from({ length: 6 }, () => NOT_TRIED),
  ])
})
