/**
 * Finds members in the local network by multicast DNS (RFC 6762), if they have lost each other's
 * addresses. A member that searches sends one question, and the others answer. There is no other
 * traffic. The packets don't contain the name of a user, device or login, because callers provide
 * names that only members can compute.
 *
 * A network can disappear at any moment, and the socket with it. So errors are ignored here.
 */

import { createSocket, type Socket } from "node:dgram"
import { once } from "node:events"

import { tryOrNull } from "../../core/base/errors.ts"
import { externalAddresses } from "../machine/interfaces.ts"
import { after } from "./timer.ts"
import { logDiscarded } from "../machine/log.ts"

export interface MdnsOptions {
  /** @defaultValue 5353 */
  readonly port?: number
  /** This machine's IPv4 addresses in the networks to search. @defaultValue all but loopback */
  readonly interfaces?: readonly string[]
}

const GROUP = "224.0.0.251"
const PORT = 5_353
/** The length of a name, which consists of letters and digits. */
const NAME_LENGTH = 32
const HEADER_BYTES = 12
/** Type TXT, class IN. */
const KIND = Buffer.from([0, 16, 0, 1])
const LOCAL = Buffer.from("\u0005local\u0000", "latin1")
const QUESTION_BYTES: number = 1 + NAME_LENGTH + LOCAL.length + KIND.length
/**
 * The beginning of an answer: a pointer to the question's name, type and class, and a lifetime of
 * 10 s.
 */
const ANSWER = Buffer.from([0xc0, HEADER_BYTES, ...KIND, 0, 0, 0, 10])
/** The longest text in a response. A TXT record holds it in pieces of 255 bytes. */
const TEXT_BYTES_MAX = 1_000
const PIECE_BYTES = 255
/** How many questions to answer each second. No member asks that often. */
const ANSWERS_A_SECOND = 20

export interface MdnsResponder {
  /** Call this when the machine may have joined another network, to answer questions there too. */
  readonly listen: () => void
  readonly end: () => void
}

/**
 * Asks once for each name, and returns all answers that come within `forMs`. Any machine can send
 * a response, so check them.
 */
export async function queryMdns(
  names: readonly string[],
  forMs: number,
  { interfaces = localNetworkAddresses(), port = PORT }: MdnsOptions = {},
): Promise<readonly Uint8Array[]> {
  const texts: Uint8Array[] = []
  const socket = createSocket("udp4").unref()
  socket.on("error", (error) => logDiscarded("cannot use mDNS", error))
  socket.on("message", (packet) => {
    const text = answerText(packet)
    if (text !== null && texts.length < names.length * 8) texts.push(text)
  })
  socket.bind(0)
  const isOpen = await once(socket, "listening").then(
    () => true,
    () => false,
  )
  if (isOpen) {
    for (const ownAddress of interfaces) {
      tryOrNull(() => socket.setMulticastInterface(ownAddress))
      // `send` is asynchronous and uses whichever interface is set by then, so wait for it.
      for (const name of names) await sendQuestion(socket, name, port)
    }
    await new Promise<void>((resolve) => void after(forMs, resolve))
  }
  socket.close()
  return texts
}

function sendQuestion(socket: Socket, name: string, port: number): Promise<void> {
  return new Promise((resolve) =>
    socket.send(packetAsking(name), port, GROUP, (error) => {
      if (error) logDiscarded("cannot send an mDNS query", error)
      resolve()
    }),
  )
}

/** Answers questions for a name if `textFor` returns a text for it. */
export function createMdnsResponder(
  textFor: (name: string) => Uint8Array | null,
  local: MdnsOptions = {},
): MdnsResponder {
  const socket = createSocket({ type: "udp4", reuseAddr: true }).unref()
  let left = ANSWERS_A_SECOND
  let isBound = false
  const listen = (): void => {
    if (!isBound) return void tryOrNull(() => socket.bind(local.port ?? PORT))
    // Ignore errors, because joining fails for a network in which the socket already listens.
    for (const own of local.interfaces ?? localNetworkAddresses())
      tryOrNull(() => socket.addMembership(GROUP, own))
  }
  socket.on("error", (error) => logDiscarded("cannot use mDNS", error))
  socket.on("listening", () => {
    isBound = true
    listen()
  })
  socket.on("message", (packet, { address, port }) => {
    const name = questionName(packet)
    const text = name === null || left === 0 ? null : textFor(name)
    if (text === null || text.length > TEXT_BYTES_MAX) return
    if (left === ANSWERS_A_SECOND) after(1_000, () => (left = ANSWERS_A_SECOND))
    left -= 1
    // A forged packet may come from port 0. Sending to that port throws.
    tryOrNull(() => socket.send(answerPacket(packet, text), port, address, () => undefined))
  })
  listen()
  return { listen, end: () => tryOrNull(() => socket.close()) }
}

function localNetworkAddresses(): readonly string[] {
  return externalAddresses()
    .filter(({ family }) => family === "IPv4")
    .map(({ address }) => address)
}

function packetAsking(name: string): Buffer {
  const header = Buffer.alloc(HEADER_BYTES)
  header[5] = 1
  return Buffer.concat([header, Buffer.of(NAME_LENGTH), Buffer.from(name, "latin1"), LOCAL, KIND])
}

/** Returns null if the packet isn't a question from a member. */
function questionName(packet: Buffer): string | null {
  if (packet.length !== HEADER_BYTES + QUESTION_BYTES) return null
  const name = packet.toString("latin1", HEADER_BYTES + 1, HEADER_BYTES + 1 + NAME_LENGTH)
  return packet.equals(packetAsking(name)) ? name : null
}

function answerPacket(questionPacket: Buffer, text: Uint8Array): Buffer {
  const reply = Buffer.from(questionPacket)
  reply.set([0x84, 0, 0, 1, 0, 1], 2)
  const pieces: Uint8Array[] = []
  for (let at = 0; at < text.length; at += PIECE_BYTES) {
    const piece = text.subarray(at, at + PIECE_BYTES)
    pieces.push(Uint8Array.of(piece.length), piece)
  }
  const data = Buffer.concat(pieces)
  return Buffer.concat([reply, ANSWER, Buffer.of(data.length >> 8, data.length & 0xff), data])
}

/** Returns null if the packet isn't a response from a member. */
function answerText(packet: Buffer): Uint8Array | null {
  const start = HEADER_BYTES + QUESTION_BYTES
  const data = packet.subarray(start + ANSWER.length + 2)
  if (!packet.subarray(start, start + ANSWER.length).equals(ANSWER)) return null
  const pieces: Uint8Array[] = []
  for (let at = 0; at < data.length; at += 1 + (data[at] ?? 0)) {
    pieces.push(data.subarray(at + 1, at + 1 + (data[at] ?? 0)))
  }
  return Buffer.concat(pieces)
}
