// @module-tag smoke

// The plugin for oidc-provider: how it answers each second use of a refresh token.

import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { directory } from "../../../test/session/profiles.ts"
import { lab } from "../../../test/process/cli/quorate.ts"
import type { CommandResult } from "../../../test/process/cli/run-here.ts"
import { type Answer, CLIENT, refresh, type Served, serveProvider } from "./server.ts"

const [KEY, OTHER] = ["a-key-of-16-letters", "another-of-16-letters"]

async function startProvider(conflictSeconds?: number): Promise<Served> {
  const one = await serveProvider(join(directory(), "tokens.db"), { conflictSeconds })
  onTestFinished(() => one.close())
  return one
}

const tokenIn = ({ body }: Answer): string => String(body["refresh_token"])
const errorOf = ({ body, status }: Answer): string => `${status} ${String(body["error"])}`

test("the same refresh gets the same response twenty times at once, and later again", async () => {
  const { issuer, login } = await startProvider()
  const token = await login()

  const answers = await Promise.all(Array.from({ length: 20 }, () => refresh(issuer, token, KEY)))
  answers.push(await refresh(issuer, token, KEY))

  expect(answers.map(({ status }) => status)).toEqual(answers.map(() => 200))
  expect(new Set(answers.map(tokenIn)).size).toBe(1)
  expect(new Set(answers.map(({ body }) => body["access_token"])).size).toBe(1)
  expect((await refresh(issuer, tokenIn(answers[0]!), OTHER)).status).toBe(200)
})

test("a late client gets a response that names the conflict, and the login continues", async () => {
  const { issuer, login } = await startProvider()
  const token = await login()
  const first = await refresh(issuer, token, KEY)

  expect(errorOf(await refresh(issuer, token, OTHER))).toBe("400 refresh_conflict")
  expect(errorOf(await refresh(issuer, token, KEY, { scope: "openid" }))).toBe(
    "422 idempotency_key_reused",
  )

  expect((await refresh(issuer, tokenIn(first), KEY)).status).toBe(200)
  expect(errorOf(await refresh(issuer, token, KEY))).toBe("400 invalid_grant")
})

test.each([
  ["without a key", null, undefined],
  ["with another key after the time for late clients", OTHER, 0],
])("a second use %s ends the login, as without the plugin", async (_, key, conflictSeconds) => {
  const { issuer, login } = await startProvider(conflictSeconds)
  const token = await login()
  const first = await refresh(issuer, token, KEY)

  expect(errorOf(await refresh(issuer, token, key))).toBe("400 invalid_grant")
  expect(errorOf(await refresh(issuer, tokenIn(first), KEY))).toBe("400 invalid_grant")
})

test("another client doesn't get a stored answer", async () => {
  const { issuer, login } = await startProvider()
  const token = await login()
  await refresh(issuer, token, KEY)

  const other = await refresh(issuer, token, KEY, { client_id: "nobody" })

  expect(other.status).toBeGreaterThanOrEqual(400)
  expect(other.body).not.toHaveProperty("access_token")
})

test("the server's metadata says that refreshes may be repeated", async () => {
  const { issuer } = await startProvider()

  const answer = await fetch(`${issuer}/.well-known/openid-configuration`)

  expect(await answer.json()).toMatchObject({ refresh_concurrency_supported: true })
})

test("a server with the plugin passes its conformance test, and one without it fails", async () => {
  const { issuer, login } = await startProvider()
  const one = await lab()
  const tried = async (token: string, at: string, client: string): Promise<CommandResult> => {
    const file = one.file("tokens", JSON.stringify({ access_token: "a", refresh_token: token }))
    return one.run("conformance", "--issuer", at, "--client-id", client, "--import", file)
  }

  const good = await tried(await login(), issuer, CLIENT)
  const { refresh_token: other } = await one.server.mint()
  const bad = await tried(other, one.server.issuer, one.server.clientId)

  expect(good).toMatchObject({ code: 0 })
  expect(good.stdout.match(/^ok /gm)).toHaveLength(8)
  expect(bad).toMatchObject({ code: 1 })
  expect(bad.stdout).toMatch(/^fault +repeated +.*: 2 pairs|400 invalid_grant; expected: one pair/m)
})
