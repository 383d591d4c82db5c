// The tests of what `quorate release` writes into the file of a program.

import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import {
  gatewayUrlsOf,
  planTokenUrlRestore,
  planLoginRelease,
} from "../src/commands/gateway/released-file.ts"
import { remotesIn } from "../../gateway/src/program-file.ts"
import { directory } from "../../../test/session/profiles.ts"

const GATEWAY = "http://127.0.0.1:7867/oauth/token?before=https://auth.example/token"
const [OURS, OTHER] = ["quorate-refresh-ours", "quorate-refresh-of-another-account"]

/** The settings of rclone with three remotes, of which the first two share a login. */
function settings(ours = OURS): string {
  const file = join(directory(), "rclone.conf")
  const remote = (name: string, token: string): string =>
    `[${name}]\ntoken = ${JSON.stringify({ refresh_token: token })}\ntoken_url = ${GATEWAY}\n`
  writeFileSync(file, remote("a", ours) + remote("b", ours) + remote("c", OTHER))
  return file
}

test.each([
  ["one of the remotes that shared it if the server accepts it once", false, "", ["b"]],
  ["all remotes that shared it if the server accepts it any number of times", true, "login", []],
])("a released login goes to %s", (_, isShared, second, without) => {
  const file = settings()

  const released = planLoginRelease(
    file,
    { at: "/a/token/refresh_token", placeholder: OURS },
    "login",
    isShared,
  )

  const tokens = /refresh_token":"([^"]*)"/g
  expect([...released.after.matchAll(tokens)].map(([, token]) => token)).toEqual([
    "login",
    second,
    OTHER,
  ])
  expect(released.without).toEqual(without)
  expect(released.after.match(/token_url = .*/g)).toEqual([
    "token_url = https://auth.example/token",
    "token_url = https://auth.example/token",
    `token_url = ${GATEWAY}`,
  ])
})

test("a released file loses the lifetime that the program has saved from the gateway's response", () => {
  const file = join(directory(), "token.json")
  const textOf = (token: string, life: string): string =>
    `{\n  "refresh_token": "${token}",\n  "url": "${token === OURS ? GATEWAY : "https://auth.example/token"}"${life}\n}\n`
  writeFileSync(file, textOf(OURS, ',\n  "refresh_token_expires_in": 15552000'))

  const { after } = planLoginRelease(
    file,
    { at: "/refresh_token", placeholder: OURS },
    "login",
    false,
  )

  expect(after).toBe(textOf("login", ""))
})

test("a program that has logged in by itself gets its former token URL back", () => {
  const { after } = planTokenUrlRestore(settings("own"))

  expect(remotesIn(after).map(({ tokenUrl }) => tokenUrl)).toEqual([
    "https://auth.example/token",
    "https://auth.example/token",
    GATEWAY,
  ])
})

test.each([
  ["has logged in while `release` waits", true],
  ["had logged in before", false],
])("if one of two remotes %s, neither is left with the gateway's URL", (_, waits) => {
  const file = settings()
  const noted = gatewayUrlsOf(readFileSync(file, "utf8"), OURS)
  writeFileSync(file, readFileSync(file, "utf8").replace(OURS, "own"))

  const { after, without } = waits
    ? planTokenUrlRestore(file, noted, OURS)
    : planLoginRelease(file, { at: "/b/token/refresh_token", placeholder: OURS }, "login", false)

  expect(after.match(/token_url = .*/g)).toEqual([
    "token_url = https://auth.example/token",
    "token_url = https://auth.example/token",
    `token_url = ${GATEWAY}`,
  ])
  expect([after.includes(OURS), without]).toEqual([false, waits ? ["b"] : []])
})

test("a token URL that the user has set back stays, although its path is that of the gateway", () => {
  const file = join(directory(), "rclone.conf")
  const text = `[a]\ntoken = {"refresh_token":"own"}\ntoken_url = https://gitlab.example/oauth/token\n`
  writeFileSync(file, text)

  expect(planTokenUrlRestore(file, { "/a/token_url": GATEWAY }).after).toBe(text)
  expect(planTokenUrlRestore(file).after).toBe(text)
})

test("of two logins in one flat file, only the released one gets its token URL back", () => {
  const file = join(directory(), ".env")
  const textOf = (token: string, url: string): string =>
    `A_REFRESH_TOKEN=${token}\nA_URL=${url}\nB_REFRESH_TOKEN=${OTHER}\nB_URL=${GATEWAY}\n`
  writeFileSync(file, textOf(OURS, GATEWAY))
  const login = { at: "/A_REFRESH_TOKEN", noted: { "/A_URL": GATEWAY }, placeholder: OURS }

  const { after } = planLoginRelease(file, login, "login", false)

  expect(after).toBe(textOf("login", "https://auth.example/token"))
})
