// @module-tag long

// Sends endless input without a key to each kind of port and socket that quorate opens. The bounds
// are those of "Callers without a key" in docs/reference/limits.md.

import { randomBytes } from "node:crypto"
import { createSocket } from "node:dgram"
import { subscribe, unsubscribe } from "node:diagnostics_channel"
import { once } from "node:events"
import { readdirSync } from "node:fs"
import { get as getTls } from "node:https"
import { connect, type Socket } from "node:net"
import { join } from "node:path"
import { connect as connectTls } from "node:tls"

import { expect, onTestFinished, test, vi } from "vitest"

import { freePort } from "../cluster/free-port.ts"
import { readOrCreateClientSecret } from "../packages/gateway/src/clients.ts"
import { serveMcpServers } from "../packages/gateway/src/mcp-servers.ts"
import { selfSigned } from "../packages/gateway/test/certificate.ts"
import { served } from "../packages/gateway/test/gateways.ts"
import { lockBySocket } from "../packages/refresh-once/src/folder/socket-lock.ts"
import { callInviter, startInvitationNode } from "../src/io/network/invitation-node.ts"
import { createMdnsResponder, queryMdns } from "../src/io/network/mdns.ts"
import { Relays } from "../src/io/network/relay.ts"
import { loopbackServer } from "../src/io/oauth/login/loopback-server.ts"
import { flood, type Input, randomText, trickle } from "./helpers/endless-bytes.ts"
import { isPosix } from "./helpers/portable.ts"
import { linkTo, serveMember } from "./io/machine/ipc-helpers.ts"
import { optionsOf, publicKeyOfSeed, startMember, testMember } from "./io/network/members.ts"
import { testDirectory } from "./io/storage/directory.ts"

const KIB = 1_024
const LOOPBACK = "127.0.0.1"

const RANDOM: readonly Input[] = [1, 2].map((seed) => ({
  head: "",
  repeated: randomText(seed, 4_096),
}))
const ANY: readonly Input[] = [
  { head: "", repeated: "\u0080" },
  { head: "\u00FF\u00FF\u00FF\u007F", repeated: "x" },
  ...RANDOM,
]
const MULTISTREAM = "\u0013/multistream/1.0.0\n"
const LIBP2P: readonly Input[] = [
  ...ANY,
  { head: MULTISTREAM, repeated: "\u0080" },
  { head: MULTISTREAM, repeated: "\u0003/x\n" },
  { head: `${MULTISTREAM}\u0007/noise\n\u00FF\u00FF`, repeated: "x" },
]
const FRAMES: readonly Input[] = [
  ...ANY,
  // The longest frame of an IPC client, and endless frames with an empty map.
  { head: "\u0000\u0002\u0000\u0000", repeated: "x" },
  { head: "", repeated: "\u0000\u0000\u0000\u0001\u0080" },
]
const start = (line: string): string => `${line} HTTP/1.1\r\nHost: localhost\r\n`
const HUGE = "Content-Length: 999999999999\r\n\r\n"
const HTTP: readonly Input[] = [
  ...ANY,
  { head: "", repeated: "\r\n" },
  { head: `${start("GET /")}Name:`, repeated: " " },
  { head: start("GET /"), repeated: "Name: value\r\n" },
  { head: `${start("POST /token")}Transfer-Encoding: chunked\r\n\r\n`, repeated: "0" },
  ...["GET /healthz", "GET /metrics", "POST /v1/refresh", "POST /dashboard/enter"].map((line) => ({
    head: `${start(line)}Authorization: Bearer wrong\r\n${HUGE}`,
    repeated: "x",
  })),
  { head: "", repeated: `${start("GET /healthz")}Name: ${"x".repeat(1_000)}\r\n\r\n` },
  {
    head: `${start("GET /dashboard/live")}Connection: upgrade\r\nUpgrade: websocket\r\n\r\n`,
    repeated: "x",
  },
]
/** A handshake message of the greatest length, in endless records. */
const TLS: Input = {
  head: "\u0016\u0003\u0001\u0000\u0004\u0001\u0001\u00FF\u00FF",
  repeated: `\u0016\u0003\u0001\u0010\u0000${"x".repeat(4_096)}`,
}

