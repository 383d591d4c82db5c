import { expect, test } from "vitest"

import { type ReportedAddresses, PeerAddresses } from "../../../src/io/network/peer-addresses.ts"
import { freePort } from "../../../cluster/free-port.ts"
import { optionsOf, startMember, testMember, until } from "./members.ts"

const LAN = "/ip4/192.0.2.1/tcp/4001"

function whereabouts(found: readonly string[] = []): { book: PeerAddresses; sought: string[] } {
  const sought: string[] = []
  const seek = (key: string): Promise<readonly string[]> => {
    sought.push(key)
    return Promise.resolve(found)
  }
  return { book: new PeerAddresses({ knownAddresses: {}, moved: () => {}, seek }), sought }
}

test("a member is dialled at what it reported, then at what others named, then at the listed addresses", async () => {
  const at = (host: number): string => `/ip4/192.0.2.${host}/tcp/4001`
  const { book, sought } = whereabouts([at(4), "nonsense"])
  book.learnFromMember("b", [at(1)], LAN)

  expect(book.learnFromOther({ key: "b", addresses: [at(1)] })).toBe(false)
  expect(book.learnFromOther({ key: "b", addresses: [at(2), at(1)] })).toBe(true)
  expect(book.find("b", [at(3)])).toEqual([at(1), at(2), at(3)])
  expect(sought).toEqual([])
  expect(await book.seek("b", 1)).toEqual([at(4)])
  expect(sought).toEqual(["b"])
})

test("an invalid address does not keep the others from being called", async () => {
  const [a, b, c] = await Promise.all([testMember("a"), testMember("b"), testMember("c")])
  await using _ = await startMember({
    ...optionsOf(b, [a, b]),
    peers: [{ id: a.id, addresses: [] }],
  })
  // A program answers at this port, but libp2p can't connect to an address of the form
  // /ip4/localhost.
  await using __ = await startMember(optionsOf(c, [c]))
  const knownAddresses = { b: ["/ip4/192.0.2.1/tcp/99999", `/ip4/localhost/tcp/${c.port}`] }
  const seek = (): Promise<readonly string[]> => Promise.resolve([])

  await using caller = await startMember({
    ...optionsOf(a, [a, b]),
    whereabouts: { knownAddresses, moved: () => {}, seek },
  })

  expect(await until(() => caller.seen.includes("up b.0"))).toBe(true)
})

test("a member is looked for although another one now has its address", async () => {
  const [a, b, c] = await Promise.all([testMember("a"), testMember("b"), testMember("c")])
  await using _ = await startMember({
    ...optionsOf(b, [a, b]),
    peers: [{ id: a.id, addresses: [] }],
  })
  await using __ = await startMember(optionsOf(c, [c]))
  const seek = (): Promise<readonly string[]> => Promise.resolve([b.address])

  await using caller = await startMember({
    ...optionsOf(a, [a, b]),
    peers: [{ id: b.id, addresses: [c.address] }],
    whereabouts: { knownAddresses: {}, moved: () => {}, seek },
  })

  expect(await until(() => caller.seen.includes("up b.0"))).toBe(true)
})

test("a loopback address is used and passed on only on the same machine", () => {
  const { book } = whereabouts()
  const local = "/ip4/127.0.0.1/tcp/4001"

  expect(book.learnFromMember("b", [local], "/ip4/192.0.2.1/tcp/50000")).toBe(false)
  expect(book.learnFromMember("b", [local], "/ip4/127.0.0.1/tcp/50000")).toBe(true)
  expect(book.reportedAddresses(["b"])).toEqual([])
  expect(book.reportedAddresses(["b"], true)).toEqual([{ key: "b", addresses: [local] }])
  expect(book.learnFromMember("b", [LAN, local], "/ip4/192.0.2.1/tcp/50000")).toBe(true)
  expect(book.learnFromMember("b", [LAN], "/ip4/192.0.2.1/tcp/50001")).toBe(false)
  expect(book.reportedAddresses(["b", "c"])).toEqual([{ key: "b", addresses: [LAN] }])
})

// Each start of a member that listens on `127.0.0.1:0` has a new port, which the log doesn't have.
test("two members that listen only on loopback find each other through a third one", async () => {
  const all = await Promise.all([testMember("a"), testMember("b"), testMember("c")])
  const [a, b, c] = all
  const peers = all.map((one) => ({ id: one.id, addresses: one === a ? [a.address] : [] }))
  await using _a = await startMember({ ...optionsOf(a, all), peers })
  await using _b = await startMember({ ...optionsOf(b, all), peers })
  await using third = await startMember({ ...optionsOf(c, all), peers })

  expect(await until(() => third.seen.includes("up b.0"))).toBe(true)
})

test("a member that moved is called at its last announced address, also after a restart", async () => {
  const [a, b] = await Promise.all([testMember("a"), testMember("b")])
  const moved = { ...b, address: `/ip4/127.0.0.1/tcp/${await freePort()}` }
  let kept: ReportedAddresses = {}
  const finding = (knownAddresses: ReportedAddresses) => ({
    whereabouts: {
      knownAddresses,
      moved: (now: ReportedAddresses) => void (kept = now),
      seek: () => Promise.resolve([]),
    },
  })
  {
    await using first = await startMember({ ...optionsOf(a, [a, b]), ...finding({}) })
    await using _ = await startMember({ ...optionsOf(moved, [a, b]), listen: [moved.address] })
    await until(() => first.seen.includes("up b.0"))
  }
  expect(kept).toEqual({ b: [moved.address] })

  // The moved member listens at its announced address again. It knows no address of the other one,
  // so only the other one can connect.
  await using _ = await startMember({
    ...optionsOf(moved, [a, b]),
    listen: [moved.address],
    peers: [{ id: a.id, addresses: [] }],
  })
  await using again = await startMember({ ...optionsOf(a, [a, b]), ...finding(kept) })

  expect(await until(() => again.seen.includes("up b.0"))).toBe(true)
})
