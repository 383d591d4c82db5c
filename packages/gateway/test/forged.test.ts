// A server with an untrusted certificate. The environment says that certificates don't have to be
// checked.

import { once } from "node:events"
import { createServer } from "node:https"
import type { AddressInfo } from "node:net"

import { expect, onTestFinished, test, vi } from "vitest"

import { systemClock } from "../../../src/io/machine/clock.ts"
import { GatewayCoordinator } from "../../remote/src/gateway/coordinator.ts"
import { selfSigned } from "./certificate.ts"
import { served } from "./gateways.ts"

async function forged(): Promise<{ readonly url: string; readonly heard: unknown[] }> {
  vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", "0")
  onTestFinished(() => void vi.unstubAllEnvs())
  // Node warns about the variable.
  const warning = vi.spyOn(process, "emitWarning").mockReturnValue()
  onTestFinished(() => warning.mockRestore())
  const heard: unknown[] = []
  const server = createServer(selfSigned(), ({ headers }, answer) => {
    heard.push(headers.authorization)
    answer.end()
  })
  server.listen(0, "127.0.0.1")
  await once(server, "listening")
  onTestFinished(() => (server.closeAllConnections(), void server.close()))
  return { url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, heard }
}

test("a forged API behind the gateway gets no token, whatever NODE_TLS_REJECT_UNAUTHORIZED says", async () => {
  const { heard, url } = await forged()
  const { ask } = await served({ upstream: { url: new URL(url), silenceMs: 10_000 } })

  expect((await ask("/items")).status).toBe(502)

  expect(heard).toEqual([])
})

test("a forged gateway gets no secret, whatever NODE_TLS_REJECT_UNAUTHORIZED says", async () => {
  const { heard, url } = await forged()
  const address = { url, secret: "secret" }
  const coordinator = new GatewayCoordinator({ address, clock: systemClock })
  onTestFinished(() => coordinator.close())

  await coordinator.start()

  expect(coordinator.status()).toMatchObject({ cause: "gateway_lost" })
  expect(heard).toEqual([])
})
