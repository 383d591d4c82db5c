/**
 * An object in an S3 bucket. `If-Match` and `If-None-Match` are the compare-and-swap. A request is
 * never repeated, because the repetition of a write that has succeeded would look like a conflict.
 */

import { AwsV4Signer } from "aws4fetch"

import { errorCodeOrNull } from "../../core/base/errors.ts"
import {
  OBJECT_BYTES_MAX,
  StorageError,
  type WitnessStorage,
} from "../../core/ports/witness-storage.ts"
import { sendSmallRequest } from "../http/small-request.ts"

/**
 * MinIO ignores `If-Match` if the object is missing. A write from an old copy would then bring back
 * an old state of a deleted object. So a write to an `endpoint` is preceded by a read, unless the
 * storage has confirmed its revision within this time, in ms. No read closes the gap completely:
 * another device's write and a deletion can still both fall between the confirmation and the write.
 */
const CONFIRMED_MS = 3_000

/**
 * @param url `s3://BUCKET/KEY`, with the optional parameters `endpoint` and `region`.
 * @param deadline returns the signal that ends a call.
 */
export function s3Storage(url: string, name: string, deadline: () => AbortSignal): WitnessStorage {
  const { hostname: bucket, pathname, searchParams } = new URL(url)
  const region = searchParams.get("region") ?? "us-east-1"
  const endpoint = searchParams.get("endpoint") ?? `https://s3.${region}.amazonaws.com`
  const path = [bucket, ...pathname.split("/"), name].filter(Boolean).join("/")
  const address = `${endpoint.replace(/\/+$/, "")}/${path}`

  const send = async (headers: Record<string, string>, put?: Uint8Array): Promise<Response> => {
    const method = put === undefined ? "GET" : "PUT"
    const request = { ...credentials(), headers, method, region, service: "s3", url: address }
    const signed = await new AwsV4Signer(request).sign()
    const content = { put, bytesMax: OBJECT_BYTES_MAX, proxied: true }
    try {
      return await sendSmallRequest(
        address,
        Object.fromEntries(signed.headers),
        deadline(),
        content,
      )
    } catch (error) {
      throw new StorageError("unreachable", errorCodeOrNull(error) ?? "no response in time")
    }
  }
  // This uses the wall clock, because the monotonic one stops while the machine sleeps.
  let confirmed: { readonly revision: string; readonly atMs: number } | null = null
  const isConfirmed = (revision: string): boolean =>
    confirmed?.revision === revision && Math.abs(Date.now() - confirmed.atMs) < CONFIRMED_MS
  /** Reads or writes the object. Only a successful response confirms a revision. */
  const call = async (headers: Record<string, string>, put?: Uint8Array): Promise<Response> => {
    const atMs = Date.now()
    confirmed = null
    const response = await send(headers, put)
    if (response.status === 200) confirmed = { revision: etagOf(response), atMs }
    return response
  }
  const read: WitnessStorage["read"] = async () => {
    const response = await call({ "cache-control": "no-cache" })
    if (response.status !== 200) return absent(response)
    return { revision: etagOf(response), bytes: new Uint8Array(await response.arrayBuffer()) }
  }
  return {
    read,
    async swap(from, bytes) {
      const mustRead = from !== null && searchParams.has("endpoint") && !isConfirmed(from)
      if (mustRead && (await read()) === null) return null
      const response = await call(
        from === null ? { "if-none-match": "*" } : { "if-match": from },
        bytes,
      )
      if (response.status === 200) return etagOf(response)
      return response.status === 412 || response.status === 409 ? null : absent(response)
    },
  }
}

function credentials(): { accessKeyId: string; secretAccessKey: string; sessionToken?: string } {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = process.env
  const { AWS_SESSION_TOKEN: sessionToken } = process.env
  if (!accessKeyId || !secretAccessKey) throw new StorageError("no_credentials")
  // An error about an invalid header would quote its value.
  if (!/^[!-~]+$/.test(accessKeyId + (sessionToken ?? ""))) throw new StorageError("no_credentials")
  return { accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) }
}

function etagOf({ headers }: Response): string {
  const etag = headers.get("etag")
  if (etag === null) throw new StorageError("no_swap", "the response has no ETag")
  return etag
}

/** @throws StorageError unless the response says that the bucket has no such object. */
async function absent(response: Response): Promise<null> {
  const { status } = response
  const code = /<Code>(\w{1,64})<\/Code>/.exec(await response.text())?.[1] ?? ""
  if (status === 404 && code === "NoSuchKey") return null
  const detail = `HTTP ${status} ${code}`.trim()
  if (status === 501) throw new StorageError("no_swap", detail)
  if (code === "NoSuchBucket") throw new StorageError("not_found", detail)
  throw new StorageError(status === 401 || status === 403 ? "denied" : "unreachable", detail)
}
