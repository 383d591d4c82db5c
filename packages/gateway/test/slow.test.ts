// Clients that connect but don't read. Each of them costs one unread event, and other clients don't
// notice.

import { once } from "node:events"
import { request } from "node:http"
import { connect } from "node:net"
import { join } from "node:path"

import { expect, test } from "vitest"

import type { Session } from "../../../src/index.ts"
import { directory } from "../../../test/session/profiles.ts"
import { gatewayOf, served, soon } from "./gateways.ts"
import { isPosix } from "../../../test/helpers/portable.ts"

/** A few events of this length fill the system's buffer for a socket. */
const TOKEN = "t".repeat(30_000)
const LOGINS = 40

async function logInOften(session: Session): Promise<void> {
  for (let at = 1; at <= LOGINS; at += 1) {
    const tokens = {
      accessToken: `${TOKEN}${at}`,
      tokenType: "Bearer",
      refreshToken: "r",
      expiresInSeconds: 300,
      scope: null,
      refreshExpiresInSeconds: null,
      subject: null,
    }
    await session.login(tokens, Date.now())
    // The only member commits without a pause, so let the sockets receive their data here.
    await new Promise(setImmediate)
  }
}

test(
  "the gateway answers a request immediately if its body doesn't arrive",
  { tags: "full" },
  async () => {
    const one = await served()
    const headers = { authorization: `Bearer ${one.secret}`, "content-length": "100" }

    const status = await new Promise((resolve, reject) => {
      const sent = request(`${one.gateway.url}/v1/refresh`, { method: "POST", headers })
      sent.once("response", (answer) => resolve(answer.resume().statusCode)).once("error", reject)
      sent.write("{")
    })

    expect(status).toBe(400)
    expect(one.as.counters().posts).toBe(0)
  },
)

test.runIf(isPosix)(
  "a gateway's listener that does not read gets only the newest state when it reads again",
  async () => {
    const one = await served()
    const path = join(directory(), "q.sock")
    const place = { type: "unix", path } as const
    await gatewayOf(one.session, { clients: one.clients, place })
    const asked = [`Authorization: Bearer ${one.secret}`, "Host: x"].join("\r\n")
    const upgrade = [
      "Connection: Upgrade",
      "Upgrade: websocket",
      "Sec-WebSocket-Version: 13",
      "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==",
    ].join("\r\n")
    const sockets = [connect(path).pause(), connect(path).pause()] as const
    sockets[0].write(`GET /v1/events HTTP/1.1\r\n${asked}\r\n\r\n`)
    sockets[1].write(`GET /v1/ws HTTP/1.1\r\n${asked}\r\n${upgrade}\r\n\r\n`)
    // From now on there is something to read, but no client reads it.
    await Promise.all(sockets.map((socket) => once(socket, "readable")))

    await logInOften(one.session)

    for (const socket of sockets) {
      let heard = ""
      socket.on("data", (data) => (heard += data.toString("latin1"))).resume()
      await soon(() => expect(heard).toContain(`${TOKEN}${LOGINS}"`))
      const tokens = heard.match(/"access_token":"t+\d+"/g) ?? []
      expect(tokens.length).toBeGreaterThan(1)
      expect(tokens.length).toBeLessThan(LOGINS / 2)
      socket.destroy()
    }
    expect((await one.ask("/v1/token")).status).toBe(200)
  },
)
