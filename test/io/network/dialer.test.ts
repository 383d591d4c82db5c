import { once } from "node:events"
import net, { type AddressInfo, createServer, type Socket } from "node:net"

import { expect, onTestFinished, test, vi } from "vitest"

import { Dialer } from "../../../src/io/network/dialer.ts"
import { memberGater } from "../../../src/io/network/gater.ts"
import { peerIdText, startNode, stopNode } from "../../../src/io/network/node.ts"
import { type TestMember, testMember, until } from "./members.ts"

async function nodeOf({ signingSeed }: TestMember, listen: readonly string[]) {
  const gater = memberGater(
    () => true,
    () => {},
  )
  const node = await startNode({ signingSeed, listen, gater })
  onTestFinished(() => stopNode(node))
  return node
}

async function dialerTo(target: TestMember): Promise<Dialer> {
  await nodeOf(target, [target.address])
  const caller = await nodeOf(await testMember("caller"), [])
  return new Dialer(caller.services.tcp, peerIdText(target.publicKey))
}

/** Accepts connections and never answers, as a captive portal or a frozen process does. */
async function muteServer(): Promise<{ address: string; sockets: Socket[] }> {
  const sockets: Socket[] = []
  const server = createServer((socket) => sockets.push(socket.on("error", () => {}).resume()))
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void server.close())
  return { address: `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`, sockets }
}

test("the peer is reached behind a mute address, a closed one, an invalid one and another peer", async () => {
  const [peer, other, gone] = await Promise.all([testMember("a"), testMember("b"), testMember("c")])
  const [dialer, mute] = [await dialerTo(peer), await muteServer()]
  await nodeOf(other, [other.address])

  const { connection, failures } = await dialer.dial([
    mute.address,
    gone.address,
    "/ip4/nonsense",
    other.address,
    peer.address,
  ])

  expect(connection?.remoteAddr.toString()).toContain(peer.address)
  expect(failures).toContainEqual({
    address: gone.address,
    hasAnswered: false,
    code: "ECONNREFUSED",
  })
  // The mute address was cancelled, and didn't run into its timeout.
  expect(failures.map(({ address }) => address)).not.toContain(mute.address)
  expect(await until(() => mute.sockets[0]?.destroyed === true)).toBe(true)
  expect(connection?.status).toBe("open")
})

test("the socket doesn't get the dial's signal, whose abort would end a process in Bun", async () => {
  const peer = await testMember("a")
  const dialer = await dialerTo(peer)
  const connect = vi.spyOn(net, "connect")
  onTestFinished(() => connect.mockRestore())

  await dialer.dial([peer.address])

  expect(connect.mock.calls).toEqual([[expect.objectContaining({ port: peer.port })]])
  expect(connect.mock.calls[0]?.[0]).not.toHaveProperty("signal")
})

test("of overlapping dials only one gets a connection", async () => {
  const peer = await testMember("a")
  const dialer = await dialerTo(peer)

  const results = await Promise.all([1, 2, 3].map(() => dialer.dial([peer.address])))

  expect(results.flatMap(({ connection }) => connection?.status ?? [])).toEqual(["open"])
})

test("a cancelled dial ends without trying its other addresses, and the next one works", async () => {
  const peer = await testMember("a")
  const [dialer, mute] = [await dialerTo(peer), await muteServer()]

  const cancelled = dialer.dial([mute.address, peer.address])
  dialer.cancel()

  expect(await cancelled).toEqual({ connection: null, failures: [] })
  expect((await dialer.dial([peer.address])).connection?.status).toBe("open")
})
