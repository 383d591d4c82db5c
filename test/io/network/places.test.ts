/** The limits on how many connections one key may hold, so that enough remain for the others. */

import type { Connection } from "@libp2p/interface"
import { multiaddr } from "@multiformats/multiaddr"
import { expect, onTestFinished, test } from "vitest"

import { p2pTransport } from "../../../src/io/network/transport.ts"
import { peerIdText } from "../../../src/io/network/node.ts"
import { RELAYED_PROTOCOL } from "../../../src/io/network/relay.ts"
import { optionsOf, startMember, testMember, until } from "./members.ts"
import { frame, HELLO, stranger } from "./stranger.ts"

test(
  "a removed device that keeps silent connections open has few of them, and not for long",
  { tags: "full" },
  async () => {
    const [a, b] = await Promise.all([testMember("a"), testMember("b")])
    await using victim = await startMember(optionsOf(a, [a, b]))
    victim.transport.approve([], [b.id])
    await using removed = await stranger(b, a)
    const address = multiaddr(`${a.address}/p2p/${peerIdText(a.publicKey)}`)
    const kept = new Set<Connection>()

    for (let times = 0; times < 12; times += 1) {
      const connection = await removed.node.dial(address, { force: true })
      connection.addEventListener("close", () => kept.delete(connection))
      kept.add(connection)
    }

    // This is checked at once, because later the member closes all of them for their silence.
    expect(kept.size).toBeLessThanOrEqual(6)
    expect(await until(() => kept.size === 0)).toBe(true)
  },
)

test("a removed device that connects learns neither the name nor the addresses of a member", async () => {
  const [a, b] = await Promise.all([testMember("a"), testMember("b")])
  await using victim = await startMember({ ...optionsOf(a, [a, b]), name: "attic" })
  const heardBy = async (): Promise<string> => {
    await using caller = await stranger(b, a)
    caller.send(frame(HELLO))
    await until(() => caller.heard().includes("genesis"))
    return caller.heard()
  }

  const member = await heardBy()
  victim.transport.approve([], [b.id])
  const removed = await heardBy()

  const places = [`/tcp/${a.port}`, "attic"]
  expect(places.filter((place) => member.includes(place))).toEqual(places)
  expect(places.filter((place) => removed.includes(place))).toEqual([])
  expect(removed).toContain("genesis")
})

test("a removed device that can only be dialled gets the notice of its removal, and nothing else", async () => {
  const [a, b] = await Promise.all([testMember("a"), testMember("b")])
  const member = p2pTransport({ ...optionsOf(a, [a, b]), peers: [] })
  const removed = p2pTransport({ ...optionsOf(b, [a, b]), peers: [{ id: a.id, addresses: [] }] })
  onTestFinished(async () => {
    await Promise.all([member.close(), removed.close()])
  })
  const seen: string[] = []
  member.approve([], [b.id])
  await member.start({
    message: () => {},
    peer: () => seen.push("connected"),
    removalDelivered: (to) => seen.push(`${to} was told`),
  })
  await removed.start({
    message: (_, { type }) => seen.push(type),
    peer: (_, up, program) => up && seen.push(`release "${program?.release}"`),
    dismissed: (by) => (seen.push(`removed by ${by}`), Promise.resolve([])),
  })

  member.callRemoved?.([{ id: b.id, addresses: [b.address] }])

  await until(() => seen.includes("b.0 was told"))
  expect(seen).toEqual(['release ""', "removed by a.0", "b.0 was told"])
})

test("only a relaying member may bring connections, and it leaves room for those of the same machine", async () => {
  const [a, b, c] = await Promise.all([testMember("a"), testMember("b"), testMember("c")])
  const members = [a, b, c]
  await using victim = await startMember({
    ...optionsOf(a, members),
    peers: [b, c].map(({ id }) => ({ id, addresses: [] })),
  })
  await using liar = await stranger(b, a)
  const bring = async (): Promise<boolean> => {
    const stream = await liar.connection.newStream(RELAYED_PROTOCOL, { maxOutboundStreams: 128 })
    let isSpokenTo = false
    stream.addEventListener("message", () => (isSpokenTo = true))
    if (stream.status === "open") stream.send(Buffer.from("\u0013/multistream/1.0.0\n"))
    await until(() => isSpokenTo || stream.status !== "open")
    stream.abort(new Error("enough"))
    return isSpokenTo
  }
  expect(await bring()).toBe(false)
  liar.send(frame({ ...HELLO, relays: true }))
  liar.send(frame({ type: "welcome" }))
  await until(() => victim.seen.includes("up b.0"))
  expect(await bring()).toBe(true)

  let spokenTo = 0
  for (let times = 0; times < 200; times += 1) spokenTo += Number(await bring())

  expect(spokenTo).toBeLessThan(128)
  await using _ = await startMember(optionsOf(c, members))
  expect(await until(() => victim.seen.includes("up c.0"))).toBe(true)
})
