/**
 * One instance of a web server for `web-servers.ts`. It refreshes the token in each request's
 * cookie, through `refreshOnce` or through a hand-written Redis lock with a cache.
 *
 * Arguments: `refreshOnce` or `lock`, the URL of Redis, and the token endpoint.
 */

import { createHash, randomUUID } from "node:crypto"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"

import { Redis } from "ioredis"

import { refreshOnce } from "../packages/refresh-once/src/index.ts"

export interface Usage {
  readonly cpuMs: number
  /** After a garbage collection. */
  readonly heapBytes: number
}

const RELEASE = `if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end`

const [kind, redisUrl = "", tokenEndpoint = ""] = process.argv.slice(2)
const redis = new Redis(redisUrl)

/** Stores tokens in plain text, compares no requests, and loses its lock after five seconds. */
async function withLock(url: string, init: { body: URLSearchParams }): Promise<Response> {
  const token = init.body.get("refresh_token") ?? ""
  const [key, owner] = [createHash("sha256").update(token).digest("hex"), randomUUID()]
  while ((await redis.set(`lock:${key}`, owner, "PX", 5_000, "NX")) === null) await sleep(50)
  try {
    const cached = await redis.get(`response:${key}`)
    if (cached !== null) return new Response(cached)
    const response = await fetch(url, init)
    if (response.ok) await redis.set(`response:${key}`, await response.clone().text(), "PX", 60_000)
    return response
  } finally {
    await redis.eval(RELEASE, 1, `lock:${key}`, owner)
  }
}

const send = kind === "lock" ? withLock : refreshOnce({ store: redis })

async function accessToken(refreshToken: string): Promise<string> {
  const form = { grant_type: "refresh_token", client_id: "web", client_secret: "secret" }
  const body = new URLSearchParams({ ...form, refresh_token: refreshToken })
  const init = { method: "POST", body }
  const tokens = (await (await send(tokenEndpoint, init)).json()) as { access_token?: string }
  return tokens.access_token ?? ""
}

const server = createServer({ keepAliveTimeout: 600_000 }, ({ headers }, response) => {
  void accessToken(headers.cookie ?? "")
    .catch(String)
    .then((text) => response.end(text))
})
server.listen(0, "127.0.0.1", () => process.send?.((server.address() as AddressInfo).port))

let collectingMs = 0
const cpuMs = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1_000
process.on("message", () => {
  const before = cpuMs()
  globalThis.gc?.()
  const usage: Usage = { cpuMs: before - collectingMs, heapBytes: process.memoryUsage().heapUsed }
  collectingMs += cpuMs() - before
  process.send?.(usage)
})
process.on("disconnect", () => process.exit())
