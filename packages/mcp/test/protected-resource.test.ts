import { createServer } from "node:https"
import type { AddressInfo } from "node:net"
import { getCACertificates, setDefaultCACertificates } from "node:tls"

import { expect, onTestFinished, test } from "vitest"

import { protectedResource, readChallenge } from "../src/protected-resource.ts"
import { selfSigned } from "../../gateway/test/certificate.ts"
import { serve } from "../../adapters/test/api.ts"

const NOTHING = { metadataUrl: null, scope: null }

/**
 * Starts an API that serves these documents, each at its path. The word `API` in a document is
 * replaced with the API's address.
 */
async function api(documents: Readonly<Record<string, object>>): Promise<URL> {
  const base = await serve(({ url = "" }, response) => {
    const found = documents[url]
    response.writeHead(found === undefined ? 404 : 200, { "content-type": "application/json" })
    response.end(JSON.stringify(found ?? {}).replaceAll("API", base.slice(0, -1)))
  })
  return new URL(`${base}team/mcp`)
}

const about = { resource: "API/team/mcp", authorization_servers: ["https://login.example"] }

test.each([
  ["with the API's path", "/.well-known/oauth-protected-resource/team/mcp"],
  ["at the root", "/.well-known/oauth-protected-resource"],
])("an API without a challenge is described at the well-known address %s", async (_, path) => {
  const url = await api({
    [path]: { ...about, dpop_bound_access_tokens_required: true, scopes_supported: ["read"] },
  })

  expect(await protectedResource(url, NOTHING)).toEqual({
    resource: url.href,
    issuer: "https://login.example",
    isBound: true,
    scopes: ["read"],
  })
})

test("the address in a challenge comes before the well-known ones", async () => {
  const url = await api({
    "/mine": about,
    "/.well-known/oauth-protected-resource": { ...about, authorization_servers: ["https://x"] },
  })
  const header = `Bearer error="invalid_token", resource_metadata="${url.origin}/mine", scope="a b"`
  const challenge = await readChallenge(header)

  expect(challenge).toEqual({ metadataUrl: `${url.origin}/mine`, scope: "a b" })
  expect(await protectedResource(url, challenge)).toMatchObject({ issuer: "https://login.example" })
})

test("an API without metadata has its authorization server at its own address", async () => {
  const url = await api({})

  expect(await protectedResource(url, NOTHING)).toEqual({
    resource: url.href,
    issuer: null,
    isBound: false,
    scopes: [],
  })
})

test.each(["https://bank.example/mcp", "API/team/mc", "API/other", "no URL"])(
  "an API that calls itself %s gets no tokens",
  async (resource) => {
    const url = await api({ "/.well-known/oauth-protected-resource": { ...about, resource } })

    await expect(protectedResource(url, NOTHING)).rejects.toMatchObject({ code: "LOGIN_FAILED" })
  },
)

test("an API with TLS cannot name a port of this machine without TLS, neither for its document nor for logins", async () => {
  const asked: unknown[] = []
  const local = await serve(({ url }, response) => {
    asked.push(url)
    response.end("{}")
  })
  const identity = selfSigned()
  let servers = [local]
  const remote = createServer(identity, (_, response) => {
    response.end(JSON.stringify({ resource: url.href, authorization_servers: servers }))
  })
  await new Promise<void>((resolve) => remote.listen(0, "127.0.0.1", resolve))
  const trusted = getCACertificates("default")
  setDefaultCACertificates([...trusted, identity.cert])
  onTestFinished(() => {
    remote.close()
    setDefaultCACertificates(trusted)
  })
  const url = new URL(`https://127.0.0.1:${(remote.address() as AddressInfo).port}/mcp`)
  const challenge = { metadataUrl: `${local}api/container/stop?all=true`, scope: null }

  await expect(protectedResource(url, challenge)).rejects.toMatchObject({
    code: "LOGIN_FAILED",
    message: expect.stringContaining("which isn't a secure address"),
  })
  servers = [local, "https://login.example"]
  expect(await protectedResource(url, challenge)).toMatchObject({ issuer: "https://login.example" })

  expect(asked).toEqual([])
})

test.each(["", "Basic realm=x", "Bearer", 'Bearer scope="', "\u0000, =, ,"])(
  "the challenge %j says nothing and does no harm",
  async (header) => expect(await readChallenge(header)).toEqual(NOTHING),
)
