/**
 * An object in an S3 bucket. `If-Match` and `If-None-Match` are the compare-and-swap. Only a
 * request that was refused is repeated: the repetition of a write that has succeeded would look
 * like a conflict.
 */

import { createHash } from "node:crypto"

import { AwsV4Signer } from "aws4fetch"

import { errorCodeOrNull, tryOrNull } from "../../core/base/errors.ts"
import { retryAfterMs } from "../../core/oauth/answers/headers.ts"
import {
  type BucketKeys,
  OBJECT_BYTES_MAX,
  StorageError,
  type WitnessStorage,
} from "../../core/ports/witness-storage.ts"
import { awsEndpoint } from "../http/aws-endpoint.ts"
import { sendSmallRequest, usesProxy } from "../http/small-request.ts"
import { detailOver } from "../../core/status/storage-texts.ts"
import { RateLimitError } from "./rate-limit.ts"
import { storageWords } from "./words.ts"
import { parseCause } from "../../core/refresh/causes.ts"

/**
 * MinIO ignores `If-Match` if the object is missing. A write from an old copy would then bring back
 * an old state of a deleted object. So a write to an `endpoint` is preceded by a read, unless the
 * storage has confirmed its revision within this time, in ms. No read closes the gap completely:
 * another device's write and a deletion can still both fall between the confirmation and the write.
 */
const CONFIRMED_MS = 3_000
/** AWS reports these problems with the keys as HTTP 400. */
const INVALID_KEYS = ["ExpiredToken", "InvalidToken", "TokenRefreshRequired"]

interface BucketRequest {
  readonly address: string
  readonly region: string
  readonly keys: BucketKeys
  readonly headers: Record<string, string>
  /** Absent for a read. */
  readonly put: Uint8Array | undefined
}

interface Found {
  readonly revision: string
  readonly response: Response
}

/**
 * @param url `s3://BUCKET/KEY`, with the optional parameters `endpoint` and `region`.
 * @param deadline returns the signal that ends a call.
 * @param candidates are tried in this order until the bucket accepts one.
 */
export function s3Storage(
  url: string,
  name: string,
  deadline: () => AbortSignal,
  candidates: () => readonly BucketKeys[],
): WitnessStorage {
  const { hostname: bucket, pathname, searchParams } = new URL(url)
  const region = searchParams.get("region") ?? "us-east-1"
  const endpoint = searchParams.get("endpoint") ?? awsEndpoint("s3", region)
  const path = [bucket, ...pathname.split("/"), name].filter(Boolean).join("/")
  const address = `${endpoint.replace(/\/+$/, "")}/${path}`

  // This uses the wall clock, because the monotonic one stops while the machine sleeps.
  let confirmed: { readonly revision: string; readonly atMs: number } | null = null
  const isConfirmed = (revision: string): boolean =>
    confirmed?.revision === revision && Math.abs(Date.now() - confirmed.atMs) < CONFIRMED_MS
  /**
   * Reads or writes the object. Only a successful response confirms a revision.
   *
   * @returns null if there is no such object, or the condition of a write doesn't hold.
   */
  const call = async (headers: Record<string, string>, put?: Uint8Array): Promise<Found | null> => {
    const atMs = Date.now()
    confirmed = null
    let denial: StorageError | null = null
    for (const keys of candidates()) {
      const response = await send({ address, headers, keys, put, region }, deadline())
      if (response.status === 200) {
        confirmed = { revision: etagOf(response), atMs }
        return { revision: confirmed.revision, response }
      }
      if (put !== undefined && [409, 412].includes(response.status)) return null
      const error = await errorOf(response, keys)
      if (error === null) return null
      if (error.problem !== "denied") throw error
      denial ??= error
    }
    throw denial ?? new StorageError("no_credentials")
  }
  const read: WitnessStorage["read"] = async () => {
    const found = await call({ "cache-control": "no-cache" })
    if (found === null) return null
    return { revision: found.revision, bytes: new Uint8Array(await found.response.arrayBuffer()) }
  }
  return {
    read,
    async swap(from, bytes) {
      const mustRead = from !== null && searchParams.has("endpoint") && !isConfirmed(from)
      if (mustRead && (await read()) === null) return null
      const condition = from === null ? { "if-none-match": "*" } : { "if-match": from }
      return (await call({ ...condition, ...checksumOf(bytes) }, bytes))?.revision ?? null
    },
  }
}

