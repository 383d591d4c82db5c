import { once } from "node:events"
import { createServer } from "node:http"
import { createServer as createTlsServer } from "node:https"
import { type AddressInfo, connect } from "node:net"
import { join } from "node:path"
import * as tls from "node:tls"
import { runInThisContext } from "node:vm"

import { build } from "esbuild"
import { expect, onTestFinished, test } from "vitest"

import { type HttpAnswer, load, Sender } from "../src/sender.ts"
import { BEHIND_PROXY, selfSigned } from "../../gateway/test/certificate.ts"

test("a request goes over TLS, directly or through a proxy, to a server that the system trusts", async () => {
  const { cert, key } = selfSigned()
  const server = createTlsServer({ cert, key }, (request, response) => {
    request.on("data", (body) => response.end(`${request.method} ${request.url} ${String(body)}`))
  })
  const seen: string[] = []
  const proxy = createServer().on("connect", ({ url }, socket) => {
    seen.push(String(url))
    const through = connect((server.address() as AddressInfo).port, "127.0.0.1", () => {
      socket.write("HTTP/1.1 200 OK\r\n\r\n")
      socket.pipe(through).pipe(socket)
    })
  })
  for (const one of [server, proxy]) {
    await once(one.listen(0, "127.0.0.1"), "listening")
    onTestFinished(() => void one.close())
  }
  const portOf = (one: typeof server | typeof proxy): number => (one.address() as AddressInfo).port
  // Node itself doesn't know the server's authority, which is only in the system's store.
  const getCACertificates = (type = "default"): readonly string[] =>
    type === "system" ? [cert] : []
  const modules = (name: string): unknown =>
    name === "node:tls" ? { ...tls, getCACertificates } : load(name)
  const leaves: string[] = []
  const send = (host: string, throughProxy: string | null): Promise<HttpAnswer> => {
    const url = `https://${host}:${portOf(server)}/token?a=b`
    const request = { url, headers: [], body: "body", proxy: throughProxy, timeoutMs: 60_000 }
    return new Sender(modules).send(request, () => leaves.push("left"))
  }
  const answer = { status: 200, body: "POST /token?a=b body" }

  expect(await send("127.0.0.1", null)).toMatchObject(answer)
  expect(seen).toEqual([])
  expect(await send(BEHIND_PROXY, `http://127.0.0.1:${portOf(proxy)}`)).toMatchObject(answer)
  expect(new Set(seen)).toEqual(new Set([`${BEHIND_PROXY}:${portOf(server)}`]))
  expect(leaves).toEqual(["left", "left"])
})

test("a proxy with TLS proves its own name, not that of the server behind it", async () => {
  const { cert, key } = selfSigned()
  const trusted = tls.getCACertificates("default")
  tls.setDefaultCACertificates([...trusted, cert])
  onTestFinished(() => tls.setDefaultCACertificates(trusted))
  const proxy = createTlsServer({ cert, key }).on("connect", (_, socket) => {
    socket.end("HTTP/1.1 403 Forbidden\r\n\r\n")
  })
  await once(proxy.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void proxy.close())
  const through = `https://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const request = { headers: [], body: "", proxy: through, timeoutMs: 60_000 }

  const { error } = await new Sender(load).send({ ...request, url: `https://${BEHIND_PROXY}/` })

  expect(error).toMatchObject({ code: "PROXY_REFUSED", isUnsent: true })
})

test("the separate process understands its program, whatever a tool's compiler has made of it", async () => {
  const { outputFiles } = await build({
    entryPoints: [join(import.meta.dirname, "../src/sender.ts")],
    bundle: true,
    platform: "node",
    format: "cjs",
    target: "es2020",
    write: false,
  })
  const tool: { exports: { Sender?: typeof Sender } } = { exports: {} }
  runInThisContext(`(module, require) => {${outputFiles[0]?.text}}`)(tool, load)

  const program = runInThisContext(`(${String(tool.exports.Sender)})`) as typeof Sender

  const folder = "/answers"
  expect(new program(load).path(folder, "token")).toBe(new Sender(load).path(folder, "token"))
  expect(String(program)).not.toMatch(/\b__\w+/)
})
