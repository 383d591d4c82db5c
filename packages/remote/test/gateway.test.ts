// @module-tag smoke

import { once } from "node:events"
import { createServer, type ServerResponse } from "node:http"
import { type AddressInfo, createServer as createNetServer } from "node:net"

import { expect, onTestFinished, test, vi } from "vitest"

import { remainingLifetimeMs } from "../../../src/core/base/expiry.ts"
import { systemClock } from "../../../src/io/machine/clock.ts"
import { GatewayCoordinator } from "../src/gateway/coordinator.ts"

test("a lost gateway is looked for with growing pauses, and at once when a caller waits for a token", async () => {
  const pauses: number[] = []
  let isHeld = false
  let held = 0
  vi.spyOn(Math, "random").mockReturnValue(1)
  vi.spyOn(performance, "now").mockReturnValue(0)
  const { setTimeout: later } = globalThis
  vi.spyOn(globalThis, "setTimeout").mockImplementation((fire: () => void, ms = 0) => {
    // The test runner has timers, too.
    if (ms === 0) return later(fire)
    pauses.push(ms)
    if (isHeld) held += 1
    else setImmediate(fire)
    return { unref: () => {} } as NodeJS.Timeout
  })
  onTestFinished(() => void vi.restoreAllMocks())
  // No program listens at port 9.
  const address = { url: "http://127.0.0.1:9", secret: "x" }
  const coordinator = new GatewayCoordinator({ address, clock: systemClock })

  await coordinator.start()
  await vi.waitFor(() => expect(pauses.length).toBeGreaterThan(10))
  isHeld = true
  await vi.waitFor(() => expect(held).toBe(1))
  expect(pauses.at(-1)).toBe(30_000)
  expect(pauses.slice(0, 5)).toEqual([100, 200, 400, 800, 1_600])
  const { length } = pauses
  for (let at = 0; at < 3; at += 1) coordinator.demand({ epoch: 1, generation: 1, force: false })

  // There is one attempt for all callers, and then the pauses start short again.
  await vi.waitFor(() => expect(pauses.slice(length)).toEqual([100]))
  expect(coordinator.status()).toMatchObject({ stage: "connecting", cause: "gateway_lost" })
  await coordinator.close()
})

test("a gateway's client has the newest token in its status, even if the gateway has reported no other stage", async () => {
  const token = {
    access_token: "a",
    token_type: "Bearer",
    expires_in: 300,
    epoch: 2,
    generation: 3,
  }
  const gateway = createServer((_, outgoing) => {
    outgoing.writeHead(200, { "content-type": "text/event-stream" })
    outgoing.write(
      'event: status\ndata: {"stage":"ready","since":1,"epoch":2,"generation":2,"expires_at":null,"next_attempt_at":null,"leader_seen_at":null}\n\n',
    )
    outgoing.write(`event: token\ndata: ${JSON.stringify(token)}\n\n`)
  })
  gateway.listen(0, "127.0.0.1")
  await once(gateway, "listening")
  const { port } = gateway.address() as AddressInfo
  const address = { url: `http://127.0.0.1:${port}`, secret: "x" }
  const coordinator = new GatewayCoordinator({ address, clock: systemClock })

  await coordinator.start()
  await vi.waitFor(() => expect(coordinator.token()?.generation).toBe(3))

  const { epoch, expiresAt, generation } = coordinator.status()
  expect({ epoch, expiresAt, generation }).toEqual({
    epoch: 2,
    expiresAt: coordinator.token()?.expiresAtMs,
    generation: 3,
  })
  await coordinator.close()
  gateway.closeAllConnections()
  gateway.close()
})

test("a gateway's client takes a corrected life of the same token, also after a jump of its own clock", async () => {
  let wallMs = 1_800_000_000_000
  const clock = { ...systemClock, uptimeMs: () => 0, wallMs: () => wallMs }
  const gateway = createServer().listen(0, "127.0.0.1")
  await once(gateway, "listening")
  const { port } = gateway.address() as AddressInfo
  const address = { url: `http://127.0.0.1:${port}`, secret: "x" }
  const coordinator = new GatewayCoordinator({ address, clock })
  onTestFinished(async () => {
    await coordinator.close()
    gateway.closeAllConnections()
    gateway.close()
  })
  const livesMs: number[] = []
  coordinator.subscribe((event) => {
    if (event.type === "token" && event.token) livesMs.push(remainingLifetimeMs(event.token, clock))
  })
  void coordinator.start()
  const [, stream] = (await once(gateway, "request")) as [unknown, ServerResponse]
  stream.writeHead(200, { "content-type": "text/event-stream" })
  const token = { access_token: "a", token_type: "Bearer", epoch: 1, generation: 1 }
  const send = (seconds: number): void =>
    void stream.write(
      `event: token\ndata: ${JSON.stringify({ ...token, expires_in: seconds })}\n\n`,
    )

  // The gateway rounds to seconds, so the second life is no correction.
  for (const seconds of [300, 299, 60]) send(seconds)
  await vi.waitFor(() => expect(livesMs).toEqual([300_000, 60_000]), 20_000)
  wallMs += 3_600_000
  send(60)

  await vi.waitFor(() => expect(livesMs).toEqual([300_000, 60_000, 60_000]), 20_000)
})

test("a response that is not from a gateway is rejected", async () => {
  const answers = [
    ["text/html", "Welcome to our hotel"],
    ["text/event-stream", 'event: status\ndata: {"stage":"fine"}\n\n'],
    ["text/event-stream", "event: token\ndata: x\n\n"],
  ] as const
  let asked = 0
  const stranger = createServer((_, outgoing) => {
    const [type, body] = answers[asked++ % answers.length] ?? ["", ""]
    outgoing.writeHead(200, { "content-type": type }).write(body)
  })
  stranger.listen(0, "127.0.0.1")
  await once(stranger, "listening")
  const { port } = stranger.address() as AddressInfo
  const address = { url: `http://127.0.0.1:${port}`, secret: "x" }
  const coordinator = new GatewayCoordinator({ address, clock: systemClock })

  await coordinator.start()
  await vi.waitFor(() => expect(asked).toBeGreaterThan(answers.length))

  expect(coordinator.status()).toMatchObject({ stage: "connecting", cause: "gateway_lost" })
  expect(coordinator.token()).toBeNull()
  await coordinator.close()
  stranger.closeAllConnections()
  stranger.close()
})

test("a server that changes the protocol unasked isn't a gateway, and the client doesn't wait for it", async () => {
  const stranger = createNetServer((socket) =>
    socket
      .on("error", () => {})
      .write("HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\nConnection: upgrade\r\n\r\n"),
  )
  stranger.listen(0, "127.0.0.1")
  await once(stranger, "listening")
  const { port } = stranger.address() as AddressInfo
  const address = { url: `http://127.0.0.1:${port}`, secret: "x" }
  const coordinator = new GatewayCoordinator({ address, clock: systemClock })

  await coordinator.start()

  expect(coordinator.status()).toMatchObject({ stage: "connecting", cause: "gateway_lost" })
  await coordinator.close()
  stranger.close()
})
