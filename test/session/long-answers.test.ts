// A login survives answers of the token endpoint that are unusually long.

import { once } from "node:events"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { deflateSync, gzipSync, zstdCompressSync } from "node:zlib"

import { expect, onTestFinished, test, vi } from "vitest"

import type { Session } from "../../src/index.ts"
import { directory, open } from "./profiles.ts"

interface ScriptedLogin {
  readonly session: Session
  readonly profile: string
  /** The refresh tokens that the server has received, in order. */
  readonly posted: string[]
}

/** A session that is logged in at a token endpoint with the responses of `respond`. */
async function loginAnsweredBy(
  respond: (response: ServerResponse, nth: number) => void,
): Promise<ScriptedLogin> {
  const posted: string[] = []
  const endpoint = createServer((request, response) => {
    let body = ""
    request.on("data", (data: Buffer) => (body += data.toString()))
    request.on("end", () => {
      posted.push(new URLSearchParams(body).get("refresh_token") ?? "")
      respond(response, posted.length)
    })
  })
  endpoint.listen(0, "127.0.0.1")
  await once(endpoint, "listening")
  onTestFinished(() => void endpoint.close())
  const { port } = endpoint.address() as AddressInfo
  const profile = directory()
  const session = await open({
    profile,
    provider: { tokenEndpoint: `http://127.0.0.1:${port}/token`, clientId: "app" },
  })
  await session.login(
    {
      accessToken: "access-1",
      tokenType: "Bearer",
      refreshToken: "refresh-1",
      expiresInSeconds: 300,
      scope: "openid email",
      refreshExpiresInSeconds: null,
      subject: null,
    },
    Date.now(),
  )
  return { session, profile, posted }
}

const PADDING = "x".repeat(50)

test.each<[string, Record<string, unknown>, Record<string, string>, number]>([
  [
    "an access token with hundreds of groups in it",
    { access_token: "a".repeat(58_000) },
    {},
    58_000,
  ],
  [
    "two megabytes of other fields",
    { id_token: "i".repeat(1_000_000), more: "m".repeat(1_000_000) },
    {},
    8,
  ],
  ["a scope that is longer than all the rest", { scope: "read ".repeat(200_000) }, {}, 8],
  [
    "thousands of headers",
    {},
    Object.fromEntries(Array.from({ length: 5_000 }, (_, at) => [`x-${at}`, PADDING])),
    8,
  ],
])("a refresh succeeds although its response has %s", async (_, more, headers, length) => {
  const { profile, session, posted } = await loginAnsweredBy((response, n) => {
    const pair = {
      access_token: `access-${n + 1}`,
      refresh_token: `refresh-${n + 1}`,
      expires_in: 300,
    }
    response.writeHead(200, { "content-type": "application/json", ...headers })
    response.end(JSON.stringify({ ...pair, token_type: "Bearer", ...more }))
  })

  const first = await session.getToken({ mode: "force" })
  const second = await session.getToken({ mode: "force" })

  // Another program of the same user gets the token through the profile's socket.
  const ipcClient = await open({ profile })
  const third = await ipcClient.getToken()

  expect([first, second, third].map(({ accessToken }) => accessToken.length)).toEqual([
    length,
    length,
    length,
  ])
  expect(posted).toEqual(["refresh-1", "refresh-2"])
})

test("an access token that is too long for the log neither ends the login nor causes repeated refreshes, and the error says so", async () => {
  let length = 100_000
  const { session, posted } = await loginAnsweredBy((response, n) => {
    const pair = {
      access_token: "a".repeat(length),
      refresh_token: `refresh-${n + 1}`,
      expires_in: 300,
    }
    response.end(JSON.stringify({ ...pair, token_type: "Bearer" }))
  })
  const failure = { code: "NO_VALID_TOKEN", message: expect.stringContaining("too long") as string }

  await expect(session.getToken({ mode: "force" })).rejects.toMatchObject(failure)
  const sent = posted.length
  for (let calls = 0; calls < 5; calls += 1) {
    await expect(session.getToken()).rejects.toMatchObject(failure)
  }

  expect(sent).toBe(2)
  expect(posted).toHaveLength(sent)
  await vi.waitFor(() => {
    expect(session.status()).toMatchObject({ stage: "connecting", cause: "no_access_token" })
  })
  length = 100
  expect((await session.getToken({ mode: "force" })).accessToken).toHaveLength(100)
  expect(posted).toEqual(["refresh-1", "refresh-2", "refresh-3"])
})

test("if a response is cut off after its refresh token, another refresh gets a complete one", async () => {
  const { session, posted } = await loginAnsweredBy((response, n) => {
    const text = JSON.stringify({
      refresh_token: `refresh-${n + 1}`,
      access_token: `access-${n + 1}`,
      token_type: "Bearer",
    })
    response.writeHead(200, { "content-length": text.length })
    if (n > 1) return void response.end(text)
    response.write(text.slice(0, 35), () => response.destroy())
  })

  expect((await session.getToken({ mode: "force" })).accessToken).toBe("access-3")
  expect(posted).toEqual(["refresh-1", "refresh-2"])
})

test.each([
  ["plain", {}, () => " ".repeat(4_000_000)],
  ["gzip", { "content-encoding": "gzip" }, () => gzipSync(" ".repeat(20_000_000))],
  ["deflate", { "content-encoding": "deflate" }, () => deflateSync(" ".repeat(20_000_000))],
  ["zstd", { "content-encoding": "zstd" }, () => zstdCompressSync(" ".repeat(20_000_000))],
])("an oversized %s response is reported as too large, not as lost", async (_, headers, body) => {
  const { session } = await loginAnsweredBy((response) =>
    response.writeHead(200, headers).end(body()),
  )

  await expect(session.getToken({ mode: "force", failFast: true })).rejects.toMatchObject({
    statusCause: "response_too_large",
  })
})

test("a caller doesn't wait for its timeout after an oversized response", async () => {
  const { session } = await loginAnsweredBy((response) => response.end(" ".repeat(4_000_000)))

  await expect(session.getToken({ rejected: "access-1" })).rejects.toMatchObject({
    code: "NO_VALID_TOKEN",
    message: expect.stringContaining("response is too large"),
  })
})
