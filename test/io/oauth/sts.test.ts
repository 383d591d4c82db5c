/**
 * Tests after which rejections of AWS quorate tries again with a new token. Each new token costs a
 * refresh, so there must be a chance that it helps.
 */

import { createServer, request, setGlobalProxyFromEnv } from "node:http"
import type { AddressInfo } from "node:net"

import { expect, onTestFinished, test, vi } from "vitest"

import { assumeRole, endpointOfRegion } from "../../../src/io/oauth/sts.ts"
import { sts } from "../../../packages/adapters/test/sts.ts"

test("a request to AWS STS is repeated with a new token only if the token has expired", async () => {
  const authority = await sts()
  const role = { roleArn: "arn:aws:iam::123456789012:role/Reader", endpoint: authority.url }

  authority.refuses = () => "ExpiredTokenException"
  expect(await assumeRole(role, "t")).toBeNull()
  // AWS also answers with this code if the account has no identity provider for this issuer, or if
  // the provider expects another audience. A new token helps in neither case.
  authority.refuses = () => "InvalidIdentityToken"
  await expect(assumeRole(role, "t")).rejects.toMatchObject({
    code: "AWS_REFUSED",
    hint: expect.stringMatching(/trusts the issuer/),
  })
  authority.refuses = () => "IDPCommunicationError"
  await expect(assumeRole(role, "t")).rejects.toMatchObject({
    code: "AWS_UNAVAILABLE",
    kind: "retryable",
  })
})

test.each([
  [{}, "sts.amazonaws.com"],
  [{ AWS_REGION: "ap-east-1", AWS_DEFAULT_REGION: "eu-south-1" }, "sts.ap-east-1.amazonaws.com"],
  [{ AWS_DEFAULT_REGION: "us-gov-west-1" }, "sts.us-gov-west-1.amazonaws.com"],
  [{ AWS_REGION: "cn-north-1" }, "sts.cn-north-1.amazonaws.com.cn"],
  [{ AWS_REGION: "eusc-de-east-1" }, "sts.eusc-de-east-1.amazonaws.eu"],
  [{ AWS_REGION: "as.example/x-1" }, "sts.amazonaws.com"],
])("with %j, AWS credentials come from %s", (env, host) => {
  vi.stubEnv("AWS_REGION", undefined)
  vi.stubEnv("AWS_DEFAULT_REGION", undefined)
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  expect(endpointOfRegion()).toBe(`https://${host}`)
})

test("a request to an STS on this machine does not use the proxy that Node is configured with", async () => {
  const authority = await sts()
  const passed: string[] = []
  const proxy = createServer((incoming, outgoing) => {
    passed.push(incoming.url ?? "")
    const { headers, method = "" } = incoming
    const sent = request(authority.url, { method, headers, agent: false }, (answer) => {
      outgoing.writeHead(answer.statusCode ?? 502)
      answer.pipe(outgoing)
    })
    incoming.pipe(sent)
  })
  await new Promise<void>((resolve) => void proxy.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => void proxy.close())
  const { port } = proxy.address() as AddressInfo
  const restore = setGlobalProxyFromEnv({ http_proxy: `http://127.0.0.1:${port}` })

  const found = await assumeRole({ roleArn: "arn", endpoint: authority.url }, "t").finally(restore)

  expect(found?.accessKeyId).toBe("ASgeIAIOSFODNN7EXAMPLE")
  expect(passed).toEqual([])
})
