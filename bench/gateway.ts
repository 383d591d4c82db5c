/**
 * Measures a gateway: how soon its clients hear of a new token, how much memory a thousand of them
 * take, and how many tokens it serves in a second. The clients run in this process, the gateway and
 * the authorization server in processes of their own. That one process limits both servers, so the
 * ratio of their speeds is an upper bound.
 */

import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { Agent, get } from "node:http"
import { join } from "node:path"

import { WebSocket } from "ws"

import { readOrCreateClientSecret } from "../packages/gateway/src/clients.ts"
import { machineMs } from "../cluster/harness/protocol.ts"
import { type CrowdProcess, withCrowd } from "./crowd.ts"
import { buildPackage, PACKAGE } from "./package.ts"
import { head, type Line, medianOf, print, row, short } from "./table.ts"

const CLIENTS = { few: 100, many: 1_000 }
/**
 * How many requests are open at a time, each on a connection that is used again, and for how long.
 */
const LOAD = { connections: 32, ms: 3_000 }
const WARM_UPS = 5

interface GatewayAccess {
  readonly url: string
  readonly headers: { readonly authorization: string }
}

export async function gateways(rounds: number): Promise<readonly Line[]> {
  print(`A gateway and its clients: ${rounds} new tokens`)
  buildPackage()
  return withCrowd(1, 0, async ({ processes: [primary], options: { profile } }) => {
    if (primary === undefined) throw new Error("no primary process")
    const clients = join(profile, "gateway")
    const headers = { authorization: `Bearer ${readOrCreateClientSecret(clients, "default")}` }
    const [port = 0] = await primary.ask({ type: "serve", clients })
    const access = { url: `http://127.0.0.1:${port}`, headers }
    const sockets = await connected(access, CLIENTS.few)
    await arrivalTimes(primary, sockets, WARM_UPS)
    const few = await arrivalTimes(primary, sockets, rounds)
    sockets.push(...(await connected(access, CLIENTS.many - CLIENTS.few)))
    const many = await arrivalTimes(primary, sockets, WARM_UPS)
    for (const socket of sockets) socket.terminate()
    head()
    row(`from the commit until one of ${CLIENTS.few} clients has it`, few)
    row(`  one of ${CLIENTS.many}`, many)

    const perSecond = await load(access)
    const plain = await plainServer()
    const most = await load({ ...access, url: plain.url }).finally(plain.end)
    print(`  ${short(perSecond)} tokens a second, this process included`)
    print(`  ${short(most)} answers a second of a server that does nothing else`)

    // From here on, the command that a person would start hosts the profile.
    await primary.ask({ type: "close" })
    const { alone, crowded } = await memory(profile, headers)
    print(
      `  the command with ${CLIENTS.many} clients: ${short(crowded)} MB, ${short(alone)} before`,
    )
    return [
      {
        measured: `A new token reaches ${CLIENTS.few} WebSocket clients; and ${short(CLIENTS.many)}`,
        result: `${short(medianOf(few))} ms; ${short(medianOf(many))} ms`,
      },
      {
        measured: "Tokens per second",
        result: `${short(perSecond)} (${(perSecond / most).toFixed(2)}×)`,
        beside: { "Bare Node server": short(most) },
      },
      {
        measured: `Memory with ${short(CLIENTS.many)} WebSocket clients`,
        result: `${short(crowded)} MB`,
        beside: { "Without clients": `${short(alone)} MB` },
      },
    ]
  })
}

/** A process that answers each request with one word, and does nothing else. */
async function plainServer(): Promise<{ readonly url: string; readonly end: () => void }> {
  const source = `
    const server = require("node:http").createServer((_, response) => response.end("token"))
    server.listen(0, "127.0.0.1", () => console.log(server.address().port))
  `
  const child = spawn(process.execPath, ["-e", source], { stdio: ["ignore", "pipe", "inherit"] })
  const [port] = (await once(child.stdout, "data")) as [Buffer]
  return { url: `http://127.0.0.1:${port.toString().trim()}`, end: () => void child.kill() }
}

