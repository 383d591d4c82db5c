// @module-tag smoke

import { expect, onTestFinished, test } from "vitest"
import { startProxy } from "../../../cluster/proxy.ts"
import { optionsOf, startMember, testMember, until } from "./members.ts"

test("a connection that is reset is noticed by both sides, and made again", async () => {
  const [a, b] = await Promise.all([testMember("a"), testMember("b")])
  const proxy = await startProxy({ target: { host: "127.0.0.1", port: b.port } })
  const viaProxy = { ...b, address: `/ip4/127.0.0.1/tcp/${proxy.port}` }
  await using one = await startMember(optionsOf(a, [a, viaProxy]))
  // Member b knows no address of a, so only a can connect.
  await using other = await startMember({
    ...optionsOf(b, [a, b]),
    peers: [{ id: a.id, addresses: [] }],
  })
  await until(() => one.seen.includes("up b.0") && other.seen.includes("up a.0"))

  proxy.cut()
  expect(await until(() => one.seen.includes("down b.0") && other.seen.includes("down a.0"))).toBe(
    true,
  )
  proxy.heal()

  expect(await until(() => one.seen.at(-1) === "up b.0")).toBe(true)
  one.transport.send("b.0", { type: "demand", epoch: 1, generation: 7 })
  expect(await until(() => other.seen.includes("a.0 7"))).toBe(true)
  await proxy.close()
})

test("a peer whose connection leads nowhere is called at its other address, before the connection is given up", async () => {
  const [a, b] = await Promise.all([testMember("a"), testMember("b")])
  const proxy = await startProxy({ target: { host: "127.0.0.1", port: b.port } })
  const viaProxy = { ...b, address: `/ip4/127.0.0.1/tcp/${proxy.port}` }
  await using one = await startMember(optionsOf(a, [a, viaProxy]))
  await using other = await startMember({
    ...optionsOf(b, [a, b]),
    peers: [{ id: a.id, addresses: [] }],
  })
  await until(() => one.seen.includes("up b.0") && other.seen.includes("up a.0"))

  proxy.blackhole()
  one.transport.kick()

  // The kick makes a probe its link, which is given up after 3 s without a response. Without the
  // kick that takes 20 s.
  expect(await until(() => one.seen.join() === "up b.0,down b.0,up b.0")).toBe(true)
  one.transport.send("b.0", { type: "demand", epoch: 1, generation: 7 })
  expect(await until(() => other.seen.includes("a.0 7"))).toBe(true)
  await proxy.close()
})

test(
  "members connect over a link with 1.5 s of delay each way, and a probe doesn't end it",
  { tags: "full" },
  async () => {
    const [a, b] = await Promise.all([testMember("a"), testMember("b")])
    const proxy = await startProxy({ target: { host: "127.0.0.1", port: b.port }, delayMs: 1_500 })
    onTestFinished(() => proxy.close())
    const viaProxy = { ...b, address: `/ip4/127.0.0.1/tcp/${proxy.port}` }
    await using other = await startMember({
      ...optionsOf(b, [a, b]),
      peers: [{ id: a.id, addresses: [] }],
    })
    await using one = await startMember(optionsOf(a, [a, viaProxy]))
    expect(await until(() => one.seen.length > 0 && other.seen.length > 0)).toBe(true)

    one.transport.kick()
    one.transport.send("b.0", { type: "demand", epoch: 1, generation: 7 })
    await until(() => other.seen.length > 1)
    other.transport.send("a.0", { type: "demand", epoch: 1, generation: 8 })
    await until(() => one.seen.length > 1)

    expect([one.seen, other.seen]).toEqual([
      ["up b.0", "b.0 8"],
      ["up a.0", "a.0 7"],
    ])
  },
)

test("a message goes to the named incarnation of a member, and to no other", async () => {
  const [a, b] = await Promise.all([testMember("a"), testMember("b")])
  await using one = await startMember(optionsOf(a, [a, b]))
  await using other = await startMember({ ...optionsOf(b, [a, b]), self: "b.3" })
  await until(() => one.seen.includes("up b.3") && other.seen.includes("up a.0"))

  one.transport.send("b.0", { type: "demand", epoch: 1, generation: 1 })
  one.transport.send("b.3", { type: "demand", epoch: 1, generation: 2 })

  expect(await until(() => other.seen.includes("a.0 2"))).toBe(true)
  expect(other.seen).not.toContain("a.0 1")
})

test("two clusters of one name with different founders are told apart", async () => {
  const [a, b] = await Promise.all([testMember("a"), testMember("b")])
  await using one = await startMember(optionsOf(a, [a, b]))
  await using other = await startMember({ ...optionsOf(b, [a, b]), genesis: "another" })

  expect(await until(() => one.seen.includes("refused wrong-genesis"))).toBe(true)
  expect(await until(() => other.seen.includes("refused wrong-genesis"))).toBe(true)
  expect([...one.seen, ...other.seen].filter((line) => line.startsWith("up"))).toEqual([])
})

test("a listen address in use fails with INVALID_OPTIONS", async () => {
  const a = await testMember("a")
  await using _ = await startMember(optionsOf(a, [a]))

  await expect(startMember(optionsOf(a, [a]))).rejects.toMatchObject({
    code: "INVALID_OPTIONS",
    message: `cannot listen on ${a.address} (EADDRINUSE)`,
  })
})

test("five members that start together are all connected, with one connection per pair", async () => {
  const members = await Promise.all(["a", "b", "c", "d", "e"].map(testMember))

  const all = await Promise.all(members.map((member) => startMember(optionsOf(member, members))))

  expect(await until(() => all.every(({ seen }) => seen.length === 4))).toBe(true)
  expect(all.flatMap(({ seen }) => seen).filter((line) => !line.startsWith("up"))).toEqual([])
  await Promise.all(all.map(({ transport }) => transport.close()))
})

// One machine was called, and the other one called at the same moment. That looks like one machine
// with two connections, of which it has to close one. Both machines waited forever.
test.each(["a", "c"])(
  "if two machines have the same key, %s notices it soon, because they take over each other's connection",
  async (name) => {
    const [first, original, { address }] = await Promise.all([
      testMember(name),
      testMember("b"),
      testMember("b"),
    ])
    await using one = await startMember(optionsOf(first, [first, original]))
    await using called = await startMember({
      ...optionsOf(original, [first, original]),
      peers: [{ id: first.id, addresses: [] }],
    })
    await until(() => one.seen.includes("up b.0") && called.seen.includes(`up ${name}.0`))

    await using calling = await startMember({
      ...optionsOf(original, [first, original]),
      listen: [address],
    })

    expect(await until(() => one.seen.join().startsWith("up b.0,down b.0,up b.0"), 20_000)).toBe(
      true,
    )
    expect(await until(() => calling.seen.includes(`up ${name}.0`))).toBe(true)
  },
)

test("a member learns whether its peer sends again after a lost response", async () => {
  const [a, b] = await Promise.all([testMember("a"), testMember("b")])
  await using one = await startMember(optionsOf(a, [a, b]), true)
  await using other = await startMember(optionsOf(b, [a, b]))

  await until(() => one.seen.length > 0 && other.seen.length > 0)

  expect([one.seen[0], other.seen[0]]).toEqual(["up b.0", "up a.0 resends"])
})