interface Listener {
  readonly call: () => Socket | Promise<Socket>
  /** Throws unless a caller with a key gets its response. */
  readonly serves: () => Promise<unknown>
}

const callPort = (port: number | string): Socket => connect(Number(port), LOOPBACK)
const portOf = (multiaddr = ""): string => multiaddr.split("/").at(-1) ?? ""

async function member(): Promise<Listener> {
  const members = await Promise.all([testMember("a"), testMember("b")])
  const own = await startMember(optionsOf(members[0], members))
  onTestFinished(() => own.transport.close())
  return {
    call: () => callPort(members[0].port),
    async serves() {
      await using other = await startMember(optionsOf(members[1], members))
      await expect.poll(() => other.seen).toContain("up a.0")
    },
  }
}

/** The port on loopback through which a member dials another one by way of a relay. */
async function relayEntrance(): Promise<Listener> {
  const members = await Promise.all([testMember("a"), testMember("b"), testMember("r")])
  const [a, b, r] = members
  const opened = vi.spyOn(Relays.prototype, "open")
  onTestFinished(() => opened.mockRestore())
  // If the relay dialled too, one of two connections would be closed, with all that it carries.
  const peers = members.map(({ address, id }) => ({ id, addresses: id === r.id ? [address] : [] }))
  const relay = await startMember({ ...optionsOf(r, members), peers, relays: true })
  const first = await startMember({ ...optionsOf(a, members), peers })
  const second = await startMember({ ...optionsOf(b, members), peers })
  for (const { transport } of [first, second, relay]) onTestFinished(() => transport.close())
  for (const { seen } of [first, second]) await expect.poll(() => seen).toContain("up r.0")
  await expect.poll(() => relay.seen).toEqual(expect.arrayContaining(["up a.0", "up b.0"]))
  const call = async (): Promise<Socket> => {
    const [address] = await (opened.mock.contexts[1] as Relays).to(b.publicKey)
    return callPort(portOf(address))
  }
  return {
    call,
    async serves() {
      const socket = (await call()).on("error", () => {})
      socket.write(MULTISTREAM)
      expect(String(await once(socket, "data"))).toBe(MULTISTREAM)
      socket.destroy()
    },
  }
}

const GUEST = randomBytes(32)

/** An invitation that returns each message. Without `expectedKey`, it is that of a code. */
async function echoingInvitation(expectedKey: Uint8Array | null) {
  const node = await startInvitationNode({
    signingSeed: randomBytes(32),
    listen: [`/ip4/${LOOPBACK}/tcp/0`],
    expectedKey,
    async visit(conversation) {
      for (let value; (value = await conversation.next(60_000)) !== undefined;)
        conversation.send(value)
    },
  })
  onTestFinished(() => node.close())
  const { addresses } = node
  /** Returns how many of these messages of 4 KiB come back. */
  const echoes = async (count: number): Promise<number> => {
    const options = { signingSeed: GUEST, addresses, host: null, frameBytesMax: 8 * KIB }
    const called = await callInviter(options)
    if (called.type !== "open") throw new Error(called.type)
    let returned = 0
    for (; returned < count; returned += 1) {
      called.conversation.send("x".repeat(4 * KIB))
      if ((await called.conversation.next(60_000)) === undefined) break
    }
    await called.conversation.close()
    return returned
  }
  return { port: portOf(addresses[0]), echoes }
}

/** Each call gets an invitation of its own, which would refuse more than five a second unread. */
async function invitation(): Promise<Listener> {
  const called: Awaited<ReturnType<typeof echoingInvitation>>[] = []
  return {
    async call() {
      const one = await echoingInvitation(publicKeyOfSeed(GUEST))
      called.push(one)
      return callPort(one.port)
    },
    serves: async () => expect(await called.at(-1)?.echoes(1)).toBe(1),
  }
}

