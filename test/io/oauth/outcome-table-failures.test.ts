/**
 * The first part of the outcome table: refreshes without a complete response. Each row of the table
 * is one test, with the real server or with a raw socket that misbehaves as the row says.
 * exchange.test.ts tests what the sender records about such a request.
 */

import { afterEach, expect, test } from "vitest"
import type { Outcome } from "../../../src/core/oauth/types.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import { refreshOnce, refreshAt, settingsOf, startServer, stopAll } from "./attempts.ts"
import {
  acceptingServer,
  NO_NAME,
  rawServer,
  reply,
  secureServer,
  selfSigned,
} from "./misbehaving.ts"
import { closeAll, PAIR, closeLater } from "./sending.ts"

afterEach(async () => {
  await stopAll()
  await closeAll()
})

const certificate = selfSigned()

test("a refresh to an insecure or invalid address is a misconfiguration, and is not retried", async () => {
  for (const [url, cause] of [
    ["http://as.example/token", "INSECURE_URL"],
    ["https://user:pass@as.example/token", "INVALID_URL"],
  ] as const) {
    expect(await refreshAt(url)).toEqual({ type: "misconfigured", cause })
  }
})

test("a refresh whose host name is not found leaves the token unspent", async () => {
  const outcome = await refreshAt(`https://${NO_NAME}/token`)

  expect(outcome).toEqual({
    type: "unspent",
    cause: expect.stringMatching(/^(ENOTFOUND|EAI_AGAIN)$/),
  })
})

test("a refresh whose connection is refused leaves the token unspent", async () => {
  const server = await rawServer(() => {})
  await server.close()

  expect(await refreshAt(server.url)).toEqual({ type: "unspent", cause: "ECONNREFUSED" })
})

const https = (url: string): string => url.replace("http:", "https:")

test("a refresh whose TLS handshake fails leaves the token unspent, and names the fault", async () => {
  const plain = await closeLater(acceptingServer((socket) => socket.end("HTTP/1.1 400 X\r\n\r\n")))

  expect(await refreshAt(https(plain.url))).toEqual({
    type: "unspent",
    cause: expect.stringMatching(/^ERR_SSL_/),
  })
})

test("a refresh is not sent to a server with a self-signed certificate", async ({ skip }) => {
  if (certificate === null) return skip("needs openssl")
  const stranger = await closeLater(
    secureServer(certificate, (socket) => socket.end(reply(200, PAIR))),
  )
  expect(await refreshAt(https(stranger.url))).toEqual({
    type: "unspent",
    cause: "DEPTH_ZERO_SELF_SIGNED_CERT",
  })
  expect(stranger.received).toEqual([])
})

test("a refresh whose connection is reset while the request is being sent is in doubt", async () => {
  const server = await closeLater(
    acceptingServer((socket) => socket.once("data", () => socket.resetAndDestroy())),
  )

  expect(await refreshAt(server.url, 5_000, "x".repeat(16_000_000))).toEqual({
    type: "in-doubt",
    spent: false,
    cause: expect.stringMatching(/^(ECONNRESET|EPIPE)$/),
  })
})

test("a refresh whose connection ends after the request, without a response, is in doubt", async () => {
  for (const how of ["resetAndDestroy", "end"] as const) {
    const server = await closeLater(rawServer((socket) => void socket[how]()))

    const doubt = { type: "in-doubt", spent: false, cause: "ECONNRESET" }
    expect(await refreshAt(server.url)).toEqual(doubt)
    expect(server.received).toHaveLength(1)
  }
})

test("a refresh without a response in time is in doubt, since it may still take effect", async () => {
  let hasCommitted: (event: unknown) => void = () => {}
  const committed = new Promise((resolve) => (hasCommitted = resolve))
  const server = await startServer({
    delayBeforeCommitMs: 700,
    onCommit: (event) => hasCommitted(event),
  })
  const minted = await server.mint()
  const endpoint = tokenEndpoint({ settings: settingsOf(server), clientSecret: null })

  const { outcome } = await refreshOnce(endpoint, minted.refresh_token, 100)

  expect(outcome).toEqual({ type: "in-doubt", spent: false, cause: "TIMEOUT" })
  expect(server.isAlive(minted.refresh_token)).toBe(true)
  await committed
  expect(server.isAlive(minted.refresh_token)).toBe(false)
})

test("a 200 that is cut off or stalls yields a complete refresh token, or else the pair is lost", async () => {
  const behind = PAIR.indexOf('"RT1"') + 5
  const cut = async (how: "resetAndDestroy" | "pause", length: number): Promise<Outcome> => {
    const server = await closeLater(
      rawServer((socket) => {
        socket.write(reply(200, PAIR.slice(0, length), { "content-length": "90" }))
        // The client must have read the beginning of the response first, since a reset discards
        // whatever was not read.
        setTimeout(() => setImmediate(() => socket[how]()), 30)
      }),
    )
    return refreshAt(server.url, 600)
  }

  for (const how of ["resetAndDestroy", "pause"] as const) {
    expect(await cut(how, behind)).toMatchObject({
      type: "granted",
      tokens: { accessToken: "AT1", refreshToken: "RT1" },
    })
    const lost = { type: "in-doubt", spent: true, cause: "body_cut" }
    expect(await cut(how, behind - 1)).toEqual(lost)
  }
})

test(
  "a process that slept during its refresh takes a response that has arrived, or else is in doubt",
  { tags: "long" },
  async () => {
    const asleep = (): void => {
      // Blocks the whole process for longer than its time-out, as sleep does.
      setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100))
    }
    const answering = await closeLater(
      rawServer((socket) => {
        socket.end(reply(200, PAIR))
        asleep()
      }),
    )
    const gone = await closeLater(
      rawServer((socket) => {
        socket.resetAndDestroy()
        asleep()
      }),
    )

    expect(await refreshAt(answering.url, 1_000)).toMatchObject({ type: "granted" })
    const doubt = { type: "in-doubt", spent: false, cause: "ECONNRESET" }
    expect(await refreshAt(gone.url, 1_000)).toEqual(doubt)
  },
)
