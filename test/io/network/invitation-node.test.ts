import { randomBytes } from "node:crypto"
import { connect } from "node:net"

import { expect, onTestFinished, test } from "vitest"

import type { Conversation } from "../../../src/io/network/take-turns.ts"
import {
  type InvitationNode,
  type InvitationNodeOptions,
  callInviter,
  type InviterCallResult,
  startInvitationNode,
} from "../../../src/io/network/invitation-node.ts"
import { freePort } from "../../../cluster/free-port.ts"
import { publicKeyOfSeed, until } from "./members.ts"

const LOOPBACK = ["/ip4/127.0.0.1/tcp/0"]
const [host, guest, other] = [randomBytes(32), randomBytes(32), randomBytes(32)]

interface Opened extends InvitationNode {
  readonly visits: Conversation[]
  readonly refusals: () => number
}

async function startNode(options: Partial<InvitationNodeOptions> = {}): Promise<Opened> {
  const visits: Conversation[] = []
  let refusals = 0
  const door = await startInvitationNode({
    signingSeed: host,
    listen: LOOPBACK,
    expectedKey: publicKeyOfSeed(guest),
    visit: async (conversation) => void visits.push(conversation),
    refused: () => (refusals += 1),
    ...options,
  })
  onTestFinished(async () => door.close())
  return { ...door, visits, refusals: () => refusals }
}

async function knocked(
  addresses: readonly string[],
  signingSeed: Uint8Array = guest,
  expected: Uint8Array | null = publicKeyOfSeed(host),
): Promise<InviterCallResult> {
  const answer = await callInviter({
    signingSeed,
    addresses,
    host: expected,
    frameBytesMax: 65_536,
  })
  if (answer.type === "open") onTestFinished(async () => answer.conversation.close())
  return answer
}

async function talking(door: Opened): Promise<readonly [Conversation, Conversation]> {
  const answer = await knocked(door.addresses)
  if (answer.type !== "open") throw new Error(answer.type)
  answer.conversation.send("hello")
  await until(() => door.visits.length > 0)
  const [inside] = door.visits
  if (inside === undefined) throw new Error("nobody came")
  return [answer.conversation, inside]
}

test("a device with the invitation's key is heard, and each side knows the other's key", async () => {
  const door = await startNode()

  const [outside, inside] = await talking(door)

  expect(await inside.next(1_000)).toBe("hello")
  inside.send({ well: "come" })
  expect(await outside.next(1_000)).toEqual({ well: "come" })
  expect([...outside.peer]).toEqual([...publicKeyOfSeed(host)])
  expect([...inside.peer]).toEqual([...publicKeyOfSeed(guest)])
})

test("a device with another key gets no stream, and the rejection is counted", async () => {
  const door = await startNode()

  expect((await knocked(door.addresses, other)).type).toBe("turned-away")

  expect(door.visits).toEqual([])
  expect(door.refusals()).toBe(1)
})

test("a joining device does not speak to a device with another key than the inviter's", async () => {
  const door = await startNode({ expectedKey: null })

  const answer = await knocked(door.addresses, guest, publicKeyOfSeed(other))

  expect(answer.type).toBe("turned-away")
  expect(door.visits).toEqual([])
})

test("a closed invitation is told apart from an unreachable device", async () => {
  const nobody = `/ip4/127.0.0.1/tcp/${await freePort()}`

  expect((await knocked([nobody])).type).toBe("closed")
  expect((await knocked(["/dns4/nobody.invalid/tcp/1"])).type).toBe("unreachable")
})

test("a joining device that sends too many or too long messages is disconnected", async () => {
  for (const words of [["a", "b", "c", "d"], ["x".repeat(9_000)]]) {
    const door = await startNode()
    const [outside, inside] = await talking(door)

    for (const word of words) outside.send(word)

    await expect(inside.ended).resolves.toBeUndefined()
    await expect(outside.ended).resolves.toBeUndefined()
  }
})

test("a joining device that is silent for one turn may still speak later", async () => {
  const door = await startNode()
  const [outside, inside] = await talking(door)
  await inside.next(1_000)

  expect(await inside.next(20)).toBeUndefined()
  outside.send("late")

  expect(await inside.next(1_000)).toBe("late")
})

test("of many devices that connect at once only a few are heard at a time, and the invited one later gets in", async () => {
  const door = await startNode()
  const port = Number(door.addresses[0]?.split("/").at(-1))
  const crowd = Array.from({ length: 50 }, () => connect(port, "127.0.0.1"))
  let gone = 0
  for (const socket of crowd) socket.on("error", () => {}).on("close", () => (gone += 1))
  onTestFinished(() => {
    for (const socket of crowd) socket.destroy()
  })

  expect(await until(() => gone >= 42)).toBe(true)

  await expect
    .poll(async () => (await knocked(door.addresses)).type, { interval: 300 })
    .toBe("open")
})

test("a conversation that fails ends alone, and the next device is heard", async () => {
  const door = await startNode({ visit: () => Promise.reject(new Error("the disk is full")) })

  const answer = await knocked(door.addresses)
  if (answer.type !== "open") throw new Error(answer.type)

  await expect(answer.conversation.ended).resolves.toBeUndefined()
  expect((await knocked(door.addresses)).type).toBe("open")
})
