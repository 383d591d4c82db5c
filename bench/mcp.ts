/**
 * Measures what happens to a login when several MCP clients use the same server, once through
 * `quorate mcp` and once through mcp-remote. The counts come from the server.
 */

import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { type RemoteServer, startRemoteServer } from "../packages/mcp/test/remote-server.ts"
import { OTHERS, setup } from "../test/process/registry.ts"
import { type Client, Machine, type Program } from "./mcp-machine.ts"
import { buildPackage, PACKAGE } from "./package.ts"
import { type Line, medianOf, print, short } from "./table.ts"

const PROGRAMS: Readonly<Record<string, Program>> = {
  "quorate mcp": (url) => [PACKAGE.command, "mcp", url, "--key", "file"],
  "mcp-remote": (url) => [join(OTHERS, "node_modules/mcp-remote/dist/proxy.js"), url],
}
const WINDOWS = 5

type Story = (machine: Machine, server: RemoteServer) => Promise<string>

async function windows(machine: Machine): Promise<readonly Client[]> {
  const all = await Promise.all(Array.from({ length: WINDOWS }, () => startClient(machine)))
  await callAll(all)
  return all
}

/** Starts a program. If it does not work at once, it is started once more, as a person would do. */
async function startClient(machine: Machine): Promise<Client> {
  const client = machine.start()
  if (await client.begin()) return client
  await client.end()
  const next = machine.start()
  await next.begin()
  return next
}

/** @returns how many of the calls were answered. */
async function callAll(clients: readonly Client[], tool?: string): Promise<number> {
  const answered = await Promise.all(clients.map((client) => client.call(tool)))
  return answered.filter(Boolean).length
}

const STORIES: Readonly<Record<string, Story>> = {
  [`${WINDOWS} windows start, nobody is logged in`]: async (machine) => {
    const answered = await callAll(await windows(machine))
    return `${answered} of ${WINDOWS} work`
  },
  "the server refuses the token early": async (machine, server) => {
    const all = await windows(machine)
    server.refuse(server.calls.at(-1) ?? "")
    const answered = await callAll(all)
    return `${answered} of ${WINDOWS} calls answered`
  },
  "the only window is killed in a refresh, then opened again": async (machine, server) => {
    const client = machine.start()
    await client.begin()
    await client.call()
    server.refuse(server.calls.at(-1) ?? "")
    server.as.knobs.delayAfterCommitMs = 300
    void client.call()
    await waitUntil(() => server.as.counters().posts > 0)
    await pause(100)
    await client.kill()
    await pause(1_000)
    server.as.knobs.delayAfterCommitMs = 0
    const next = machine.start()
    const works = (await next.begin()) && (await next.call())
    return works ? "works again" : "does not work"
  },
  "the client gives up while the person still logs in": async (machine) => {
    machine.personMs = 2_000
    const impatient = machine.start()
    void impatient.begin()
    await waitUntil(() => machine.pages().length > 0)
    await impatient.kill()
    await pause(4_000)
    const next = machine.start()
    const works = (await next.begin()) && (await next.call())
    return works ? "works at the next start" : "does not work"
  },
  "the server forgets its sessions": async (machine, server) => {
    const all = await windows(machine)
    server.forgetSessions()
    return `${await callAll(all)} of ${WINDOWS} calls answered`
  },
  "each window gets 8 MB at once": async (machine) => {
    const all = await windows(machine)
    const beganAt = performance.now()
    const answered = await callAll(all, "long")
    const seconds = (performance.now() - beganAt) / 1_000
    return `${answered} of ${WINDOWS} answered in ${seconds.toFixed(1)} s`
  },
}

/** Waits for 20 s at most, since a program may never do what is expected. */
async function waitUntil(holds: () => boolean): Promise<void> {
  for (let tries = 0; !holds() && tries < 4_000; tries += 1) await pause(5)
}

/** @throws Error when `quorate mcp` lost a login or a call. */
export async function mcp(): Promise<readonly Line[]> {
  setup()
  buildPackage()
  const memory: Record<string, number[]> = {}
  let isSound = true
  for (const [title, story] of Object.entries(STORIES)) {
    print(title)
    for (const [name, program] of Object.entries(PROGRAMS)) {
      const server = await startRemoteServer()
      const machine = new Machine(program, server.url)
      try {
        const outcome = await story(machine, server)
        const { familiesRevoked, refreshes, rejected } = server.as.counters()
        const pages = machine.pages().length
        const counts = `pages ${pages}, refreshes ${refreshes}, refused ${rejected}, logins ended ${familiesRevoked}`
        print(`  ${name.padEnd(12)} ${outcome}; ${counts}`)
        const isOurs = name === "quorate mcp"
        if (isOurs && (pages !== 1 || familiesRevoked > 0 || /not/.test(outcome))) isSound = false
      } finally {
        await machine.close()
        await server.close()
      }
    }
  }
  for (const [name, program] of Object.entries(PROGRAMS)) memory[name] = await residents(program)
  print(`Memory of a window after its first call, MB: all of it, and what it shares with nobody`)
  for (const [name, [resident = 0, own = 0]] of Object.entries(memory)) {
    print(`  ${name.padEnd(12)} ${resident.toFixed(0)}, ${own.toFixed(0)}`)
  }
  if (!isSound) throw new Error("quorate mcp lost a login, or a call")
  const [[ours = 0] = [], [theirs = 0] = []] = Object.values(memory)
  return [
    {
      measured: "memory of a window that uses an MCP server through `quorate mcp`",
      result: `${short(ours)} MB`,
      beside: { "mcp-remote": `${short(theirs)} MB` },
    },
  ]
}

/** The memory of a window, as the median of all windows. */
async function residents(program: Program): Promise<[resident: number, own: number]> {
  const server = await startRemoteServer()
  const machine = new Machine(program, server.url)
  try {
    const all = (await windows(machine)).map((client) => client.memory())
    return [medianOf(all.map(({ resident }) => resident)), medianOf(all.map(({ own }) => own))]
  } finally {
    await machine.close()
    await server.close()
  }
}
