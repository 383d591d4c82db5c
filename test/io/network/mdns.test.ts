import { createSocket, Socket } from "node:dgram"

import { expect, onTestFinished, test, vi } from "vitest"

import { freePort } from "../../../cluster/free-port.ts"
import { createMdnsResponder, queryMdns, type MdnsOptions } from "../../../src/io/network/mdns.ts"

const NAME = "a1".repeat(16)

async function local(): Promise<MdnsOptions> {
  return { port: await freePort(), interfaces: ["127.0.0.1"] }
}

test("an mDNS query with the right name gets the whole response, and any other gets none", async () => {
  const place = await local()
  const text = Buffer.from("x".repeat(600))
  const asked: string[] = []
  const { end } = createMdnsResponder((name) => {
    asked.push(name)
    return name === NAME ? text : null
  }, place)
  onTestFinished(end)

  // The answering side may not listen yet, so the question is repeated.
  await expect.poll(async () => queryMdns([NAME], 100, place)).toEqual([text])
  expect(await queryMdns(["b2".repeat(16)], 100, place)).toEqual([])
  expect(asked.slice(-1)).toEqual(["b2".repeat(16)])
})

test("invalid mDNS packets get no response, and a flood of queries gets few", async () => {
  const place = await local()
  const { end } = createMdnsResponder(() => Buffer.from("here"), place)
  onTestFinished(end)
  await expect.poll(async () => queryMdns([NAME], 100, place)).toHaveLength(1)
  const socket = createSocket("udp4")
  onTestFinished(() => void socket.close())
  let answers = 0
  socket.on("message", () => (answers += 1))

  for (const noise of ["", "x".repeat(56), "x".repeat(9_000)]) {
    socket.send(noise, place.port, "127.0.0.1")
  }
  expect(
    await queryMdns(
      Array.from({ length: 60 }, () => NAME),
      200,
      place,
    ),
  ).not.toHaveLength(60)

  expect(answers).toBe(0)
})

test("an mDNS query forged to come from port 0 is ignored, and the next one is answered", async () => {
  const place = await local()
  const bind = vi.spyOn(Socket.prototype, "bind")
  onTestFinished(() => bind.mockRestore())
  const { end } = createMdnsResponder(() => Buffer.from("here"), place)
  onTestFinished(end)
  const [answering] = bind.mock.contexts
  if (!(answering instanceof Socket)) throw new Error("nobody answers")
  let forged = 0
  answering.prependListener("message", (packet, from) => {
    if (from.port !== 0) answering.emit("message", packet, { ...from, port: 0 })
    else forged += 1
  })

  await expect.poll(async () => queryMdns([NAME], 100, place)).toHaveLength(1)
  expect(forged).toBeGreaterThan(0)
})

test("an mDNS query without a free file descriptor finds no peer, and the next one works", async () => {
  const place = await local()
  const { end } = createMdnsResponder(() => Buffer.from("here"), place)
  onTestFinished(end)
  const bind = vi.spyOn(Socket.prototype, "bind")
  onTestFinished(() => bind.mockRestore())
  bind.mockImplementationOnce(function (this: Socket) {
    queueMicrotask(() => this.emit("error", new Error("bind EMFILE 0.0.0.0")))
    return this
  })

  expect(await queryMdns([NAME], 100, place)).toEqual([])
  await expect.poll(async () => queryMdns([NAME], 100, place)).toHaveLength(1)
})