/**
 * How much memory `quorate gateway` takes, in MB: before its clients connect, and after they have
 * heard of some tokens.
 */
async function memory(
  profile: string,
  headers: GatewayAccess["headers"],
): Promise<{ readonly alone: number; readonly crowded: number }> {
  const args = ["gateway", "--json", "--listen", "127.0.0.1:0", "--profile", profile]
  const command = spawn(process.execPath, [PACKAGE.command, ...args], {
    stdio: ["ignore", "pipe", "inherit"],
  })
  const exit = once(command, "exit")
  const megabytes = (): number => {
    const kibibytes = execFileSync("ps", ["-o", "rss=", "-p", String(command.pid)])
    return (Number(kibibytes) * 1_024) / 1e6
  }
  try {
    const [line] = (await once(command.stdout, "data")) as [Buffer]
    const url = /"url":"([^"]+)"/.exec(line.toString())?.[1] ?? ""
    const alone = megabytes()
    const sockets = await connected({ url, headers }, CLIENTS.many)
    for (let round = 0; round < WARM_UPS; round += 1) {
      const told = Promise.all(sockets.map((socket) => nextToken(socket)))
      await fetch(`${url}/v1/refresh`, { method: "POST", headers })
      await told
    }
    const crowded = megabytes()
    for (const socket of sockets) socket.terminate()
    return { alone, crowded }
  } finally {
    command.kill()
    await exit
  }
}

/** Opens WebSockets. Each has received its first message, the present state. */
async function connected({ headers, url }: GatewayAccess, count: number): Promise<WebSocket[]> {
  const sockets: WebSocket[] = []
  while (sockets.length < count) {
    const some = Array.from({ length: 50 }, () => new WebSocket(`${url}/v1/ws`, { headers }))
    await Promise.all(some.map((socket) => once(socket, "message")))
    sockets.push(...some)
  }
  return sockets
}

/**
 * How long it took from the commit of a new token until a client had read it, in ms: one number for
 * each token and client.
 */
async function arrivalTimes(
  primary: CrowdProcess,
  sockets: readonly WebSocket[],
  rounds: number,
): Promise<number[]> {
  const all: number[] = []
  for (let round = 0; round < rounds; round += 1) {
    const times = Promise.all(sockets.map((socket) => nextToken(socket)))
    const [committedAt = Number.NaN] = await primary.ask({ type: "renew" })
    all.push(...(await times).map((at) => at - committedAt))
  }
  return all
}

function nextToken(socket: WebSocket): Promise<number> {
  return new Promise((resolve) => {
    const take = (data: Buffer): void => {
      const at = machineMs()
      if (!data.toString("latin1").startsWith('{"type":"token"')) return
      socket.off("message", take)
      resolve(at)
    }
    socket.on("message", take)
  })
}

/** How many tokens the gateway serves in a second, each in answer to a request of its own. */
async function load({ headers, url }: GatewayAccess): Promise<number> {
  const agent = new Agent({ keepAlive: true, maxSockets: LOAD.connections })
  const one = (): Promise<void> =>
    new Promise((resolve, reject) => {
      get(`${url}/v1/token`, { agent, headers }, (response) => {
        if (response.statusCode !== 200) reject(new Error(`HTTP ${response.statusCode}`))
        response.resume().once("end", resolve)
      }).once("error", reject)
    })
  const during = async (ms: number): Promise<number> => {
    const startedAt = performance.now()
    let count = 0
    const caller = async (): Promise<void> => {
      for (; performance.now() - startedAt < ms; count += 1) await one()
    }
    await Promise.all(Array.from({ length: LOAD.connections }, caller))
    return (count / (performance.now() - startedAt)) * 1_000
  }
  await during(LOAD.ms / 3)
  const perSecond = await during(LOAD.ms)
  agent.destroy()
  return perSecond
}
