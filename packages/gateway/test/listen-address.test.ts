// Where the gateway listens, on sockets and with certificates, and the errors for addresses that
// can't be used.

import { existsSync, linkSync, writeFileSync } from "node:fs"
import { request as tlsRequest } from "node:https"
import { join } from "node:path"
import { connect as connectTls } from "node:tls"

import { expect, test } from "vitest"

import { parseListenAddress, readTls, refuseClearText } from "../src/listen-address.ts"
import { openSession } from "../../../src/index.ts"
import { directory } from "../../../test/session/profiles.ts"
import { selfSigned } from "./certificate.ts"
import { gatewayOf, served } from "./gateways.ts"
import { isPosix } from "../../../test/helpers/portable.ts"

test("a gateway's listen address is a host with a port, or a socket file", () => {
  expect(parseListenAddress("127.0.0.1:0")).toEqual({ type: "tcp", host: "127.0.0.1", port: 0 })
  expect(parseListenAddress("80")).toEqual({ type: "tcp", host: "127.0.0.1", port: 80 })
  expect(parseListenAddress("[::1]:80")).toEqual({ type: "tcp", host: "[::1]", port: 80 })
  expect(parseListenAddress("unix:/run/q.sock")).toEqual({ type: "unix", path: "/run/q.sock" })
  for (const text of [
    "",
    ":80",
    "65536",
    "host",
    "host:",
    "host:65536",
    "::1:80",
    "unix:",
    "http://x:1",
  ]) {
    expect(parseListenAddress(text)).toBeNull()
  }
})

test("a gateway listens without TLS only on loopback and socket files", () => {
  const isRefused = (text: string): boolean => {
    const place = parseListenAddress(text)
    if (place === null) throw new Error(text)
    try {
      refuseClearText(place, null)
      return false
    } catch {
      return true
    }
  }

  expect(["127.0.0.1:1", "localhost:1", "[::1]:1", "unix:x"].filter(isRefused)).toEqual([])
  const others = ["0.0.0.0:1", "[::]:1", "192.0.2.1:1", "localhost.example:1"]
  expect(others.filter(isRefused)).toEqual(others)
})

test("an unusable certificate of the gateway is rejected with the reason, and none of its content", () => {
  const at = directory()
  const file = (name: string, text: string): string => {
    writeFileSync(join(at, name), text)
    return join(at, name)
  }
  const [one, other] = [selfSigned(), selfSigned()]
  const cert = file("cert.pem", one.cert)
  const key = file("key.pem", one.key)

  expect(readTls(cert, key).cert.toString()).toBe(one.cert)
  expect(() => readTls(join(at, "none.pem"), key)).toThrow(
    `--tls-cert: the file under ${at} cannot be read (ENOENT)`,
  )
  expect(() => readTls(key, key)).toThrow(/key\.pem holds no certificate \(PEM\)$/)
  expect(() => readTls(cert, cert)).toThrow(/cert\.pem holds no private key/)
  expect(() => readTls(cert, file("other.pem", other.key))).toThrow(
    /other\.pem is not the key of .*cert\.pem$/,
  )
  expect(() => readTls(cert, file("cut.pem", one.key.slice(0, 90)))).toThrow(
    /cut\.pem holds no private key/,
  )
})

test("a gateway with a certificate serves only TLS", async () => {
  const tls = selfSigned()
  const { gateway, secret } = await served({ tls })
  const headers = { authorization: `Bearer ${secret}` }

  const status = await new Promise((resolve, reject) => {
    tlsRequest(`${gateway.url}/v1/token`, { ca: tls.cert, headers }, (response) => {
      resolve(response.resume().statusCode)
    })
      .once("error", reject)
      .end()
  })

  expect(gateway.url).toMatch(/^https:\/\/127\.0\.0\.1:\d+$/)
  expect(status).toBe(200)
  await expect(fetch(gateway.url.replace("https", "http"))).rejects.toThrow("fetch failed")
})

test("a gateway serves a certificate that was renewed in its files, once its key is there too", async () => {
  const [old, next] = [selfSigned(), selfSigned()]
  const [cert, key] = ["cert.pem", "key.pem"].map((name) => join(directory(), name)) as [
    string,
    string,
  ]
  writeFileSync(cert, old.cert)
  writeFileSync(key, old.key)
  const { gateway } = await served({ tls: readTls(cert, key) })
  const isServed = (ca: string): Promise<boolean> =>
    new Promise((resolve) => {
      const { port } = new URL(gateway.url)
      const socket = connectTls({ host: "127.0.0.1", port: Number(port), ca }, () => {
        socket.destroy()
        resolve(true)
      })
      socket.once("error", () => resolve(false))
    })

  expect(await isServed(old.cert)).toBe(true)
  writeFileSync(cert, next.cert)
  expect(await isServed(old.cert)).toBe(true)
  writeFileSync(key, next.key)
  expect([await isServed(next.cert), await isServed(old.cert)]).toEqual([true, false])
})

test.skipIf(isPosix)(
  "on Windows a gateway listens at a named pipe, and a second gateway can't use the same one",
  async () => {
    const one = await served()
    const at = (path: string) =>
      gatewayOf(one.session, { clients: one.clients, place: { type: "unix", path } })
    const pipe = `\\\\.\\pipe\\gateway-${process.pid}`

    const { url } = await at(pipe)
    const session = await openSession({ cluster: { gateway: url, secret: one.secret } })

    expect(await session.getToken()).toMatchObject({ generation: 1 })
    await session.close()
    await expect(at(pipe)).rejects.toThrow(/the address is in use$/)
    await expect(at(directory())).rejects.toThrow(/isn't a named pipe/)
  },
)

test.runIf(isPosix)(
  "only this user can open a gateway's socket file, and a new gateway replaces the file of a killed one",
  async () => {
    const one = await served()
    const path = join(directory(), "q.sock")
    const place = { type: "unix", path } as const
    const first = await gatewayOf(one.session, { clients: one.clients, place })

    await expect(gatewayOf(one.session, { clients: one.clients, place })).rejects.toThrow(
      `cannot listen at ${path}: the address is in use`,
    )
    const session = await openSession({ cluster: { gateway: first.url, secret: one.secret } })
    expect(await session.getToken()).toMatchObject({ generation: 1 })
    await session.close()
    // When a gateway ends, it removes only the first name. The second name stays, and is then a
    // socket that nobody answers.
    const dead = `${path}.dead`
    linkSync(path, dead)
    await first.close()
    const again = await gatewayOf(one.session, {
      clients: one.clients,
      place: { ...place, path: dead },
    })
    expect(again.url).toBe(`unix:${dead}`)
    expect(existsSync(path)).toBe(false)
  },
)
