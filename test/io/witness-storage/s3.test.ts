import { randomBytes } from "node:crypto"

import { AwsV4Signer } from "aws4fetch"
import { expect, onTestFinished, test, vi } from "vitest"

import { OBJECT_BYTES_MAX } from "../../../src/core/ports/witness-storage.ts"
import { verifyCompareAndSwap } from "../../../src/io/witness-storage/check-swap.ts"
import { withRateLimitRetries } from "../../../src/io/witness-storage/rate-limit.ts"
import { s3Storage } from "../../../src/io/witness-storage/s3.ts"
import { startBucket } from "../../helpers/bucket.ts"
import { withCallLog } from "../../../src/io/witness-storage/logged.ts"
import { openLog } from "../../../src/io/machine/log.ts"
import { selfSigned } from "../../../packages/gateway/test/certificate.ts"
import { secureServer } from "../oauth/misbehaving.ts"

const never = (): AbortSignal => new AbortController().signal

function open(url: string, ids: readonly string[] = ["key"]) {
  const keys = ids.map((accessKeyId) => ({
    accessKeyId,
    secretAccessKey: "the-secret-key",
    sessionToken: "the-session-token",
  }))
  return s3Storage(url, "object", never, () => keys)
}

/** Stops the clock, and returns a storage whose object exists. */
async function written(ignored: readonly string[]) {
  vi.useFakeTimers({ toFake: ["Date"] })
  onTestFinished(() => void vi.useRealTimers())
  const bucket = Object.assign(await startBucket(), { ignored })
  const storage = open(bucket.url)
  return { bucket, storage, revision: await storage.swap(null, randomBytes(8)) }
}

test("a bucket with conditional writes and Object Lock passes the check", async () => {
  const { url } = Object.assign(await startBucket(), { hasObjectLock: true })
  await expect(verifyCompareAndSwap(open(url))).resolves.toBeUndefined()
})

test.for(["if-match", "if-none-match"])("a bucket that ignores %s is rejected", async (name) => {
  const { url } = Object.assign(await startBucket(), { ignored: [name] })
  await expect(verifyCompareAndSwap(open(url))).rejects.toMatchObject({ problem: "no_swap" })
})

test.for([
  ["", "only without the quotation marks"],
  ["'", "rejected a write with the current revision"],
])("a bucket that wants %j around an ETag is rejected for that reason", async ([quote, words]) => {
  const { url } = Object.assign(await startBucket(), { quote })
  await expect(verifyCompareAndSwap(open(url))).rejects.toMatchObject({
    problem: "no_swap",
    detail: expect.stringContaining(words ?? ""),
  })
})

test("a deleted object isn't created by a write with its old revision", async () => {
  const { url } = Object.assign(await startBucket(), { ignored: ["if-match"] })
  expect(await open(url).swap('"old"', randomBytes(1))).toBeNull()
})

test("the two writes of a refresh need one read", async () => {
  const { bucket, revision, storage } = await written([])
  vi.setSystemTime(Date.now() + 3_600_000)
  await storage.swap(await storage.swap(revision, randomBytes(8)), randomBytes(8))
  const found = await storage.read()
  await storage.swap(await storage.swap(found?.revision ?? "", randomBytes(8)), randomBytes(8))
  expect(bucket.methods.slice(1).join(" ")).toBe("GET PUT PUT GET PUT PUT")
})

test.for([3_000, -3_000])(
  "an object that was deleted isn't written again when the clock has moved by %i ms",
  async (ms) => {
    const { bucket, revision, storage } = await written(["if-match"])
    bucket.objects.clear()
    vi.setSystemTime(Date.now() + ms)
    expect(await storage.swap(revision, randomBytes(8))).toBeNull()
  },
)

test("an object that was found missing isn't written again", async () => {
  const { bucket, revision, storage } = await written(["if-match"])
  bucket.objects.clear()
  expect(await storage.read()).toBeNull()
  expect(await storage.swap(revision, randomBytes(8))).toBeNull()
})

test("a missing bucket or permission isn't a missing object", async () => {
  const { url } = await startBucket()
  const other = open(url.replace("bucket", "other"))
  await expect(other.read()).rejects.toMatchObject({ problem: "not_found" })
  await expect(open(url, ["wrong"]).read()).rejects.toMatchObject({ problem: "denied" })
  await expect(open(url, []).read()).rejects.toMatchObject({ problem: "no_credentials" })
})

test("the next keys are tried if the first ones are denied", async () => {
  const { url } = await startBucket()
  await expect(verifyCompareAndSwap(open(url, ["expired", "key"]))).resolves.toBeUndefined()
})

