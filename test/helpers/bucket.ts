/** A small S3 bucket with conditional writes. It checks the ID of the key, but no signature. */

import { createHash } from "node:crypto"
import { once } from "node:events"
import { createServer, type RequestListener } from "node:http"
import { createServer as createTlsServer } from "node:https"
import type { AddressInfo } from "node:net"
import { buffer } from "node:stream/consumers"

import { onTestFinished } from "vitest"

export interface Bucket {
  readonly port: number
  /** For a bucket without TLS. */
  readonly url: string
  readonly objects: Map<string, Buffer>
  /** The method of each request. */
  readonly methods: unknown[]
  /** The only key that has access. */
  keyId: string
  /** If true, a write needs a checksum. */
  hasObjectLock: boolean
  /** The conditions that the bucket doesn't check. */
  ignored: readonly string[]
  /** What the bucket expects around an ETag in `If-Match`. */
  quote: string
  /** The next requests get these responses. */
  readonly refusals: (readonly [status: number, code: string, message?: string])[]
}

const md5 = (bytes: Buffer): string => createHash("md5").update(bytes).digest("base64")

export async function startBucket(tls?: { cert: string; key: string }): Promise<Bucket> {
  const respond: RequestListener = (request, response) =>
    void buffer(request).then((body) => {
      const { headers, method, url = "" } = request
      const fail = (status: number, code: string, message = ""): unknown =>
        response
          .writeHead(status, status === 503 ? { "Retry-After": "90" } : {})
          .end(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`)
      bucket.methods.push(method)
      const refusal = bucket.refusals.shift()
      if (refusal !== undefined) return fail(...refusal)
      if (!headers.authorization?.includes(`Credential=${bucket.keyId}/`))
        return fail(403, "AccessDenied")
      if (!url.startsWith("/bucket/")) return fail(404, "NoSuchBucket")
      if (method === "PUT") {
        if (bucket.hasObjectLock && headers["content-md5"] !== md5(body))
          return fail(400, "InvalidRequest")
        const old = bucket.objects.get(url)
        const [match, noneMatch] = ["if-match", "if-none-match"].map(
          (name) => !bucket.ignored.includes(name) && headers[name],
        )
        if (
          (match && match !== (old && bucket.quote + md5(old) + bucket.quote)) ||
          (noneMatch && old)
        )
          return fail(412, "PreconditionFailed")
        bucket.objects.set(url, body)
      }
      const object = bucket.objects.get(url)
      if (object === undefined) return fail(404, "NoSuchKey")
      return response.writeHead(200, { etag: `"${md5(object)}"` }).end(object)
    })
  const server = tls === undefined ? createServer(respond) : createTlsServer(tls, respond)
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void server.close())
  const { port } = server.address() as AddressInfo
  const bucket: Bucket = {
    port,
    url: `s3://bucket/key?endpoint=http://127.0.0.1:${port}`,
    objects: new Map(),
    methods: [],
    keyId: "key",
    hasObjectLock: false,
    ignored: [],
    quote: '"',
    refusals: [],
  }
  return bucket
}
