/**
 * Both sides of a short code: one user reads it out, another types it in, and that device gets the
 * ticket. A code allows a single guess, right or wrong, and an unfinished guess counts as wrong.
 * `ticket-server.ts` says what the ticket is then good for.
 *
 * Any device can connect while a code is open. That is why the listener has a key of its own: an
 * unknown peer doesn't even learn which device it is.
 */

import {
  tryOrNull,
  type QuorateError,
  usageError,
  refusedError,
} from "../../../core/base/errors.ts"
import { nodeCrypto } from "../../../io/crypto/node-crypto.ts"
import {
  answerGuess,
  codeText,
  startGuess,
  newSecret,
  parseCode,
} from "../../../io/crypto/short-code.ts"
import {
  badTicket,
  isLoopbackAddress,
  parseTicket,
  type Ticket,
} from "../../../io/crypto/ticket.ts"
import type { PairingGuessLimiter } from "../../../io/machine/pairing-guesses.ts"
import type { Conversation } from "../../../io/network/take-turns.ts"
import {
  type InvitationNode,
  callInviter,
  startInvitationNode,
} from "../../../io/network/invitation-node.ts"
import { type CodeMessage, parseCodeMessage } from "../../../io/wire/pairing.ts"
import { invitationClosed, inviterUnreachable, inviterUnreachableHint } from "./ticket-client.ts"

const SEED_BYTES = 32
/**
 * How long each side waits for the other's next message, in ms. Computing one takes about 30 ms.
 */
const WORD_MS = 5_000
const FRAME_BYTES_MAX = 8_192

export interface ShortCodeOptions {
  readonly ticket: string
  /** IPv4 multiaddrs of this device, best first. The code has room for one. */
  readonly addresses: readonly string[]
  readonly guesses: PairingGuessLimiter
  /** Called when a guess was wrong or unfinished, so that the code no longer works. */
  readonly codeUsedUp: () => void
}

export interface ShortCodeInvitation {
  /** `XXXX-XXXX-XXXX-XXXX` */
  readonly code: string
  close(): Promise<void>
}

/**
 * @throws QuorateError `PAIRING_LOCKED` after three wrong codes; `INVALID_OPTIONS` without an IPv4
 *   address.
 */
export async function offerShortCode(parts: ShortCodeOptions): Promise<ShortCodeInvitation> {
  const untilMs = parts.guesses.lockedUntilMs()
  if (untilMs !== null) throw codesLocked(untilMs)
  // Loopback only serves as the last resort of a device that is in no network.
  const external = parts.addresses.filter((one) => !isLoopbackAddress(one))
  const address = (external.length > 0 ? external : parts.addresses).find((one) =>
    one.startsWith("/ip4/"),
  )
  const secret = newSecret()
  let guessed = false
  const node: InvitationNode = await startInvitationNode({
    signingSeed: nodeCrypto.randomBytes(SEED_BYTES),
    listen: address === undefined ? [] : [address.replace(/\d+$/, "0")],
    expectedKey: null,
    visit: async (conversation) => {
      const first = !guessed
      guessed = true
      await answerCaller(conversation, first ? secret : null, parts)
    },
  })
  const [at = ""] = node.addresses
  const code = codeText({ address: at, secret })
  if (code !== null) return { code, close: async () => node.close() }
  await node.close()
  throw usageError(
    "INVALID_OPTIONS",
    "a code only works if this device has an IPv4 address",
    "use the ticket itself, or listen on an IPv4 address too",
  )
}

async function answerCaller(
  conversation: Conversation,
  secret: number | null,
  { codeUsedUp, guesses, ticket }: ShortCodeOptions,
): Promise<void> {
  if (secret === null) {
    // Read the guess to its end before responding. If the connection were closed earlier, the other
    // device couldn't tell its user why.
    await conversation.next(WORD_MS)
    conversation.send({ type: "burnt", text: "" })
  } else if (await knowsCode(conversation, secret).catch(() => false)) {
    conversation.send({ type: "ticket", text: ticket })
  } else {
    guesses.failed()
    codeUsedUp()
  }
  await conversation.close()
}

/**
 * Returns true if the other device knows the code. A device that disconnects after the challenge
 * has learned whether its guess was right, so its guess counts too.
 */
async function knowsCode(conversation: Conversation, secret: number): Promise<boolean> {
  const ends = { inviter: conversation.self, newcomer: conversation.peer }
  const guess = await nextText(conversation, "guess")
  const challenged = guess === null ? null : await answerGuess(secret, guess, ends)
  if (challenged === null) return false
  conversation.send({ type: "challenge", text: challenged.answer })
  const proof = await nextText(conversation, "proof")
  return proof !== null && challenged.proves(proof)
}

/**
 * Gets the ticket for a code from the inviting device.
 *
 * @throws QuorateError `BAD_TICKET` (refused), `TIMEOUT` (retryable) if no device responded.
 */
export async function fetchTicketForCode(text: string, signal?: AbortSignal): Promise<Ticket> {
  const { address, secret } = parseCode(text)
  const signingSeed = nodeCrypto.randomBytes(SEED_BYTES)
  const knocked = await callInviter({
    signingSeed,
    addresses: [address],
    host: null,
    frameBytesMax: FRAME_BYTES_MAX,
    signal,
  })
  if (knocked.type === "unreachable") {
    throw inviterUnreachable(
      `no device responds at ${address} (${knocked.codes.join(", ") || "unknown"})`,
      `${inviterUnreachableHint([address])} The code can still be used`,
    )
  }
  if (knocked.type !== "open") throw invitationClosed("code", [address])
  const { conversation } = knocked
  try {
    const ends = { inviter: conversation.peer, newcomer: conversation.self }
    const { guess, proof } = await startGuess(secret, ends)
    conversation.send({ type: "guess", text: guess })
    const answer = await nextText(conversation, "challenge")
    if (answer === null)
      throw badTicket("the code was already tried, and each code allows only one guess")
    const proven = proof(answer)
    if (proven === null)
      throw badTicket("the code is wrong. Each code allows only one guess, so create a new one")
    conversation.send({ type: "proof", text: proven })
    const ticket = await nextText(conversation, "ticket")
    if (ticket === null)
      throw badTicket("the inviting device disconnected, and the code no longer works")
    return parseTicket(ticket)
  } finally {
    await conversation.close()
  }
}

/** Returns the text of the next message. Null if the other side is gone, or sent another type. */
async function nextText(
  conversation: Conversation,
  type: CodeMessage["type"],
): Promise<string | null> {
  const value = await conversation.next(WORD_MS)
  if (value === undefined) return null
  const message = tryOrNull(() => parseCodeMessage(value))
  return message?.type === type ? message.text : null
}

function codesLocked(untilMs: number): QuorateError {
  const until = new Date(untilMs).toLocaleTimeString("en-GB")
  const message = `three wrong codes were tried, so no new code can be created before ${until}`
  return refusedError(
    "PAIRING_LOCKED",
    message,
    "use a ticket, which can't be guessed. Someone on your network may be trying codes",
  )
}
