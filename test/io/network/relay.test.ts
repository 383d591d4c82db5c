import os from "node:os"

import { expect, onTestFinished, test, vi } from "vitest"

import { RELAY_PROTOCOL } from "../../../src/io/network/relay.ts"
import type { P2pOptions } from "../../../src/io/network/options.ts"
import { freePort } from "../../../cluster/free-port.ts"
import { replaceIn } from "../machine/imitated.ts"
import { optionsOf, startMember, type TestMember, testMember, until } from "./members.ts"
import { frame, HELLO, stranger } from "./stranger.ts"

/**
 * Returns the options of a member that knows the relay's address and no other one. If it is started
 * next, it gets its own host name, so the relay doesn't pass on its loopback address either.
 */
async function onlyKnowingRelay(
  self: TestMember,
  members: readonly TestMember[],
): Promise<P2pOptions> {
  replaceIn(os, { hostname: () => `machine-${self.key}` })
  const [relay = self] = members
  const peers = members.map(({ address, id }) => ({
    id,
    addresses: id === relay.id ? [address] : [],
  }))
  return { ...optionsOf(self, members), listen: [`/ip4/127.0.0.1/tcp/${await freePort()}`], peers }
}

const whereabouts = { knownAddresses: {}, moved: () => {}, seek: () => Promise.resolve([]) }

test("two members that cannot connect to each other talk through a relaying one, until that ends", async () => {
  const members = await Promise.all([testMember("r"), testMember("a"), testMember("b")])
  const [r, a, b] = members as [TestMember, TestMember, TestMember]
  const relay = await startMember({
    ...(await onlyKnowingRelay(r, members)),
    listen: [r.address],
    relays: true,
  })
  await using first = await startMember({ ...(await onlyKnowingRelay(a, members)), whereabouts })
  await using second = await startMember({ ...(await onlyKnowingRelay(b, members)), whereabouts })

  expect(await until(() => first.seen.includes("up b.0") && second.seen.includes("up a.0"))).toBe(
    true,
  )
  const data = new Uint8Array(250_000)
  const snapshot = { index: 1, term: 1, config: { voters: ["a"], learners: [] }, data }
  const large = { type: "raft", message: { type: "snapshot", term: 1, snapshot } } as const
  for (let at = 0; at < 8; at += 1) first.transport.send("b.0", large)
  first.transport.send("b.0", { type: "demand", epoch: 1, generation: 7 })

  expect(await until(() => second.seen.includes("a.0 7"))).toBe(true)
  expect(relay.seen.filter((line) => line.startsWith("a.0"))).toEqual([])
  await relay.transport.close()
  expect(await until(() => first.seen.includes("down b.0"))).toBe(true)
})

test("members that listen nowhere say that the relay can't connect them", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  const members = await Promise.all([testMember("r"), testMember("a"), testMember("b")])
  const [r, a, b] = members as [TestMember, TestMember, TestMember]
  const relay = { ...(await onlyKnowingRelay(r, members)), listen: [r.address], relays: true }
  await using _ = await startMember(relay)
  const start = async (one: TestMember) =>
    startMember({ ...(await onlyKnowingRelay(one, members)), listen: [], whereabouts })
  await using _first = await start(a)
  await using _second = await start(b)

  await vi.waitFor(() =>
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("cluster.listen"), {
      code: "QUORATE_RELAY_UNUSABLE",
    }),
  )
})

test("a member that does not relay passes no connection on", async () => {
  const members = await Promise.all([testMember("r"), testMember("a"), testMember("b")])
  const [r, a, b] = members as [TestMember, TestMember, TestMember]
  await using _ = await startMember({
    ...(await onlyKnowingRelay(r, members)),
    listen: [r.address],
  })
  await using first = await startMember({ ...(await onlyKnowingRelay(a, members)), whereabouts })
  await using second = await startMember({ ...(await onlyKnowingRelay(b, members)), whereabouts })
  await until(() => first.seen.includes("up r.0") && second.seen.includes("up r.0"))

  expect(await until(() => first.seen.includes("up b.0"), 700)).toBe(false)
})

test.each([
  ["relays as soon as it learns that it is one", true],
  ["doesn't relay if that is turned off", false],
])("a witness %s", async (_, relaysAsWitness) => {
  const members = await Promise.all([testMember("r"), testMember("a"), testMember("b")])
  const [r, a, b] = members as [TestMember, TestMember, TestMember]
  await using witness = await startMember({
    ...(await onlyKnowingRelay(r, members)),
    listen: [r.address],
    relaysAsWitness,
  })
  await using first = await startMember({ ...(await onlyKnowingRelay(a, members)), whereabouts })
  await using second = await startMember({ ...(await onlyKnowingRelay(b, members)), whereabouts })
  await until(() => first.seen.includes("up r.0") && second.seen.includes("up r.0"))
  expect(first.seen).toEqual(["up r.0"])

  witness.transport.setWitness?.(true)

  const patienceMs = relaysAsWitness ? undefined : 700
  expect(await until(() => first.seen.includes("up b.0"), patienceMs)).toBe(relaysAsWitness)
  expect(first.seen).not.toContain("down r.0")
})

test("a relay that closes its connections does not end a member's application", async () => {
  const [a, b, away] = await Promise.all([testMember("a"), testMember("b"), testMember("away")])
  await using victim = await startMember(optionsOf(a, [a, b, away]))
  await using relay = await stranger(b, a)
  let asked = 0
  await relay.node.handle(RELAY_PROTOCOL, (stream) => {
    asked += 1
    stream.abort(new Error("no"))
  })
  relay.send(frame({ ...HELLO, relays: true }))
  relay.send(frame({ type: "welcome" }))
  await until(() => victim.seen.includes("up b.0"))

  for (let times = 1; times <= 5; times += 1) {
    victim.transport.kick()
    relay.send(frame({ type: "pong" }))
    expect(await until(() => asked >= times)).toBe(true)
  }

  relay.send(frame({ type: "demand", epoch: 1, generation: 7 }))
  expect(await until(() => victim.seen.includes("b.0 7"))).toBe(true)
})
