// @module-tag full

// A company's own certificate authority is in the system's store, which Node does not read by
// default.

import { readFileSync, writeFileSync } from "node:fs"
import { createServer as createPlainServer } from "node:http"
import { createServer } from "node:https"
import { type AddressInfo, connect, type Server as NetServer } from "node:net"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { BEHIND_PROXY, selfSigned } from "../../../packages/gateway/test/certificate.ts"
import { isPosix } from "../../helpers/portable.ts"
import { lab } from "./quorate.ts"

test("a login can be refreshed at a server whose certificate authority only the system knows", async () => {
  const one = await lab()
  const certificate = selfSigned()
  let posts = 0
  const server = createServer(certificate, (request, response) => {
    const issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
    const isToken = request.url === "/token"
    if (isToken) posts += 1
    const tokens = {
      access_token: "at-1",
      refresh_token: "rt-1",
      token_type: "Bearer",
      expires_in: 3_600,
    }
    const metadata = {
      issuer,
      token_endpoint: `${issuer}/token`,
      response_types_supported: ["code"],
    }
    request.resume().on("end", () => {
      response.writeHead(200, { "content-type": "application/json" })
      response.end(JSON.stringify(isToken ? tokens : metadata))
    })
  })
  await new Promise<void>((ready) => server.listen(0, "127.0.0.1", ready))
  onTestFinished(() => void server.close())
  const issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  one.hasOwnProcesses = true
  // OpenSSL looks for the system's authorities in this file.
  one.environment = { SSL_CERT_FILE: one.file("authority.pem", certificate.cert) }
  await one.run("init", "--issuer", issuer, "--client-id", "app")
  const given = {
    access_token: "at-0",
    refresh_token: "rt-0",
    token_type: "Bearer",
    expires_in: 0,
  }
  await one.runWithInput(JSON.stringify(given), "login", "--import", "-")

  expect(await one.run("token")).toEqual({ code: 0, stderr: "", stdout: "at-1\n" })
  expect(posts).toBe(1)
})

test("the gateway reaches an API through the company's proxy, and trusts the system's certificate authorities", async () => {
  const one = await lab()
  await one.loggedIn()
  const certificate = selfSigned()
  const api = createServer(certificate, ({ headers }, response) =>
    response.end(headers.authorization),
  )
  const port = await listening(api)
  const asked: unknown[] = []
  const proxy = createPlainServer().on("connect", ({ url }, socket) => {
    asked.push(url)
    const way = connect(port, "127.0.0.1", () => socket.write("HTTP/1.1 200 OK\r\n\r\n"))
    way.pipe(socket).pipe(way)
    for (const end of [way, socket]) end.on("error", () => {})
  })
  one.hasOwnProcesses = true
  one.environment = {
    SSL_CERT_FILE: one.file("authority.pem", certificate.cert),
    HTTPS_PROXY: `http://127.0.0.1:${await listening(proxy)}`,
    NO_PROXY: "",
  }
  const upstream = ["--upstream", `https://${BEHIND_PROXY}:${port}`]
  const gateway = one.start("gateway", "--listen", "127.0.0.1:0", ...upstream)
  const [, url = ""] = await gateway.prints(/listening at (http:\S+)/)
  const { stdout: secret } = await one.run("gateway", "secret")

  const headers = { authorization: `Bearer ${secret.trim()}` }
  const answer = await fetch(`${url}/items`, { headers })

  expect(await answer.text()).toBe(`Bearer ${(await one.run("token")).stdout.trim()}`)
  // The first attempt was made before the authority was known.
  expect(asked).toEqual([`${BEHIND_PROXY}:${port}`, `${BEHIND_PROXY}:${port}`])
})

test.runIf(isPosix)(
  "a gateway without a terminal goes on at SIGHUP, and trusts an authority that was renewed in its file",
  async () => {
    const one = await lab()
    await one.loggedIn()
    const [old, next] = [selfSigned(), selfSigned()]
    const api = createServer(old, (_, response) => response.end("ok"))
    const port = await listening(api)
    const authority = one.file("authority.pem", old.cert)
    one.environment = { NODE_EXTRA_CA_CERTS: authority }
    const upstream = ["--upstream", `https://127.0.0.1:${port}`]
    one.isDetached = true
    const gateway = one.start("gateway", "--listen", "127.0.0.1:0", ...upstream)
    const [, url = ""] = await gateway.prints(/listening at (http:\S+)/)
    const secret = readFileSync(join(one.profile, "gateway/default"), "utf8")
    const ask = async (): Promise<number> =>
      (await fetch(`${url}/items`, { headers: { authorization: `Bearer ${secret}` } })).status
    expect(await ask()).toBe(200)

    writeFileSync(authority, next.cert)
    api.setSecureContext(next)
    api.closeAllConnections()
    gateway.process.kill("SIGHUP")

    // The signal and the first request may arrive in either order.
    await expect.poll(ask).toBe(200)
  },
)

test.each(["proxy", "authority"])(
  "a running process whose %s is outdated refreshes with the settings of its caller",
  async (outdated) => {
    const one = await lab()
    const certificate = selfSigned()
    let posts = 0
    const server = createServer(certificate, (request, response) => {
      posts += 1
      const tokens = { access_token: "at-1", refresh_token: "rt-1", token_type: "Bearer" }
      request.resume().on("end", () => response.end(JSON.stringify(tokens)))
    })
    const port = await listening(server)
    const proxy = createPlainServer().on("connect", (_, socket) => {
      const way = connect(port, "127.0.0.1", () => socket.write("HTTP/1.1 200 OK\r\n\r\n"))
      way.pipe(socket).pipe(way)
      for (const end of [way, socket]) end.on("error", () => {})
    })
    const current = {
      NODE_EXTRA_CA_CERTS: one.file("authority.pem", certificate.cert),
      https_proxy: `http://127.0.0.1:${await listening(proxy)}`,
      no_proxy: "",
    }
    one.hasOwnProcesses = true
    one.environment = {
      ...current,
      ...(outdated === "proxy"
        ? { https_proxy: "http://127.0.0.1:1" }
        : { NODE_EXTRA_CA_CERTS: "" }),
    }
    const endpoint = `https://${BEHIND_PROXY}:${port}/token`
    await one.run("init", "--token-endpoint", endpoint, "--client-id", "app")
    const given = { access_token: "at-0", refresh_token: "rt-0", expires_in: 3_600 }
    await one.runWithInput(JSON.stringify(given), "login", "--import", "-")
    await one.start("run").prints(/started/)
    one.environment = current

    expect(await one.run("token", "--rejected", "at-0")).toMatchObject({
      code: 0,
      stdout: "at-1\n",
    })
    expect(posts).toBe(1)
  },
)

async function listening(server: NetServer): Promise<number> {
  await new Promise<void>((ready) => server.listen(0, "127.0.0.1", ready))
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}
