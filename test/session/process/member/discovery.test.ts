import { Socket } from "node:dgram"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { rendezvous } from "../../../../src/io/machine/local-addresses.ts"
import { createMdnsResponder, queryMdns } from "../../../../src/io/network/mdns.ts"
import { discovery, type Lan } from "../../../../src/session/process/member/discovery.ts"
import { memoryStorage } from "../../../../cluster/simulate/world/storage.ts"
import { freePort } from "../../../../cluster/free-port.ts"
import { optionsOf, startMember, testMember, until } from "../../../io/network/members.ts"
import { testDirectory } from "../../../io/storage/directory.ts"

function near(key: string, directory: string) {
  const [folder, storage] = [rendezvous(directory), memoryStorage()]
  return discovery({ key, clusterId: "cluster", folder, storage, lan: null })
}

test("two members whose ports have both changed find each other on the local network without publishing their names", async () => {
  const directory = join(testDirectory(), "near")
  const [a, b] = await Promise.all([testMember("a"), testMember("b")])
  const opened = [a, b].map(async (self) => {
    const address = `/ip4/127.0.0.1/tcp/${await freePort()}`
    const { announce, whereabouts } = near(self.key, directory)
    const one = await startMember({ ...optionsOf(self, [a, b]), listen: [address], whereabouts })
    return { ...one, leave: announce(() => [address]) }
  })
  const [first, second] = await Promise.all(opened)
  onTestFinished(async () => {
    await Promise.all([first?.transport.close(), second?.transport.close()])
  })

  expect(await until(() => first?.seen.includes("up b.0") === true)).toBe(true)
  const left = readdirSync(directory)
  const texts = left.map((name) => `${name} ${readFileSync(join(directory, name), "utf8")}`)
  expect(texts).toHaveLength(2)
  for (const text of texts) expect(text).toMatch(/^[0-9a-f]{32} \/ip4\/127\.0\.0\.1\/tcp\/\d+$/)
  first?.leave()
  second?.leave()
  expect(readdirSync(directory)).toEqual([])
})

test("discovery queries use names that change daily, and an unknown peer's response is ignored", async () => {
  // The real date could change during the test.
  const noonMs = Date.UTC(2030, 0, 1, 12)
  const now = vi.spyOn(Date, "now").mockReturnValue(noonMs)
  onTestFinished(() => now.mockRestore())
  const port = await freePort()
  const asked: string[] = []
  let poison: Uint8Array | null = null
  const lan: Lan = {
    async ask(names, forMs) {
      asked.push(...names)
      const told = await queryMdns(names, Math.min(forMs, 100), {
        port,
        interfaces: ["127.0.0.1"],
      })
      return poison === null ? told : [poison, ...told]
    },
    answer: (textFor) => createMdnsResponder(textFor, { port, interfaces: ["127.0.0.1"] }),
  }
  const of = (key: string) =>
    discovery({
      key,
      clusterId: "cluster",
      storage: memoryStorage(),
      lan,
      folder: rendezvous(join(testDirectory(), "near")),
    })
  const there = "/ip4/192.0.2.7/tcp/4001"
  onTestFinished(of("b").announce(() => ["/ip4/127.0.0.1/tcp/4001", there]))

  const { seek } = of("a").whereabouts
  // On a busy machine a query may end before its response has been read.
  await expect.poll(async () => seek("b", 1)).toEqual([there])
  poison = Buffer.from("/ip4/203.0.113.1/tcp/1")

  await expect.poll(async () => seek("b", 1)).toEqual([there])
  expect(await seek("c", 1)).toEqual([])
  expect(new Set(asked)).toHaveLength(2)
  for (const name of asked) expect(name).toMatch(/^[0-9a-f]{32}$/)
  now.mockReturnValue(noonMs + 86_400_000)
  await expect.poll(async () => seek("b", 1)).toEqual([there])
  expect(new Set(asked)).toHaveLength(3)
  // The other member has been away for minutes. From now on it looks for this one, so there is no
  // further query.
  await seek("b", 6)
  expect(new Set(asked)).toHaveLength(3)
})

test("a member that started without a network answers on it later, once it misses another member", async () => {
  const port = await freePort()
  const interfaces = ["192.0.2.1"]
  const joined = vi.spyOn(Socket.prototype, "addMembership")
  onTestFinished(() => joined.mockRestore())
  const { announce, whereabouts } = discovery({
    key: "a",
    clusterId: "cluster",
    storage: memoryStorage(),
    lan: {
      ask: () => Promise.resolve([]),
      answer: (textFor) => createMdnsResponder(textFor, { port, interfaces }),
    },
    folder: rendezvous(join(testDirectory(), "near")),
  })
  onTestFinished(announce(() => []))
  await expect.poll(() => joined.mock.calls).toEqual([["224.0.0.251", "192.0.2.1"]])

  interfaces.push("127.0.0.1")

  await expect
    .poll(async () => {
      await whereabouts.seek("b", 100)
      return joined.mock.calls
    })
    .toContainEqual(["224.0.0.251", "127.0.0.1"])
})
