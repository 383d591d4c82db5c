/**
 * Proves that the sender of a request has the key to which its token is bound (DPoP, RFC 9449).
 * This file decides which nonce and which time a proof contains. The time must be right by the
 * server's clock, because servers reject proofs that are minutes old.
 */

import {
  createHash,
  createPrivateKey,
  generateKeyPairSync,
  type KeyObject,
  randomUUID,
  sign,
} from "node:crypto"
import { usageError } from "../../core/base/errors.ts"
import { setInBoundedMap } from "../../core/base/newest.ts"
import { isSigningKey } from "../../core/oauth/signing-key.ts"
import { serverNowMs } from "../../core/oauth/answers/headers.ts"
import type { Pairs, SigningKey } from "../../core/oauth/types.ts"

interface ProvenRequest {
  readonly url: string
  readonly method: string
  /** Absent for requests to the token endpoint, which don't contain an access token. */
  readonly accessToken?: string | undefined
}

/** The newest nonce and time from one origin. */
interface LastAnswer {
  readonly nonce: string | null
  /** When the response came, by the monotonic clock. */
  readonly atMs: number
  /** The difference between the server's time and this machine's wall clock. */
  readonly offsetMs: number
  /**
   * The difference between the wall clock and the monotonic clock. If it has changed, the wall
   * clock was set or the machine has slept, so `offsetMs` may be wrong.
   */
  readonly driftMs: number
}

const DRIFT_MS_MAX = 2_000
/**
 * How many origins to remember. If an application uses more, the least recently used ones are
 * forgotten.
 */
const ORIGINS_MAX = 256
/**
 * A nonce counts as fresh for this long, in ms. Servers change their nonces every few minutes, and
 * accept the previous one for a while.
 */
const NONCE_MS = 60_000
/** Only accept nonces that can be sent back and aren't too long. */
const NONCE = /^[\x21-\x7e]{1,2048}$/

export class ProofSigner {
  readonly #privateKey: KeyObject
  readonly #publicKey: Omit<SigningKey, "d">
  readonly #lastAnswers = new Map<string, LastAnswer>()

  constructor(key: SigningKey) {
    const { crv, kty, x, y } = key
    this.#publicKey = { crv, kty, x, y }
    this.#privateKey = createPrivateKey({ key: { ...key }, format: "jwk" })
  }

  /**
   * Returns the value of the `DPoP` header for one request. Call this just before the request is
   * sent, because the proof contains the time.
   */
  proof({ accessToken, method, url }: ProvenRequest): string {
    const { href, origin } = withoutQuery(url)
    const heard = this.#lastAnswers.get(origin)
    const claims = {
      jti: randomUUID(),
      htm: method,
      htu: href,
      iat: Math.floor((Date.now() + (isClockUnchanged(heard) ? heard.offsetMs : 0)) / 1_000),
      ...(accessToken !== undefined && {
        ath: createHash("sha256").update(accessToken).digest("base64url"),
      }),
      ...(heard?.nonce != null && { nonce: heard.nonce }),
    }
    const header = { typ: "dpop+jwt", alg: "ES256", jwk: this.#publicKey }
    const text = [header, claims].map((part) => base64Url(JSON.stringify(part))).join(".")
    const key = { key: this.#privateKey, dsaEncoding: "ieee-p1363" } as const
    return `${text}.${base64Url(sign("sha256", Buffer.from(text), key))}`
  }

  /** Remembers the nonce and the time from a server's response. */
  rememberNonce(url: string, headers: Pairs): void {
    const { origin } = withoutQuery(url)
    const header = headers.find(([name]) => name.toLowerCase() === "dpop-nonce")?.[1] ?? ""
    const before = this.#lastAnswers.get(origin)
    const nonce = NONCE.test(header) ? header : (before?.nonce ?? null)
    const nowMs = Date.now()
    const isDated = headers.some(([name]) => name.toLowerCase() === "date")
    const offsetMs =
      isDated || !isClockUnchanged(before) ? serverNowMs(headers, nowMs) - nowMs : before.offsetMs
    const answer = { nonce, atMs: performance.now(), offsetMs, driftMs: driftMs() }
    setInBoundedMap(this.#lastAnswers, origin, answer, ORIGINS_MAX)
  }

  /** False if a proof for this server could contain an old nonce or a wrong time. */
  isFresh(url: string): boolean {
    const latest = this.#lastAnswers.get(withoutQuery(url).origin)
    if (!isClockUnchanged(latest)) return false
    return latest.nonce === null || performance.now() - latest.atMs < NONCE_MS
  }
}

/** The signers of the accounts that this program uses. They remember the nonces of the APIs. */
const signers = new Map<string, ProofSigner>()
const KNOWN_MAX = 256

/**
 * Returns the signer of this key for requests to APIs. Only the newest 256 signers are remembered.
 */
export function cachedProofSigner(key: SigningKey): ProofSigner {
  const present = signers.get(key.d)
  if (present !== undefined) return present
  const added = new ProofSigner(key)
  setInBoundedMap(signers, key.d, added, KNOWN_MAX)
  return added
}

/** Makes a key for a new login. */
export function newSigningKey(): SigningKey {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" })
  return checkSigningKey(privateKey.export({ format: "jwk" }))
}

/** @throws QuorateError `INVALID_OPTIONS`. */
export function checkSigningKey(key: unknown): SigningKey {
  try {
    if (isSigningKey(key)) {
      createPrivateKey({ key: { ...key }, format: "jwk" })
      const { crv, d, kty, x, y } = key
      return { crv, d, kty, x, y }
    }
  } catch {
    // The fields have the right form, but aren't a key.
  }
  throw usageError(
    "INVALID_OPTIONS",
    "dpopKey: this is not a private key for ES256",
    'Pass a JSON Web Key with kty "EC", crv "P-256", x, y and d.',
  )
}

function isClockUnchanged(heard: LastAnswer | undefined): heard is LastAnswer {
  return heard !== undefined && Math.abs(driftMs() - heard.driftMs) < DRIFT_MS_MAX
}

const driftMs = (): number => Date.now() - performance.now()

/** RFC 9449 §4.2: `htu` has neither query nor fragment. */
function withoutQuery(text: string): URL {
  const url = new URL(text)
  url.search = ""
  url.hash = ""
  return url
}

const base64Url = (data: string | Uint8Array): string => Buffer.from(data).toString("base64url")
