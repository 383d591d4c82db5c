import { afterEach, expect, onTestFinished, test, vi } from "vitest"

import { ORDER_SEND_TIMEOUT_MS } from "../../../src/core/refresh/timings.ts"
import { tryConnection } from "../../../src/io/oauth/try-connection.ts"
import { acceptingServer, rawServer, reply } from "./misbehaving.ts"
import { closeAll, closeLater, PAIR, send } from "./sending.ts"

afterEach(closeAll)

const { signal } = new AbortController()

function stopTime(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })
  onTestFinished(() => void vi.useRealTimers())
}

test("a connection is tried without sending a byte, and its failure is named", async () => {
  let bytesRead: number | null = null
  const server = await acceptingServer((socket) =>
    socket.resume().on("close", () => ({ bytesRead } = socket)),
  )

  expect(await tryConnection(server.url, signal)).toBeNull()
  await expect.poll(() => bytesRead).toBe(0)
  await server.close()
  expect(await tryConnection(server.url, signal)).toBe("ECONNREFUSED")
})

test("a handshake is given up when no refresh could be sent after it", async () => {
  stopTime()
  const server = await closeLater(
    acceptingServer(() => vi.advanceTimersByTime(ORDER_SEND_TIMEOUT_MS)),
  )

  expect(await tryConnection(server.url.replace("http:", "https:"), signal)).toBe("TIMEOUT")
})

test("that limit doesn't apply to a response", async () => {
  stopTime()
  const server = await closeLater(
    rawServer((socket) => {
      vi.advanceTimersByTime(2 * ORDER_SEND_TIMEOUT_MS)
      socket.end(reply(200, PAIR))
    }),
  )

  expect((await send(server.url, 120_000)).response?.status).toBe(200)
})