test.for([
  [
    400,
    "AuthorizationHeaderMalformed",
    "expecting &apos;eu-west-1&apos;",
    "refused",
    "'eu-west-1'",
  ],
  [400, "ExpiredToken", "the-session-token has\nexpired", "denied", "*** has expired"],
  [403, "SignatureDoesNotMatch", "the-secret-key \u001B[2J", "denied", "*** ?[2J"],
  [403, "RequestTimeTooSkewed", "The difference is too large.", "wrong_clock", "too large"],
  [503, "SlowDown", "Please reduce your request rate.", "unavailable", "reduce your request rate"],
] as const)(
  "HTTP %i %s is reported in the bucket's words",
  async ([status, code, message, problem, words]) => {
    const { refusals, url } = await startBucket()
    refusals.push([status, code, message])
    const error = await open(url)
      .read()
      .catch((thrown: unknown) => thrown)
    expect(error).toMatchObject({ problem, detail: expect.stringContaining(words) })
    expect(error).toMatchObject({ detail: expect.stringContaining(`HTTP ${status} ${code}`) })
  },
)

test("an object that is too large for a witness is named", async () => {
  const { objects, url } = await startBucket()
  objects.set("/bucket/key/object", Buffer.alloc(OBJECT_BYTES_MAX + 1))
  await expect(open(url).read()).rejects.toMatchObject({
    problem: "unreadable",
    detail: expect.stringContaining("delete s3://bucket/key/object"),
  })
})

test("the error of a bucket that is overloaded has its Retry-After", async () => {
  const { refusals, url } = await startBucket()
  refusals.push([503, "SlowDown"])
  await expect(open(url).read()).rejects.toMatchObject({ retryAfterMs: 90_000 })
})

test("a write is repeated a few times after HTTP 429, but not after an unclear failure", async () => {
  const { methods, refusals, url } = await startBucket()
  const storage = withRateLimitRetries(open(url), never(), [1, 1])
  const write = () => storage.swap(null, randomBytes(8))
  const limit = [429, "TooManyRequests"] as const

  refusals.push([500, "InternalError"])
  await expect(write()).rejects.toMatchObject({ problem: "unavailable" })
  expect(methods).toHaveLength(1)

  refusals.push(limit, limit, limit)
  await expect(write()).rejects.toMatchObject({ problem: "unavailable" })

  refusals.push(limit, limit)
  expect(await write()).not.toBeNull()
})

test("a bucket with an unknown certificate isn't reported as unreachable", async () => {
  const { cert, key } = selfSigned()
  const server = await secureServer({ cert: Buffer.from(cert), key: Buffer.from(key) }, () => {})
  onTestFinished(() => server.close())

  await expect(
    open(`s3://bucket?endpoint=https://127.0.0.1:${server.port}`).read(),
  ).rejects.toMatchObject({
    problem: "untrusted",
    detail: "DEPTH_ZERO_SELF_SIGNED_CERT, without a proxy",
  })
})

test("the debug log has each call with its result and duration, and no key", async () => {
  const { refusals, url } = await startBucket()
  const lines: string[] = []
  const storage = withCallLog(
    open(url),
    openLog((line) => lines.push(line)),
  )

  await storage.read()
  await storage.swap(null, randomBytes(8))
  await storage.swap(null, randomBytes(8))
  refusals.push([403, "AccessDenied", "the-secret-key"])
  await expect(storage.read()).rejects.toMatchObject({ problem: "denied" })

  expect(lines.map((line) => / debug (.*) ms=\d+$/.exec(line)?.[1])).toEqual([
    "storage read: result=missing",
    "storage write: result=ok",
    "storage write: result=conflict",
    'storage read: result=denied error="S3: HTTP 403 AccessDenied: ***"',
  ])
})

test.for([
  ["eu-central-1", "s3.eu-central-1.amazonaws.com"],
  ["cn-north-1", "s3.cn-north-1.amazonaws.com.cn"],
  ["eusc-de-east-1", "s3.eusc-de-east-1.amazonaws.eu"],
])("a bucket in %s is at %s", async ([region, host]) => {
  // Nothing is sent, because the signature fails.
  const sign = vi.spyOn(AwsV4Signer.prototype, "sign").mockRejectedValue(new Error("unsigned"))
  onTestFinished(() => sign.mockRestore())

  await expect(open(`s3://bucket/key?region=${region}`).read()).rejects.toThrow("unsigned")

  expect(sign.mock.contexts).toMatchObject([{ url: { host } }])
})