async function gateway(where: "own port" | "other port"): Promise<Listener> {
  const other = await freePort()
  const { ask, gateway: one } = await served({ otherPorts: [other] })
  return {
    call: () => callPort(where === "own port" ? new URL(one.url).port : other),
    serves: async () => expect((await ask("/v1/token")).status).toBe(200),
  }
}

async function tlsGateway(isEncrypted: boolean): Promise<Listener> {
  const tls = selfSigned()
  const { gateway: one, secret } = await served({ tls })
  const port = Number(new URL(one.url).port)
  const options = { ca: tls.cert, agent: false, headers: { authorization: `Bearer ${secret}` } }
  return {
    call: () => (isEncrypted ? connectTls(port, LOOPBACK, { ca: tls.cert }) : callPort(port)),
    async serves() {
      const [response] = await once(getTls(`${one.url}/v1/token`, options), "response")
      expect(response.resume().statusCode).toBe(200)
    },
  }
}

async function mcpServers(): Promise<Listener> {
  const clients = testDirectory()
  const headers = { authorization: `Bearer ${readOrCreateClientSecret(clients, "default")}` }
  const servers = await serveMcpServers({
    place: { type: "tcp", host: LOOPBACK, port: 0 },
    clients,
    remote: () => ({
      answer: async (request, response) => void request.resume().on("end", () => response.end()),
      close: () => {},
    }),
  })
  onTestFinished(() => servers.close())
  const { url } = servers
  const init = { method: "POST", headers, body: "x".repeat(1_024 * KIB) }
  return {
    call: () => callPort(new URL(url).port),
    serves: async () => expect((await fetch(`${url}/notes`, init)).status).toBe(200),
  }
}

async function loginRedirect(): Promise<Listener> {
  const server = await loopbackServer(new URL(`http://${LOOPBACK}`))
  onTestFinished(() => server.release())
  const { handlers, port } = server
  handlers.add(({ url }, response) => url === "/callback" && Boolean(response.end()))
  return {
    call: () => callPort(port),
    serves: async () => expect((await fetch(`http://${LOOPBACK}:${port}/callback`)).ok).toBe(true),
  }
}

async function profileSocket(): Promise<Listener> {
  const { path } = await serveMember()
  return { call: () => connect({ path }), serves: () => linkTo(path) }
}

async function lockSocket(): Promise<Listener> {
  const folder = testDirectory()
  const lock = (ms: number) => lockBySocket(join(folder, "tokens.json"), AbortSignal.timeout(ms))
  onTestFinished((await lock(60_000)).release)
  const [name = ""] = readdirSync(folder)
  return {
    call: () => connect({ path: join(folder, name) }),
    serves: () => expect(lock(50)).rejects.toMatchObject({ name: "TimeoutError" }),
  }
}

/** Collects each socket that a server of this process accepts from now on. */
function acceptedSockets(): readonly Socket[] {
  const sockets: Socket[] = []
  const collect = (message: unknown): void =>
    void sockets.push((message as { socket: Socket }).socket)
  subscribe("net.server.socket", collect)
  onTestFinished(() => void unsubscribe("net.server.socket", collect))
  return sockets
}

const LISTENERS: readonly (readonly [string, number, readonly Input[], () => Promise<Listener>])[] =
  [
    ["a member", 68, LIBP2P, member],
    ["an invitation", 68, LIBP2P, invitation],
    ["the entrance to a relay", 4_096, LIBP2P, relayEntrance],
    ["the gateway", 384, HTTP, () => gateway("own port")],
    ["another port of the gateway", 384, HTTP, () => gateway("other port")],
    ["the gateway with TLS", 384, HTTP, () => tlsGateway(true)],
    ["the gateway's TLS handshake", 384, [...ANY, TLS], () => tlsGateway(false)],
    ["the server for MCP", 384, HTTP, mcpServers],
    ["a login's redirect URI", 384, HTTP, loginRedirect],
    ["a profile's socket", 193, FRAMES, profileSocket],
    ["a lock's socket", 0, ANY, lockSocket],
  ]

