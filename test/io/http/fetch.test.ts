// What `session.fetch` returns if a request was rejected and there is no newer token (RFC 6750
// §3.1).

import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

import { expect, onTestFinished, test } from "vitest"

import { serve } from "../../../packages/adapters/test/api.ts"
import { bound } from "../../../src/io/http/authorization.ts"
import { fetchWith } from "../../../src/io/http/fetch.ts"
import { withIssueTime } from "../../../src/io/http/token-age.ts"
import { cloneEachResponse } from "../../helpers/cloning-fetch.ts"

test("an upload that cannot be sent again gets the API's own response, also when the refresh fails", async () => {
  const api = createServer((request, response) => {
    request.resume().on("end", () => response.writeHead(401).end("expired"))
  })
  await new Promise<void>((resolve) => api.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => void api.close())
  const refused: string[] = []
  const getToken = ({ rejected }: { readonly rejected?: string }) => {
    if (rejected === undefined) return Promise.resolve({ accessToken: "a", tokenType: "Bearer" })
    refused.push(rejected)
    return Promise.reject(new Error("no server"))
  }
  const url = `http://127.0.0.1:${(api.address() as AddressInfo).port}`
  const body = new Blob(["once"]).stream()

  const response = await fetchWith({ getToken }, new Set([new URL(url).origin]))(url, {
    method: "POST",
    body,
    duplex: "half",
  } as RequestInit)

  expect({ status: response.status, text: await response.text() }).toEqual({
    status: 401,
    text: "expired",
  })
  expect(refused).toEqual(["a"])
})

test.for([
  { source: "adopted", valid: "t3", sent: ["t1", "t2", "t3"], status: 200 },
  { source: "adopted", valid: "none", sent: ["t1", "t2", "t3"], status: 401 },
  { source: "refresh", valid: "none", sent: ["t1", "t2"], status: 401 },
])("only a replacement from another member gets a third attempt: %o", async (story) => {
  const sent: string[] = []
  const api = createServer(({ headers }, response) => {
    sent.push(headers.authorization?.replace("Bearer ", "") ?? "")
    response.writeHead(sent.at(-1) === story.valid ? 200 : 401).end()
  })
  await new Promise<void>((resolve) => api.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => void api.close())
  let generation = 1
  const getToken = async ({ rejected }: { readonly rejected?: string }) => {
    if (rejected !== undefined) generation += 1
    const token = { accessToken: `t${generation}`, tokenType: "Bearer", source: story.source }
    return withIssueTime(token, 0)
  }
  const url = `http://127.0.0.1:${(api.address() as AddressInfo).port}`

  const { status } = await fetchWith(
    { getToken },
    new Set([new URL(url).origin]),
  )(new Request(url, { method: "POST", body: "b" }))

  expect({ sent, status }).toEqual({ sent: story.sent, status: story.status })
})

test.for(["invalid_token", "use_dpop_nonce"])(
  "a request is repeated after %s although a wrapper has cloned the response",
  async (error) => {
    cloneEachResponse()
    const statuses = [401, 200]
    const url = await serve((_, response) => {
      const challenge = { "www-authenticate": `DPoP error="${error}"` }
      response.writeHead(statuses.shift() ?? 500, challenge).end("unread")
    })
    const prover = { proof: () => "proof", rememberNonce: () => {} }
    const getToken = async ({ rejected }: { readonly rejected?: string }) =>
      bound({ accessToken: rejected === undefined ? "old" : "new", tokenType: "DPoP" }, prover)

    expect((await fetchWith({ getToken }, new Set([new URL(url).origin]))(url)).status).toBe(200)
  },
)
