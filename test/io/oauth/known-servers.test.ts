// Servers that quorate knows by their address. A mock on loopback replaces each of them and returns
// the real one's metadata.

import { expect, test } from "vitest"

import { findServer } from "../../../src/core/oauth/servers/find.ts"
import { discover, type ServerMetadata } from "../../../src/io/oauth/metadata.ts"
import { serve } from "../../../packages/adapters/test/api.ts"
import { mockedServer } from "../../helpers/mocked-server.ts"

/** Returns the metadata that discovery finds for `issuer` if the mock answers in its place. */
function seenAs(issuer: string, mock: string): Promise<ServerMetadata> {
  return discover(mock, { known: () => findServer(issuer) })
}

test("GitHub's metadata gets the device endpoint that it lacks, and keeps its own endpoints", async () => {
  const as = await mockedServer(undefined, () => ({ device_authorization_endpoint: undefined }))

  const { server, tokenEndpoint } = await seenAs("https://github.com/login/oauth", as.issuer)

  expect(tokenEndpoint).toBe(`${as.issuer}/token`)
  expect(server).toMatchObject({
    device_authorization_endpoint: "https://github.com/login/device/code",
    token_endpoint_auth_methods_supported: ["client_secret_post", "none"],
  })
})

test("Slack's metadata describes another product, so the known endpoints count", async () => {
  const as = await mockedServer()

  expect(await seenAs("https://slack.com", as.issuer)).toMatchObject({
    tokenEndpoint: "https://slack.com/api/oauth.v2.access",
    server: { authorization_endpoint: "https://slack.com/oauth/v2/authorize" },
  })
})

test("a server without metadata has the endpoints that are known, also one of its own for refreshes", async () => {
  const bare = await serve((_, response) => response.writeHead(404).end())

  expect(await seenAs("https://www.figma.com", bare)).toMatchObject({
    tokenEndpoint: "https://api.figma.com/v1/oauth/refresh",
    server: { token_endpoint: "https://api.figma.com/v1/oauth/token" },
  })
  expect(await seenAs("https://me.auth0.com", bare)).toMatchObject({
    tokenEndpoint: `${bare}oauth/token`,
  })
  await expect(seenAs("https://as.example", bare)).rejects.toThrow("no metadata")
})

test("a known server that cannot be reached is reported as unreachable", async () => {
  await expect(seenAs("https://www.figma.com", "http://127.0.0.1:1")).rejects.toThrow(
    "ECONNREFUSED",
  )
})
