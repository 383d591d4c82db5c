import { once } from "node:events"
import { createServer, type Server } from "node:net"
import os from "node:os"

import { expect, onTestFinished, test } from "vitest"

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
  expect(failures).toEqual([`cannot listen on ${a.address}`])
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
