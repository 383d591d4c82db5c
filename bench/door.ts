/**
 * Measures what strangers cost a member: a thousand connections a second from one address to one of
 * three members, while the cluster goes on refreshing.
 */

import { connect } from "node:net"
import { setTimeout as pause } from "node:timers/promises"

import { type Devices, PATIENCE_MS, withDevices } from "./devices.ts"
import { cpuMsOf, memoryMbOf } from "./meters.ts"
import { type Line, print, short } from "./table.ts"

const A_SECOND = 1_000
/** How often a member asks for a new token, in ms. */
const REFRESH_MS = 3_000
/** The strangers' address, which the members' own connections do not use. */
const STRANGER = "127.0.0.2"
const GREETING = "\u0013/multistream/1.0.0\n"

/** @throws Error when a refresh failed while the strangers were calling. */
export function measureStrangers(minutes: number): Promise<readonly Line[]> {
  return withDevices(3, async (devices) => {
    const [victim] = devices.members
    if (victim === undefined) throw new Error("no members")
    print(`${A_SECOND} connections a second from one address, for ${minutes} min`)
    await refreshing(devices, 10_000)
    const quiet = cpuMsOf(victim)
    const calm = await refreshing(devices, 15_000)
    const [cpuBefore, memoryBefore] = [cpuMsOf(victim), memoryMbOf(victim)]
    const flood = new Flood(devices.ports[0] ?? 0)
    const under = await refreshing(devices, minutes * 60_000)
    const { answered, refused } = await flood.end()
    const ownMs = ((cpuBefore - quiet) / 15_000) * minutes * 60_000
    const tries = answered + refused
    print(`  ${tries} came, ${answered} of them were spoken to`)
    const cpuMs = (cpuMsOf(victim) - cpuBefore - ownMs) / tries
    const memoryMb = memoryMbOf(victim) - memoryBefore
    print(`  processor time for each: ${short(cpuMs)} ms; memory grew by ${short(memoryMb)} MB`)
    print(`  ${under.done} refreshes meanwhile, ${under.failed} failed; before it ${calm.done}`)
    if (under.failed > 0) throw new Error(`${under.failed} refreshes failed`)
    return [
      {
        measured: `${A_SECOND} strangers a second try to connect, for ${minutes} min`,
        result: `${short(cpuMs)} ms of processor time each, ${short(memoryMb)} MB; no refresh failed`,
      },
    ]
  })
}

async function refreshing(
  { members }: Devices,
  forMs: number,
): Promise<{ done: number; failed: number }> {
  const endsAtMs = performance.now() + forMs
  const told = { done: 0, failed: 0 }
  for (let at = 0; performance.now() < endsAtMs; at += 1) {
    const next = pause(REFRESH_MS)
    const asked = members[at % members.length]?.ask({
      type: "get",
      mode: "force",
      timeoutMs: PATIENCE_MS,
    })
    await asked?.then(
      () => (told.done += 1),
      () => (told.failed += 1),
    )
    await next
  }
  return told
}

class Flood {
  readonly #port: number
  readonly #timer: NodeJS.Timeout
  readonly #beganMs = performance.now()
  #sent = 0
  #answered = 0
  #refused = 0

  constructor(port: number) {
    this.#port = port
    this.#timer = setInterval(() => this.#more(), 10)
  }

  async end(): Promise<{ readonly answered: number; readonly refused: number }> {
    clearInterval(this.#timer)
    await pause(1_000)
    return { answered: this.#answered, refused: this.#refused }
  }

  #more(): void {
    const due = ((performance.now() - this.#beganMs) / 1_000) * A_SECOND
    for (; this.#sent < due; this.#sent += 1) this.#call()
  }

  #call(): void {
    const socket = connect({ port: this.#port, host: "127.0.0.1", localAddress: STRANGER })
    let isAnswered = false
    socket.write(GREETING)
    socket.on("data", () => {
      isAnswered = true
      socket.destroy()
    })
    socket.on("error", () => undefined)
    socket.on("close", () => {
      if (isAnswered) this.#answered += 1
      else this.#refused += 1
    })
  }
}
