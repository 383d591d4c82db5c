/**
 * Reads the queries and the bodies that clients send to the gateway's own paths, and limits every
 * value. A response never repeats a value. `proxy.ts` handles the requests that are passed on to an
 * API.
 */

import { on } from "node:events"
import type { IncomingMessage } from "node:http"

import { isJsonObject, type JsonObject, parseJson } from "#oauth/json"
import { readTarget, type TokenTarget } from "#oauth/targets"
import { problem, RequestProblem } from "./problem.ts"

/**
 * The longest wait for a response, in seconds. Proxies and clients usually give up after a minute.
 */
const WAIT_SECONDS_MAX = 60
const MIN_TTL_SECONDS_MAX = 366 * 86_400
/** Enough for the body of a refresh request, which has two numbers. */
const BODY_BYTES_MAX = 1_024
/** Enough for a nonce and the longest URL that servers accept. */
export const URL_BYTES_MAX = 16_384
const BODY_MS = 5_000
/** How long a client may continue to send after the response, in ms. The rest isn't read. */
const FINISH_MS = 2_000

function invalid(message: string): RequestProblem {
  return new RequestProblem(problem("INVALID_REQUEST", message))
}

interface TokenQuery {
  readonly minTtlMs: number | undefined
  readonly waitMs: number | undefined
  readonly rejected: string | undefined
}

/** Returns the target that the query names, or null if it names none. @throws RequestProblem. */
export function parseTargetQuery(
  query: Readonly<Record<string, string | undefined>>,
): TokenTarget | null {
  const target = readTarget(query)
  if (!target.ok) throw invalid(target.problem)
  return target.value
}

/** @throws RequestProblem if the query has a value that isn't allowed. */
export function parseTokenQuery(
  query: Readonly<Record<string, string | undefined>>,
  rejected: string | undefined,
): TokenQuery {
  if (rejected !== undefined && !/^sha256:[0-9A-Fa-f]{64}$/.test(rejected)) {
    throw invalid("Quorate-Rejected must be sha256: and 64 hexadecimal digits")
  }
  return {
    minTtlMs: seconds("min_ttl", query["min_ttl"], MIN_TTL_SECONDS_MAX),
    waitMs: seconds("wait", query["wait"], WAIT_SECONDS_MAX),
    rejected,
  }
}

/**
 * Returns the number in ms. A longer time than the gateway allows is shortened without an error.
 */
function seconds(name: string, text: string | undefined, most: number): number | undefined {
  if (text === undefined) return undefined
  if (!/^\d{1,9}(?:\.\d{1,3})?$/.test(text)) throw invalid(`${name} must be a number of seconds`)
  return Math.min(Number(text), most) * 1_000
}

export interface RefreshRequestBody {
  /** Null means the current epoch. */
  readonly epoch: number | null
  readonly generation: number | null
  readonly force: boolean
}

/**
 * Reads the body of `POST /v1/refresh`. Without a body the request is for the current token.
 * @throws RequestProblem.
 */
export async function readRefreshRequestBody(
  incoming: IncomingMessage,
): Promise<RefreshRequestBody> {
  const text = await readLimitedBody(incoming)
  const value = text.trim() === "" ? {} : parseObject(text)
  const { epoch = null, force = false, generation = null, ...rest } = value
  if (
    !isCount(epoch) ||
    !isCount(generation) ||
    typeof force !== "boolean" ||
    Object.keys(rest).length > 0
  ) {
    throw invalid("the body may contain epoch and generation (integers) and force (a boolean)")
  }
  return { epoch, force, generation }
}

/** The request to an API that `POST /v1/proof` describes. */
interface ProofOrder {
  readonly url: string
  readonly method: string
  /** The nonce in the API's last response. */
  readonly nonce: string | null
}

/** Reads the body of `POST /v1/proof`. @throws RequestProblem. */
export async function readDpopProofRequest(incoming: IncomingMessage): Promise<ProofOrder> {
  const {
    method = "GET",
    nonce = null,
    url,
    ...rest
  } = parseObject(await readLimitedBody(incoming, URL_BYTES_MAX))
  const target = typeof url === "string" ? URL.parse(url) : null
  const isMethod = typeof method === "string" && /^[A-Za-z]{1,32}$/.test(method)
  const isNonce = nonce === null || typeof nonce === "string"
  if (target === null || !isMethod || !isNonce || Object.keys(rest).length > 0) {
    throw invalid("the body must contain url, and may contain method and nonce, all as strings")
  }
  return { url: target.href, method: method.toUpperCase(), nonce }
}

function isCount(value: unknown): value is number | null {
  return value === null || (typeof value === "number" && Number.isSafeInteger(value) && value >= 0)
}

function parseObject(text: string): JsonObject {
  const value = parseJson(text)
  if (isJsonObject(value)) return value
  throw invalid(value === undefined ? "the body is not JSON" : "the body must be a JSON object")
}

/**
 * Reads the body with events. A stream's own iterator would close the connection if it ends early,
 * and the response could not be sent.
 */
export async function readLimitedBody(
  incoming: IncomingMessage,
  bytesMax: number = BODY_BYTES_MAX,
): Promise<string> {
  const late = AbortSignal.timeout(BODY_MS)
  const parts = on(incoming, "data", { close: ["end", "close"], signal: late })
  const chunks: Buffer[] = []
  let bytes = 0
  try {
    for await (const [chunk] of parts as AsyncIterable<[Buffer]>) {
      bytes += chunk.length
      chunks.push(chunk)
      if (bytes > bytesMax)
        throw new RequestProblem(
          problem("BODY_TOO_LARGE", `the body is longer than ${bytesMax} bytes`),
        )
    }
  } catch (error) {
    throw late.aborted ? invalid(`the body took longer than ${BODY_MS} ms`) : error
  }
  if (!incoming.complete) throw invalid("the body is incomplete")
  return Buffer.concat(chunks).toString("utf8")
}

/**
 * True if the program runs on this machine. A proxy on this machine says so if it passes on a
 * request from another machine.
 */
export function isFromThisMachine({ headers, socket }: IncomingMessage): boolean {
  const { remoteAddress } = socket
  // A Unix socket has no address.
  const isLocal = remoteAddress === undefined || /^(?:::ffff:)?127\.|^::1$/.test(remoteAddress)
  const isPassedOn = ["forwarded", "x-forwarded-for", "x-real-ip"].some((name) => name in headers)
  return isLocal && !isPassedOn
}

/**
 * Lets a client finish sending although it was answered early, and drops the rest. If the
 * connection ended now, the client wouldn't see the response.
 */
export function drainRequestBody(incoming: IncomingMessage): void {
  const late = setTimeout(() => incoming.destroy(), FINISH_MS).unref()
  incoming
    .unpipe()
    .resume()
    .once("close", () => clearTimeout(late))
}
