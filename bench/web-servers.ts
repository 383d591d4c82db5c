/**
 * Measures the processor time of `refreshOnce({ store })` on four web server instances, beside a
 * hand-written Redis lock with a cache. Each user sends two requests at once, to two instances. The
 * two kinds take turns, so a change in the machine's load affects both.
 */

import { type ChildProcess, fork } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { createServer, get, type IncomingMessage, type Server } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"

import { redisServer } from "../cluster/stores/redis-server.ts"
import { type Line, print, printRatio, short } from "./table.ts"
import type { Usage } from "./web-instance.ts"

const INSTANCES = 4
const CONCURRENT_USERS = 32
const BATCHES = 10
const SERVER_MS = 20
const RIVAL = "Redis lock with a cache"

interface Instance {
  readonly child: ChildProcess
  readonly port: number
}

/** A strict token endpoint. oidc-provider would use more of the machine than what is measured. */
async function startTokenEndpoint(): Promise<Server> {
  const used = new Set<string>()
  const respond = async (request: IncomingMessage): Promise<object | null> => {
    const token = new URLSearchParams(await text(request)).get("refresh_token") ?? ""
    if (used.has(token)) return null
    used.add(token)
    await sleep(SERVER_MS)
    const access_token = `${token}.${randomBytes(600).toString("base64url")}`
    return { access_token, refresh_token: newToken(), token_type: "Bearer", expires_in: 3_600 }
  }
  const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
    void respond(request).then((tokens) => {
      response.writeHead(tokens === null ? 400 : 200, { "content-type": "application/json" })
      response.end(JSON.stringify(tokens ?? { error: "invalid_grant" }))
    })
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  return server
}

const newToken = (): string => randomBytes(32).toString("base64url")

async function serveUsers(instances: readonly Instance[], count: number): Promise<void> {
  const request = async (index: number, cookie: string): Promise<void> => {
    const options = { host: "127.0.0.1", port: instances[index % INSTANCES]?.port }
    const sent = get({ ...options, headers: { cookie } })
    const [response] = (await once(sent, "response")) as [IncomingMessage]
    if (!(await text(response)).startsWith(`${cookie}.`)) throw new Error("a user got no token")
  }
  let next = 0
  const loop = async (): Promise<void> => {
    for (let user = next++; user < count; user = next++) {
      const token = newToken()
      await Promise.all([request(user, token), request(user + 1, token)])
    }
  }
  await Promise.all(Array.from({ length: CONCURRENT_USERS }, loop))
}

async function usageOf(instances: readonly Instance[]): Promise<Usage> {
  let [cpuMs, heapBytes] = [0, 0]
  for (const { child } of instances) {
    child.send("usage")
    const [usage] = (await once(child, "message")) as [Usage]
    cpuMs += usage.cpuMs
    heapBytes += usage.heapBytes
  }
  return { cpuMs, heapBytes }
}

export async function webServers(users: number): Promise<readonly Line[]> {
  print(`Web servers: ${short(users)} users on ${INSTANCES} instances with Redis`)
  const [redis, endpoint] = [await redisServer("--appendonly", "no"), await startTokenEndpoint()]
  const url = `http://127.0.0.1:${(endpoint.address() as AddressInfo).port}/token`
  const children: ChildProcess[] = []
  const start = async (kind: string): Promise<Instance> => {
    const program = join(import.meta.dirname, "web-instance.ts")
    const child = fork(program, [kind, redis.url, url], { execArgv: ["--expose-gc"] })
    children.push(child)
    return { child, port: ((await once(child, "message")) as [number])[0] }
  }
  const startAll = (kind: string) =>
    Promise.all(Array.from({ length: INSTANCES }, () => start(kind)))
  try {
    const [ours, theirs] = [await startAll("refreshOnce"), await startAll("lock")]
    const turn = async (count: number): Promise<void> => {
      await serveUsers(ours, count)
      await serveUsers(theirs, count)
    }
    await turn(users / BATCHES)
    const before = [await usageOf(ours), await usageOf(theirs)] as const
    for (let done = 0; done < BATCHES; done += 1) await turn(users / BATCHES)
    const after = [await usageOf(ours), await usageOf(theirs)] as const
    const perUser = (index: 0 | 1): number => (after[index].cpuMs - before[index].cpuMs) / users
    const grown = (index: 0 | 1): string =>
      `${((after[index].heapBytes - before[index].heapBytes) / 1e6).toFixed(1)} MB`
    const ratio = printRatio("processor time, compared with the lock", perUser(0) / perUser(1))
    return [
      {
        measured: `Processor time per user, ${short(users)} users on four instances`,
        result: `${short(perUser(0))} ms (${ratio})`,
        beside: { [RIVAL]: `${short(perUser(1))} ms` },
      },
      { measured: "Growth of the four heaps", result: grown(0), beside: { [RIVAL]: grown(1) } },
    ]
  } finally {
    for (const child of children) if (child.connected) child.disconnect()
    endpoint.close().closeAllConnections()
    await redis.remove()
  }
}
