import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test, vi } from "vitest"

import {
  mcpLoginCommandText,
  type McpCommandOptions,
  parseMcpArguments,
} from "../src/mcp-arguments.ts"
import { redirectUris } from "../../mcp/src/redirect-ports.ts"
import { directory } from "../../../test/session/profiles.ts"

const URL = "https://mcp.example/mcp"

test("`mcp` takes the secrets of its headers from the environment, and needs no login if a header authorizes it", () => {
  const file = join(directory(), "headers")
  writeFileSync(file, "# a comment\n\nX-Team: blue\r\n")
  const said = { header: ["Authorization: Bearer ${KEY}"], headerFile: file }

  vi.stubEnv("KEY", "k1")
  expect(parseMcpArguments(URL, undefined, said)).toMatchObject({
    login: null,
    headers: [
      ["x-team", "blue"],
      ["authorization", "Bearer k1"],
    ],
  })
  vi.stubEnv("KEY", undefined)
  expect(() => parseMcpArguments(URL, undefined, said)).toThrow("the environment has no KEY")
})

test("a client that was registered by hand has one redirect URI, the same as with mcp-remote", () => {
  const info = '{ "client_id": "c", "client_secret": "${SECRET}" }'
  vi.stubEnv("SECRET", "s")
  const { login } = parseMcpArguments(URL, undefined, { staticOauthClientInfo: info })

  expect(login?.client).toMatchObject({ clientId: "c", clientSecret: "s" })
  // mcp-remote 0.15.1 derives this port from the server's URL.
  expect(redirectUris(login ?? { url: URL })).toEqual(["http://localhost:8896/oauth/callback"])
  expect(redirectUris({ url: URL })).toHaveLength(3)
  expect(redirectUris({ url: URL, port: 9_696, host: "localhost", callbackPath: "/x" })).toEqual([
    "http://localhost:9696/x",
  ])
})

test("the suggested login command contains everything that distinguishes the login, quoted for every shell", () => {
  const client = { clientId: "c", clientSecret: "hidden" }
  const name = { account: "my work", parameters: { prompt: "consent" }, url: `${URL}?a=1&b=2` }

  expect(mcpLoginCommandText("login", { ...name, resource: null, client })).toBe(
    `quorate mcp login "${URL}?..." --account "my work" --disable-resource-parameter ` +
      '--authorize-param "prompt=consent" --static-oauth-client-info @FILE',
  )
  expect(mcpLoginCommandText("join", { url: URL })).toBe(`quorate mcp join ${URL}`)
})

test("a pattern of `--ignore-tool` hides only tools whose whole name matches", () => {
  const { isIgnored } = parseMcpArguments(URL, undefined, { ignoreTool: ["delete*", "a.b"] })

  const tools = ["deleteTask", "delete", "undelete", "a.b", "axb"]
  expect(tools.filter((tool) => isIgnored?.(tool))).toEqual(["deleteTask", "delete", "a.b"])
})

test("a pattern of `--ignore-tool` with several stars is matched in linear time", () => {
  const { isIgnored } = parseMcpArguments(URL, undefined, { ignoreTool: ["*a*2*ab"] })

  const tools = ["a2ab", "xa12aab", "a2b", "2aab", "a2".repeat(100_000)]
  expect(tools.map((tool) => isIgnored?.(tool))).toEqual([true, true, false, false, false])
})

test.each<[string, string, string | undefined, McpCommandOptions, string]>([
  ["no URL", "mcp.example", undefined, {}, "must be an http(s) URL"],
  ["a password in it", "https://a:b@mcp.example", undefined, {}, "without a name or password"],
  ["no TLS", "http://mcp.example", undefined, {}, "is not encrypted"],
  ["a port that is none", URL, "99999", {}, "a number from 1 to 65535"],
  ["the old transport", URL, undefined, { transport: "sse-only" }, "deprecated SSE"],
  ["a header without a name", URL, undefined, { header: ["x"] }, '"Name: value"'],
  ["a line end in a header", URL, undefined, { header: ["a: b\nc: d"] }, "without line breaks"],
  ["no JSON", URL, undefined, { staticOauthClientInfo: "{" }, "must be a JSON object"],
  ["a client without an id", URL, undefined, { staticOauthClientInfo: "{}" }, "has no client_id"],
  ["a parameter without a value", URL, undefined, { authorizeParam: ["x"] }, "NAME=VALUE"],
  ["another machine's port", URL, undefined, { host: "example.com" }, "--host must be"],
])("`mcp` rejects arguments with %s and says what is wrong", (_, url, port, said, problem) => {
  expect(() => parseMcpArguments(url, port, said)).toThrow(problem)
})
