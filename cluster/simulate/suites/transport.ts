/**
 * What every implementation of the port `Transport` must do between members that can reach each
 * other. Faults of a network, and bytes from strangers, are tested beside each implementation.
 */

import { publicKeyFromMemberId } from "../../../src/core/refresh/state/member-id.ts"
import type { MemberId, ResultEntry } from "../../../src/core/refresh/types.ts"
import type { PeerAddress, Transport, WireMessage } from "../../../src/core/ports/transport.ts"
import type { TestRunner } from "./runner.ts"

export type TransportName = "a" | "b" | "c"

export interface TransportSubjectOptions {
  /** The members that may connect. @defaultValue all three */
  readonly approved?: readonly TransportName[] | undefined
  /** @defaultValue the same for all members */
  readonly clusterId?: string | undefined
}

/** Three members that know each other's addresses. */
export interface TransportSubject {
  idOf(name: TransportName): MemberId
  /** Returns the addresses at which the member listens. */
  addressesOf(name: TransportName): readonly string[]
  /**
   * Returns the transport for a new process of the member, not started yet. The previous one was
   * closed.
   */
  open(name: TransportName, options?: TransportSubjectOptions): Transport
  /** Waits until the condition is true. Resolves to false if that takes too long. */
  until(condition: () => boolean): Promise<boolean>
  /** Waits long enough for a mistake to show, if something must not happen. */
  settle(): Promise<void>
  /** Closes everything that is open, and deletes it. */
  destroy(): Promise<void>
}

/** One running process of a member, with everything that it was told, in order. */
interface Life {
  readonly transport: Transport
  /**
   * What happened, in short: `b+` b connected, `b-` b disconnected, `b:7` b asked for a token newer
   * than generation 7, `b!` b says that this member was removed, `b=7` b handed in generation 7.
   */
  readonly seen: string[]
  readonly messages: WireMessage[]
  /** The results that it hands in when it learns that it was removed. */
  readonly pairs: ResultEntry[]
}

interface World extends TransportSubject {
  start(name: TransportName, options?: TransportSubjectOptions): Promise<Life>
  /**
   * Starts a and then b, and waits until they are connected. If both dialled at once, messages
   * could overtake each other until one of the two connections is closed.
   */
  pair(): Promise<readonly [Life, Life]>
}

type Rule = (title: string, body: (world: World) => Promise<void>) => void

const numbered = (generation: number): WireMessage => ({ type: "demand", epoch: 1, generation })

function received(by: MemberId, generation: number): ResultEntry {
  const box = { algorithm: "A256GCM", key: 1, bytes: new Uint8Array(60) }
  const about = { lineage: "b", parent: "a", scope: null, subject: null, resent: false, by }
  const times = { issuedAtMs: 0, lifetimeMs: 1, refreshLifetimeMs: null }
  const pair = { epoch: 1, generation, accessBox: box, refreshBox: box, ...about, ...times }
  return { type: "result", pair, lock: null, signature: new Uint8Array(64) }
}

/** Returns a message with a snapshot of this many bytes. */
function large(length: number): WireMessage {
  const data = Uint8Array.from({ length }, (_, at) => at % 251)
  const config = { voters: ["a"], learners: [] }
  const snapshot = { index: 1, term: 1, config, data }
  return { type: "raft", message: { type: "snapshot", term: 1, snapshot } }
}

/** Registers the test suite. `make` must return three members that have never run. */
export function transportSuite(runner: TestRunner, make: () => Promise<TransportSubject>): void {
  const rule: Rule = (title, body) =>
    runner.test(title, async () => {
      const subject = await make()
      try {
        await body(worldOf(subject))
      } finally {
        await subject.destroy()
      }
    })
  connectionRules(runner, rule)
  admissionRules(runner, rule)
  removalRules(runner, rule)
  messageRules(runner, rule)
  limitRules(runner, rule)
  closingRules(runner, rule)
}

/** The tests use the generation to number their messages. */
function generationOf(message: WireMessage): number {
  return "generation" in message ? message.generation : -1
}

function worldOf(subject: TransportSubject): World {
  const names = ["a", "b", "c"] as const
  const nameOf = (id: MemberId): string => names.find((name) => subject.idOf(name) === id) ?? id
  const start: World["start"] = async (name, options) => {
    const life: Life = {
      transport: subject.open(name, options),
      seen: [],
      messages: [],
      pairs: [],
    }
    await life.transport.start({
      message(from, message) {
        life.messages.push(message)
        const what = message.type === "raft" ? message.message.type : generationOf(message)
        life.seen.push(`${nameOf(from)}:${what}`)
      },
      peer: (id, up) => life.seen.push(`${nameOf(id)}${up ? "+" : "-"}`),
      dismissed(by) {
        life.seen.push(`${nameOf(by)}!`)
        return Promise.resolve(life.pairs)
      },
      surrendered: (from, { pair }) => life.seen.push(`${nameOf(from)}=${pair.generation}`),
    })
    return life
  }
  return {
    idOf: (name) => subject.idOf(name),
    addressesOf: (name) => subject.addressesOf(name),
    open: (name, options) => subject.open(name, options),
    until: (condition) => subject.until(condition),
    settle: () => subject.settle(),
    destroy: () => subject.destroy(),
    start,
    async pair() {
      const a = await start("a")
      await subject.settle()
      const b = await start("b")
      await subject.until(() => a.seen.includes("b+") && b.seen.includes("a+"))
      await subject.settle()
      return [a, b]
    },
  }
}

