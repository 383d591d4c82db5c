// @module-tag long

// The sender has a connection of its own. It must take the route of the application's `fetch`, and
// trust the same certificates.

import { execFile } from "node:child_process"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { createServer, type Server } from "node:http"
import { createServer as createTlsServer } from "node:https"
import { type AddressInfo, connect } from "node:net"
import { join } from "node:path"
import { promisify } from "node:util"

import { expect, onTestFinished, test } from "vitest"

import { directory } from "../../../test/session/profiles.ts"
import { selfSigned } from "../../gateway/test/certificate.ts"

const PROGRAM = `
  const { refreshOnce } = await import(${JSON.stringify(new URL("../src/index.ts", import.meta.url))})
  let isCrashSafe = false
  for (const send of [fetch, refreshOnce({ onRefresh: (one) => (isCrashSafe = one.crashSafe) })]) {
    const body = new URLSearchParams({ grant_type: "refresh_token", refresh_token: "old" })
    const sent = send(process.argv[1], { method: "POST", body })
    console.log(await sent.then((response) => response.text(), () => "failed"))
  }
  console.log(isCrashSafe)`

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

const TRUSTED = { NODE_EXTRA_CA_CERTS: "FILE" }
const PROXIED = { ...TRUSTED, NODE_USE_ENV_PROXY: "1" }

test.for<[string, Record<string, string>, string]>([
  ["HTTPS_PROXY", { ...PROXIED, HTTPS_PROXY: "PROXY" }, "proxy"],
  ["only HTTP_PROXY", { ...PROXIED, HTTP_PROXY: "PROXY" }, "proxy"],
  ["NO_PROXY", { ...PROXIED, HTTPS_PROXY: "PROXY", NO_PROXY: "a, 127.0.0.1" }, "direct"],
  ["a proxy that Node ignores", { ...TRUSTED, HTTPS_PROXY: "PROXY" }, "direct"],
  ["certificate checks turned off", { NODE_TLS_REJECT_UNAUTHORIZED: "0" }, "direct"],
  ["an authority that only the system knows", { SSL_CERT_FILE: "FILE" }, "failed"],
])("with %s, the sender does what fetch does", async ([, variables, route]) => {
  const certificate = selfSigned()
  const tunnels = new Set<number | undefined>()
  const port = await portOf(
    createTlsServer(certificate, ({ socket }, response) =>
      response.end(tunnels.has(socket.remotePort) ? "proxy" : "direct"),
    ),
  )
  const proxy = createServer().on("connect", (_, socket) => {
    const way = connect(port, "127.0.0.1", () => {
      tunnels.add(way.localPort)
      socket.write("HTTP/1.1 200 OK\r\n\r\n")
      way.pipe(socket).pipe(way)
    })
    for (const end of [way, socket]) end.on("error", () => {})
  })
  const home = directory()
  const values = {
    FILE: join(home, "authority.pem"),
    PROXY: `http://127.0.0.1:${await portOf(proxy)}`,
  }
  writeFileSync(values.FILE, certificate.cert)
  const given = Object.entries(variables).map(([name, value]) => [
    name,
    Reflect.get(values, value) ?? value,
  ])
  const env = { HOME: home, PATH: process.env["PATH"], ...Object.fromEntries(given) }
  const words = ["--input-type=module", "-e", PROGRAM, `https://127.0.0.1:${port}/token`]

  const { stdout } = await promisify(execFile)(process.execPath, words, { env })

  expect(stdout.trim().split("\n")).toEqual([route, route, String(route !== "failed")])
})
