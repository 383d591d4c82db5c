/**
 * A code that is short enough to read out, `XXXX-XXXX-XXXX-XXXX`, and the proof that both sides
 * know it. The code holds the inviter's address and 25 secret bits.
 *
 * A device has a single try, and learns nothing if its code is wrong. After that try the callers
 * make the code invalid. The proof uses OPAQUE (RFC 9807), and is bound to the keys of both ends of
 * the connection.
 */

import { hash, randomInt } from "node:crypto"

import type * as Opaque from "@serenity-kit/opaque"

import { tryOrNull } from "../../core/base/errors.ts"
import { badTicket, packIp4, unpackIp4 } from "./ticket.ts"

export interface ShortCode {
  /** `/ip4/HOST/tcp/PORT` */
  readonly address: string
  /** The secret, from 0 to 2^25 - 1. */
  readonly secret: number
}

/**
 * The public keys of the two ends of a connection, as raw bytes. Each end has proven that it holds
 * the private key.
 */
export interface ConnectionKeys {
  readonly inviter: Uint8Array
  readonly newcomer: Uint8Array
}

/**
 * Crockford's alphabet, which leaves out the letters that look like digits. I and L are read as 1,
 * and O as 0.
 */
const ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
const LETTERS = 16
const SECRETS: number = 2 ** 25
const CHECKS = 128n

/** Chooses one of 33 million values. Each code allows a single guess. */
export function newSecret(): number {
  return randomInt(SECRETS)
}

/**
 * Returns `XXXX-XXXX-XXXX-XXXX`, or null if the address doesn't fit, because a code only has room
 * for IPv4.
 */
export function codeText({ address, secret }: ShortCode): string | null {
  const place = packIp4(address)
  if (place === null) return null
  const value = (BigInt(`0x${Buffer.from(place).toString("hex")}`) << 25n) | BigInt(secret)
  const whole = (value * CHECKS + codeChecksum(value)).toString(32).padStart(LETTERS, "0")
  const letters = Array.from(whole, (digit) => ALPHABET[Number.parseInt(digit, 32)]).join("")
  return (letters.match(/.{4}/g) ?? []).join("-")
}

/**
 * True for any text that looks like an attempt at a code, right or wrong: about sixteen letters and
 * digits in any groups.
 */
export function looksLikeCode(text: string): boolean {
  const letters = lettersOf(text)
  return Math.abs(letters.length - LETTERS) <= 3 && !letters.startsWith(lettersOf("QUORATE"))
}

/**
 * True if the text has exactly as many letters and digits as a code. It may still be the beginning
 * of a ticket.
 */
export function isWholeCode(text: string): boolean {
  return lettersOf(text).length === LETTERS
}

/** @throws QuorateError `BAD_TICKET` if the code has a wrong letter or the wrong length. */
export function parseCode(text: string): ShortCode {
  const values = Array.from(lettersOf(text), (letter) => ALPHABET.indexOf(letter))
  const whole = values.reduce((sum, value) => (sum << 5n) | BigInt(Math.max(0, value)), 0n)
  const value = whole / CHECKS
  if (values.length !== LETTERS) {
    const surplus = values.length - LETTERS
    const what = surplus < 0 ? `${-surplus} missing` : `${surplus} too many`
    throw badTicket(`the code has ${values.length} letters, not ${LETTERS}: ${what}`, ONCE_MORE)
  }
  if (values.includes(-1) || codeChecksum(value) !== whole % CHECKS) {
    throw badTicket("the code has a wrong letter", ONCE_MORE)
  }
  const place = (value >> 25n).toString(16).padStart(12, "0")
  return {
    address: unpackIp4(Buffer.from(place, "hex")),
    secret: Number(value & BigInt(SECRETS - 1)),
  }
}

const ONCE_MORE = "Check the code and enter it again. Nothing was sent yet."

function lettersOf(text: string): string {
  const plain = text
    .slice(0, 64)
    .normalize("NFKC")
    .replace(/^\W*quorate\s+join\s/i, "")
    .toUpperCase()
    .replaceAll(/[^A-Z0-9]/g, "")
  return plain.replaceAll(/[IL]/g, "1").replaceAll("O", "0")
}

/** A checksum of seven bits. It finds a misread letter before the letter costs the only guess. */
function codeChecksum(value: bigint): bigint {
  const digest = hash("sha256", `quorate code ${value}`, "buffer")
  return BigInt(digest.readUInt8() % Number(CHECKS))
}

/**
 * The cheapest setting, because key stretching only protects the passwords in a stolen password
 * file. There is no such file here: the code lives for a few minutes in a single process.
 */
const KEY_STRETCHING = { "argon2id-custom": { iterations: 1, memory: 8_192, parallelism: 1 } }
const USER = "newcomer"

/** The inviter's side of one guess. */
export interface Challenge {
  readonly answer: string
  /** Returns true if the other side knows the code. */
  readonly proves: (proof: string) => boolean
}

/** Answers a guess. @returns null if the guess is malformed. */
export async function answerGuess(
  secret: number,
  guess: string,
  ends: ConnectionKeys,
): Promise<Challenge | null> {
  const { client, server } = await opaque()
  const password = String(secret)
  const identifiers = identifiersOf(ends)
  const serverSetup = server.createSetup()
  const started = client.startRegistration({ password })
  const { registrationResponse } = server.createRegistrationResponse({
    serverSetup,
    userIdentifier: USER,
    registrationRequest: started.registrationRequest,
  })
  const { registrationRecord } = client.finishRegistration({
    password,
    registrationResponse,
    clientRegistrationState: started.clientRegistrationState,
    identifiers,
    keyStretching: KEY_STRETCHING,
  })
  const login = tryOrNull(() =>
    server.startLogin({
      serverSetup,
      registrationRecord,
      startLoginRequest: guess,
      userIdentifier: USER,
      identifiers,
    }),
  )
  if (login === null) return null
  const { loginResponse: answer, serverLoginState } = login
  const proves = (proof: string): boolean => {
    const finish = { serverLoginState, finishLoginRequest: proof, identifiers }
    return tryOrNull(() => server.finishLogin(finish)) !== null
  }
  return { answer, proves }
}

/** The new device's side of one guess. */
export interface Guess {
  readonly guess: string
  /**
   * Returns the proof that the new device knows the code. Returns null if one of the two sides
   * doesn't know it.
   */
  readonly proof: (answer: string) => string | null
}

export async function startGuess(secret: number, ends: ConnectionKeys): Promise<Guess> {
  const { client } = await opaque()
  const password = String(secret)
  const { clientLoginState, startLoginRequest } = client.startLogin({ password })
  const proof = (loginResponse: string): string | null => {
    const finished = tryOrNull(() =>
      client.finishLogin({
        clientLoginState,
        loginResponse,
        password,
        identifiers: identifiersOf(ends),
        keyStretching: KEY_STRETCHING,
      }),
    )
    return finished?.finishLoginRequest ?? null
  }
  return { guess: startLoginRequest, proof }
}

/**
 * Makes the keys a part of the proof. An attacker between the two sides has another key, so the
 * proof fails.
 */
function identifiersOf({ inviter, newcomer }: ConnectionKeys): { client: string; server: string } {
  const hex = (key: Uint8Array): string => Buffer.from(key).toString("hex")
  return { client: hex(newcomer), server: hex(inviter) }
}

/** Loads the library only when a code is used, because it is one megabyte large. */
async function opaque(): Promise<typeof Opaque> {
  const library = await import("@serenity-kit/opaque")
  await library.ready
  return library
}
