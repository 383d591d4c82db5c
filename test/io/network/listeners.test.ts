import { once } from "node:events"
import { createServer, type Server } from "node:net"
import os from "node:os"

import { expect, onTestFinished, test } from "vitest"

import { Listeners } from "../../../src/io/network/listeners.ts"
import type { TcpService } from "../../../src/io/network/tcp-service.ts"
import type { ReportedAddresses } from "../../../src/io/network/peer-addresses.ts"
import { replaceIn } from "../machine/imitated.ts"
import { optionsOf, startMember, testMember, until } from "./members.ts"

async function occupy(port: number): Promise<Server> {
  const server = createServer((socket) => socket.destroy()).listen(port, "127.0.0.1")
  await once(server, "listening")
  onTestFinished(() => void server.close())
  return server
}

test("a member whose port is in use dials its peers, and announces the port once it is free", async () => {
  const [a, b] = await Promise.all([testMember("a"), testMember("b")])
  const occupier = await occupy(a.port)
  const failures: string[] = []
  let stored: ReportedAddresses = {}
  const options = optionsOf(b, [a, b])
  await using peer = await startMember({
    ...options,
    whereabouts: { ...options.whereabouts, moved: (now) => void (stored = now) },
  })

  await using member = await startMember({
    ...optionsOf(a, [a, b]),
    listenFailed: ({ message }) => void failures.push(message),
  })

  expect(await until(() => peer.seen.includes("up a.0"))).toBe(true)
  await expect(member.transport.listening()).rejects.toMatchObject({ code: "INVALID_OPTIONS" })

  occupier.close()

  await expect.poll(() => stored).toEqual({ a: [a.address] })
  await member.transport.listening()
  expect(failures).toEqual([`cannot listen on ${a.address} (EADDRINUSE)`])
  expect(peer.seen).toEqual(["up a.0"])
})

test("a member whose usual port is in use takes another one, and gets the usual one back", async () => {
  const a = await testMember("a")
  const occupier = await occupy(a.port)
  const listen = ["/ip4/127.0.0.1/tcp/0"]

  await using member = await startMember({
    ...optionsOf(a, [a]),
    listen,
    preferredPort: String(a.port),
  })
  const [meanwhile] = member.transport.addresses()
  occupier.close()

  await expect.poll(() => member.transport.addresses()).toEqual([a.address, meanwhile])
})

test("a member's addresses include a public one, and follow the interfaces", async () => {
  const a = await testMember("a")
  const at = (address: string) => [{ address, family: "IPv4", internal: false }]
  const interfaces: Record<string, unknown> = { eth0: at("203.0.114.7") }
  replaceIn(os, { networkInterfaces: () => interfaces })
  let changes = 0
  // It has no peers, so nothing dials these addresses.
  await using member = await startMember({
    ...optionsOf(a, [a]),
    listen: [`/ip4/0.0.0.0/tcp/${a.port}`],
    addressesChanged: () => (changes += 1),
  })
  const hosts = (): unknown => member.transport.addresses().map((address) => address.split("/")[2])
  member.transport.kick()
  expect([hosts(), changes]).toEqual([["203.0.114.7", "127.0.0.1"], 1])

  interfaces["tun0"] = at("10.8.0.6")
  member.transport.kick()

  expect([hosts(), changes]).toEqual([["203.0.114.7", "10.8.0.6", "127.0.0.1"], 2])
})

test("the default address gains IPv6 when the machine moves to a network without IPv4", async () => {
  let own = { address: "192.168.1.10", family: "IPv4" }
  replaceIn(os, { networkInterfaces: () => ({ eth0: [own] }) })
  const bound: string[] = []
  const tcp = { listen: async (address: string) => void bound.push(address) }
  const options = { listen: ["/ip4/0.0.0.0/tcp/0"], preferredPort: "20001", random: Math.random }
  const listeners = new Listeners(tcp as unknown as TcpService, options, () => {})
  await listeners.start()
  expect(bound).toEqual(["/ip4/0.0.0.0/tcp/20001"])

  own = { address: "fd00::10", family: "IPv6" }
  listeners.kick()
  listeners.kick()

  expect(bound).toEqual(["/ip4/0.0.0.0/tcp/20001", "/ip6/::/tcp/20001"])
})