function connectionRules({ expect }: TestRunner, rule: Rule): void {
  rule("members that start at the same moment each report one connection", async (world) => {
    const [a, b] = await Promise.all([world.start("a"), world.start("b")])
    await world.until(() => a.seen.includes("b+") && b.seen.includes("a+"))
    await world.settle()

    expect([a.seen, b.seen]).toEqual([["b+"], ["a+"]])
  })

  rule("a member that starts later is found", async (world) => {
    const b = await world.start("b")
    await world.settle()
    expect(b.seen).toEqual([])
    const lives = [await world.start("a"), await world.start("c")]

    expect(await world.until(() => b.seen.length === 2)).toBe(true)
    expect(await world.until(() => lives.every(({ seen }) => seen.length === 2))).toBe(true)
  })

  rule(
    "a member that closes is reported as disconnected, and is found again when it returns",
    async (world) => {
      const [a, b] = await world.pair()
      // If two members called each other at the same time, they may still be deciding which
      // connection to keep.
      await world.settle()

      await b.transport.close()
      expect(await world.until(() => a.seen.includes("b-"))).toBe(true)
      const again = await world.start("b")
      expect(await world.until(() => a.seen.at(-1) === "b+" && again.seen.includes("a+"))).toBe(
        true,
      )
      a.transport.send(world.idOf("b"), numbered(1))

      expect(await world.until(() => again.seen.includes("a:1"))).toBe(true)
      expect(a.seen).toEqual(["b+", "b-", "b+"])
      expect(b.seen).toEqual(["a+"])
    },
  )

  rule("a request to reconnect does not disturb an open connection", async (world) => {
    const [a, b] = await world.pair()

    a.transport.kick()
    b.transport.kick()
    await world.settle()

    expect([a.seen, b.seen]).toEqual([["b+"], ["a+"]])
  })
}

function admissionRules({ expect }: TestRunner, rule: Rule): void {
  rule(
    "a program without a member's key cannot connect, and the members stay connected",
    async (world) => {
      const a = await world.start("a", { approved: ["a", "b"] })
      const c = await world.start("c")
      const b = await world.start("b", { approved: ["a", "b"] })

      expect(await world.until(() => a.seen.includes("b+") && b.seen.includes("a+"))).toBe(true)
      await world.settle()
      c.transport.send(world.idOf("a"), numbered(1))
      await world.settle()

      expect([a.seen, b.seen, c.seen]).toEqual([["b+"], ["a+"], []])
    },
  )

  rule(
    "a member can connect once it is approved, and is disconnected when that ends",
    async (world) => {
      const peers = (...names: readonly TransportName[]): readonly PeerAddress[] =>
        names.map((name) => ({ id: world.idOf(name), addresses: world.addressesOf(name) }))
      const a = await world.start("a", { approved: ["a", "b"] })
      const b = await world.start("b")
      const c = await world.start("c")
      await world.until(() => a.seen.includes("b+"))

      a.transport.approve(peers("b", "c"), [])
      expect(await world.until(() => a.seen.includes("c+") && c.seen.includes("a+"))).toBe(true)
      a.transport.approve(peers("b"), [])
      expect(await world.until(() => a.seen.includes("c-") && c.seen.includes("a-"))).toBe(true)
      await world.settle()

      expect(a.seen).toEqual(["b+", "c+", "c-"])
      expect(b.seen.filter((one) => one.startsWith("a"))).toEqual(["a+"])
    },
  )

  rule("a member of another cluster cannot connect", async (world) => {
    const a = await world.start("a")
    const b = await world.start("b", { clusterId: "another" })

    await world.settle()
    b.transport.send(world.idOf("a"), numbered(1))
    await world.settle()

    expect([a.seen, b.seen]).toEqual([[], []])
  })
}