async function send(
  { address, headers, keys, put, region }: BucketRequest,
  signal: AbortSignal,
): Promise<Response> {
  const { accessKeyId, secretAccessKey, sessionToken } = keys
  const credentials = { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) }
  const method = put === undefined ? "GET" : "PUT"
  const request = { ...credentials, headers, method, region, service: "s3", url: address }
  const signed = Object.fromEntries((await new AwsV4Signer(request).sign()).headers)
  const content = { put, bytesMax: OBJECT_BYTES_MAX, proxied: true }
  try {
    return await sendSmallRequest(address, signed, signal, content)
  } catch (error) {
    const code = errorCodeOrNull(error) ?? "no response in time"
    const detail = `${code}, ${usesProxy(address, content) ? "through" : "without"} a proxy`
    if (parseCause(code).type === "certificate") throw new StorageError("untrusted", detail)
    if (code !== "TOO_LARGE") throw new StorageError("unreachable", detail)
    const object = `s3:/${new URL(address).pathname}`
    throw new StorageError("unreadable", `it is too large for a witness: delete ${object}`)
  }
}

/** A bucket with Object Lock refuses a write without a checksum. Node has no MD5 in FIPS mode. */
function checksumOf(bytes: Uint8Array): Record<string, string> {
  const md5 = tryOrNull(() => createHash("md5").update(bytes).digest("base64"))
  return md5 === null ? {} : { "content-md5": md5 }
}

function etagOf({ headers }: Response): string {
  const etag = headers.get("etag")
  if (etag === null) throw new StorageError("no_swap", "the response has no ETag")
  return etag
}

/** Returns null if the response says that the bucket has no such object. */
async function errorOf(response: Response, keys: BucketKeys): Promise<StorageError | null> {
  const { headers, status } = response
  const body = await response.text()
  const code = /<Code>(\w{1,64})<\/Code>/.exec(body)?.[1] ?? ""
  if (status === 404 && code === "NoSuchKey") return null
  const message = fromXml(/<Message>([^<]*)<\/Message>/.exec(body)?.[1] ?? "")
  const region = status === 301 ? headers.get("x-amz-bucket-region") : null
  const words = [
    `HTTP ${status} ${code}`.trim() + (message === "" ? "" : ":"),
    message,
    region === null ? "" : `The bucket's region is ${region}.`,
  ]
  const detail = storageWords(words, [keys.accessKeyId, keys.secretAccessKey, keys.sessionToken])
  const askedMs = retryAfterMs([...headers], Date.now()) ?? 0
  if (status === 429) return new RateLimitError(detail, askedMs)
  if (status === 501) return new StorageError("no_swap", detail)
  if (code === "NoSuchBucket") return new StorageError("not_found", detailOver("S3", detail))
  if (code === "RequestTimeTooSkewed") return new StorageError("wrong_clock", detail)
  if (status === 401 || status === 403 || INVALID_KEYS.includes(code))
    return new StorageError("denied", detailOver("S3", detail))
  return new StorageError(status >= 500 ? "unavailable" : "refused", detail, askedMs)
}

function fromXml(text: string): string {
  return text
    .replaceAll(/&(?:apos|#39);/g, "'")
    .replaceAll(/&(?:quot|#34);/g, '"')
    .replaceAll("&lt;", "<")
    .replaceAll("&gt;", ">")
    .replaceAll("&amp;", "&")
}