test.for(LISTENERS)(
  "%s reads at most %i KiB from a caller without a key, and keeps serving",
  async ([, kibMax, inputs, open], { skip }) => {
    skip(open === lockSocket && !isPosix, "needs socket files")
    const { call, serves } = await open()
    const accepted = acceptedSockets()
    const caller = async (): Promise<Socket> => (await call()).on("error", () => {}).resume()

    await Promise.all(
      inputs.flatMap((input) => [
        caller().then((socket) => flood(socket, input)),
        caller().then(async (socket) => flood(socket, await trickle(socket, input))),
      ]),
    )

    await expect.poll(() => accepted.length).toBeGreaterThanOrEqual(2 * inputs.length)
    const most = Math.max(...accepted.map(({ bytesRead }) => bytesRead))
    expect(most).toBeLessThanOrEqual(kibMax * KIB)
    await serves()
  },
)

test("a caller that has proved an unknown key may send 64 KiB, and one with the ticket's key more", async () => {
  const [code, ticket] = [null, publicKeyOfSeed(GUEST)].map(echoingInvitation)

  expect(await (await code)?.echoes(40)).toBe(15)
  expect(await (await ticket)?.echoes(40)).toBe(40)
})

test("a browser with 100 KiB of cookies for localhost reaches the redirect URI and the dashboard", async () => {
  const redirect = await loginRedirect()
  const dashboard = new URL((await served()).gateway.dashboard ?? "")
  const visits = [
    [await redirect.call(), "/callback"],
    [callPort(dashboard.port), dashboard.pathname],
  ] as const

  const responses = visits.map(async ([socket, path]) => {
    onTestFinished(() => void socket.destroy())
    socket.write(`${start(`GET ${path}`)}Cookie: ${"x".repeat(100 * KIB)}\r\n\r\n`)
    return String(await once(socket, "data")).split(" ")[1]
  })

  expect(await Promise.all(responses)).toEqual(["200", "200"])
})

test("a health check that keeps its connection gets every response, and is told when it ends", async () => {
  const socket = callPort(new URL((await served()).gateway.url).port).setEncoding("latin1")
  onTestFinished(() => void socket.destroy())
  const request = `${start("HEAD /healthz")}Cookie: ${"x".repeat(8 * KIB)}\r\n\r\n`
  const responses: string[] = []

  while (responses.length < 20 && !/connection: close/i.test(responses.at(-1) ?? "")) {
    socket.write(request)
    responses.push(String(await once(socket, "data")))
  }

  expect(responses).toEqual(Array.from({ length: 5 }, () => expect.stringMatching(/^\S+ 200/)))
})

test("the gateway closes a refused WebSocket, even if the caller keeps its side open", async () => {
  const port = Number(new URL((await served()).gateway.url).port)
  const accepted = acceptedSockets()
  const socket = connect({ port, host: LOOPBACK, allowHalfOpen: true })
  onTestFinished(() => void socket.destroy())

  socket.write(`${start("GET /v1/ws")}Connection: upgrade\r\nUpgrade: websocket\r\n\r\n`)

  expect(String(await once(socket, "data"))).toMatch(/^HTTP\/1\.1 401/)
  const own = accepted.find(({ remotePort }) => remotePort === socket.localPort)
  await expect.poll(() => own?.destroyed).toBe(true)
})

test("the mDNS responder answers none of these inputs, and keeps serving", async () => {
  const place = { port: await freePort(), interfaces: [LOOPBACK] }
  const asked = new Set<string>()
  const name = "a1".repeat(16)
  onTestFinished(createMdnsResponder((one) => (asked.add(one), Buffer.from("here")), place).end)
  const serves = () => expect.poll(() => queryMdns([name], 100, place)).toHaveLength(1)
  await serves()
  const socket = createSocket("udp4")
  onTestFinished(() => void socket.close())

  // A question has 56 bytes.
  for (const { head, repeated } of ANY)
    for (const length of [1, 56, 9_000]) {
      const packet = Buffer.from(head.padEnd(length, repeated).slice(0, length), "latin1")
      await new Promise((resolve) => socket.send(packet, place.port, LOOPBACK, resolve))
    }

  await serves()
  expect([...asked]).toEqual([name])
})