function removalRules({ expect }: TestRunner, rule: Rule): void {
  rule(
    "a removed member is told about its removal, at once and whenever it connects again",
    async (world) => {
      const [a, b] = await world.pair()

      a.transport.approve([], [world.idOf("b")])
      expect(await world.until(() => b.seen.includes("a!") && a.seen.includes("b-"))).toBe(true)
      await b.transport.close()
      const again = await world.start("b")

      expect(await world.until(() => again.seen.includes("a!"))).toBe(true)
      await world.settle()
      expect(a.seen).toEqual(["b+", "b-"])
    },
  )

  rule(
    "a removed member may hand in the pair of its last refresh, and gets no other messages",
    async (world) => {
      const [a, b] = await world.pair()
      const id = world.idOf("b")
      b.pairs.push(received(id, 7), received(id, 8))

      a.transport.approve([], [id])
      a.transport.send(id, numbered(1))
      b.transport.send(world.idOf("a"), numbered(2))

      expect(await world.until(() => a.seen.includes("b=8"))).toBe(true)
      expect(a.seen.slice(0, 4)).toEqual(["b+", "b-", "b=7", "b=8"])
      expect(b.messages).toEqual([])
    },
  )

  rule(
    "a removed member may hand in the pair of its last refresh when it connects again",
    async (world) => {
      const [a, b] = await world.pair()
      await b.transport.close()
      await world.until(() => a.seen.includes("b-"))
      a.transport.approve([], [world.idOf("b")])

      const again = await world.start("b")
      again.pairs.push(received(world.idOf("b"), 7))

      expect(await world.until(() => a.seen.includes("b=7"))).toBe(true)
    },
  )

  rule("a removed member cannot return under another id", async (world) => {
    const a = await world.start("a")
    a.transport.approve([], [`${publicKeyFromMemberId(world.idOf("b"))}.7`])

    const b = await world.start("b")

    expect(await world.until(() => b.seen.includes("a!"))).toBe(true)
    await world.settle()
    expect(a.seen).toEqual([])
  })
}

function messageRules({ expect }: TestRunner, rule: Rule): void {
  rule(
    "messages arrive unchanged and in order, after the peer was reported as connected",
    async (world) => {
      const [a, b] = await world.pair()

      for (let number = 0; number < 200; number += 1)
        a.transport.send(world.idOf("b"), numbered(number))

      expect(await world.until(() => b.seen.length === 201)).toBe(true)
      expect(b.seen).toEqual(["a+", ...Array.from({ length: 200 }, (_, at) => `a:${at}`)])
      expect(b.messages[7]).toEqual(numbered(7))
    },
  )

  rule("a peer can be answered as soon as it is reported as connected", async (world) => {
    const seen: string[] = []
    const names = ["a", "b"] as const
    for (const [self, peer] of [names, names.toReversed()] as const) {
      if (self === undefined || peer === undefined) continue
      const transport = world.open(self)
      await transport.start({
        message: (_, message) => seen.push(`${self} ${message.type}`),
        peer: (id, up) => (up ? transport.send(id, numbered(1)) : undefined),
      })
    }

    expect(await world.until(() => seen.length === 2)).toBe(true)
  })

  rule("a large message arrives completely", async (world) => {
    const [a, b] = await world.pair()

    for (let at = 0; at < 8; at += 1) a.transport.send(world.idOf("b"), large(200_000))

    expect(await world.until(() => b.messages.length >= 4)).toBe(true)
    expect(b.messages[3]).toEqual(large(200_000))
  })
}

function limitRules({ expect }: TestRunner, rule: Rule): void {
  rule(
    "a message that is too long for a frame is dropped, and the connection stays",
    async (world) => {
      const [a, b] = await world.pair()

      a.transport.send(world.idOf("b"), large(300_000))
      a.transport.send(world.idOf("b"), numbered(2))

      expect(await world.until(() => b.seen.includes("a:2"))).toBe(true)
      expect(b.seen).toEqual(["a+", "a:2"])
    },
  )

  rule("a flood may lose messages, but their order and the connection stay", async (world) => {
    const [a, b] = await world.pair()
    const to = world.idOf("b")
    const last = 20_000

    for (let number = 0; number < last; number += 1) a.transport.send(to, numbered(number))
    // The queue may still be full for a while, so the last message is sent until it arrives.
    const arrived = await world.until(() => {
      a.transport.send(to, numbered(last))
      return b.seen.at(-1) === `a:${last}`
    })

    expect(arrived).toBe(true)
    const numbers = b.messages.map((message) => generationOf(message))
    expect(numbers).toEqual(numbers.toSorted((x, y) => x - y))
    expect(b.seen.includes("a-")).toBe(false)
  })

  rule("a message to an absent member is dropped", async (world) => {
    const [a] = await world.pair()

    a.transport.send(world.idOf("c"), numbered(1))
    a.transport.send("nobody.0", numbered(1))
    await world.settle()
    const c = await world.start("c")
    await world.until(() => c.seen.includes("a+"))
    await world.settle()

    expect(c.messages).toEqual([])
  })
}

function closingRules({ expect }: TestRunner, rule: Rule): void {
  rule("a closed transport reports and sends nothing more", async (world) => {
    const [a, b] = await world.pair()

    a.transport.send(world.idOf("b"), numbered(1))
    const closing = b.transport.close()
    a.transport.send(world.idOf("b"), numbered(2))
    await closing
    const before = [...b.seen]
    b.transport.send(world.idOf("a"), numbered(3))
    b.transport.kick()
    await world.settle()

    expect(b.seen).toEqual(before)
    expect(a.messages).toEqual([])
  })

  rule("a transport may be closed twice, or before its start", async (world) => {
    const [a] = await world.pair()

    await Promise.all([a.transport.close(), a.transport.close()])
    await a.transport.close()
    await world.open("c").close()

    expect(a.seen).toEqual(["b+"])
  })

  rule("a transport knows its listen addresses after its start", async (world) => {
    const a = await world.start("a")

    expect(a.transport.addresses().length > 0).toBe(true)
  })
}
