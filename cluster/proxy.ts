/** A TCP proxy that breaks connections on demand. It doesn't interpret or change the bytes. */

import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"

export interface ProxyOptions {
  /** The host is 127.0.0.1 by default. */
  readonly target: { readonly host?: string; readonly port: number }
  /** Port of 127.0.0.1 to listen on. @defaultValue a free one */
  readonly port?: number | undefined
  /** Added to every chunk in each direction, in ms. @defaultValue 0 */
  readonly delayMs?: number | undefined
}

/** `out` is the direction from the caller to the target, and `back` is the other one. */
export type Way = "out" | "back"

export interface Proxy {
  readonly port: number
  /** Resets all existing and new connections. Both ends notice that. */
  cut(): void
  /**
   * Silently stops all traffic, even the end of a connection. What is sent meanwhile arrives after
   * `heal`, as TCP would retransmit it in a real network.
   *
   * @param way stops only one direction. Existing connections still work in the other one, but new
   *   connections fail, because they need both. @defaultValue both
   */
  blackhole(way?: Way): void
  /** Delays every chunk by this time from now on, in ms. The order stays the same. */
  delay(ms: number): void
  /** Breaks the existing connections, and leads new ones to another port of the same host. */
  lead(port: number): void
  /** Drops the target's next bytes, and breaks their connection. */
  loseResponse(): void
  /** Keeps the existing connections open, but never passes anything on again. New ones work. */
  silence(): void
  /** How many connections were made, and how many bytes they carried. */
  readonly counts: { readonly connections: number; readonly bytes: number }
  /** Ends `cut` and `blackhole`. A delay stays. */
  heal(): void
  close(): Promise<void>
}

type Mode = "open" | "cut" | "blackhole"

/** Two sockets that form one connection. `back` is null until the target is connected. */
interface Pipe {
  readonly front: Socket
  back: Socket | null
  frontEnded: boolean
  isSilent: boolean
}

/** Starts to listen on 127.0.0.1. */
export async function startProxy(options: ProxyOptions): Promise<Proxy> {
  const proxy = new TcpProxy(options)
  await proxy.listen(options.port ?? 0)
  return proxy
}

class TcpProxy implements Proxy {
  readonly counts = { connections: 0, bytes: 0 }
  port = 0
  readonly #pipes = new Set<Pipe>()
  readonly #server = createServer({ noDelay: true, pauseOnConnect: true }, (front) =>
    this.#accept(front),
  )
  #target: ProxyOptions["target"]
  #delayMs: number
  #mode: Mode = "open"
  #losesResponse = false

  constructor({ delayMs = 0, target }: ProxyOptions) {
    this.#target = target
    this.#delayMs = delayMs
  }

  async listen(port: number): Promise<void> {
    await once(this.#server.listen(port, "127.0.0.1"), "listening")
    this.port = (this.#server.address() as AddressInfo).port
  }

  readonly cut = (): void => {
    this.#mode = "cut"
    this.#dropAll()
  }

  readonly blackhole = (way?: Way): void => {
    this.#mode = "blackhole"
    for (const pipe of this.#pipes) hold(pipe, way)
  }

  readonly delay = (ms: number): void => {
    this.#delayMs = ms
  }

  readonly lead = (port: number): void => {
    this.#target = { ...this.#target, port }
    this.#dropAll()
  }

  readonly loseResponse = (): void => {
    this.#losesResponse = true
  }

  readonly silence = (): void => {
    for (const pipe of this.#pipes) pipe.isSilent = true
  }

  readonly heal = (): void => {
    this.#mode = "open"
    for (const pipe of this.#pipes) {
      if (pipe.frontEnded || pipe.back?.destroyed === true) this.#drop(pipe)
      else if (pipe.back === null) this.#openBack(pipe)
      else resume(pipe)
    }
  }

  readonly close = async (): Promise<void> => {
    this.#dropAll()
    await once(this.#server.close(), "close")
  }

  #accept(front: Socket): void {
    this.counts.connections += 1
    front.on("error", () => undefined)
    if (this.#mode === "cut") return void front.resetAndDestroy()
    const pipe: Pipe = { front, back: null, frontEnded: false, isSilent: false }
    this.#pipes.add(pipe)
    front.on("close", () => {
      pipe.frontEnded = true
      this.#ended(pipe)
    })
    if (this.#mode === "open") this.#openBack(pipe)
  }

  #openBack(pipe: Pipe): void {
    const back = connect({ host: "127.0.0.1", ...this.#target, noDelay: true })
    pipe.back = back
    const toTarget = delayedWriter(pipe.front, back, () => this.#delayMs)
    const toCaller = delayedWriter(back, pipe.front, () => this.#delayMs)
    const passes = (chunk: Buffer): boolean => {
      this.counts.bytes += chunk.length
      return !pipe.isSilent
    }
    pipe.front.on("data", (chunk: Buffer) => passes(chunk) && toTarget(chunk))
    back.on("data", (chunk: Buffer) => {
      if (!passes(chunk)) return
      if (!this.#losesResponse) return toCaller(chunk)
      this.#losesResponse = false
      this.#drop(pipe)
    })
    back.on("error", () => undefined)
    back.on("close", () => this.#ended(pipe))
    pipe.front.resume()
  }

  #ended(pipe: Pipe): void {
    if (this.#mode !== "blackhole") this.#drop(pipe)
  }

  #drop(pipe: Pipe): void {
    this.#pipes.delete(pipe)
    pipe.front.resetAndDestroy()
    pipe.back?.resetAndDestroy()
  }

  #dropAll(): void {
    for (const pipe of this.#pipes) this.#drop(pipe)
  }
}

function hold({ back, front }: Pipe, way: Way | undefined): void {
  if (way !== "back") front.pause()
  if (way !== "out") back?.pause()
}

function resume({ back, front }: Pipe): void {
  front.resume()
  back?.resume()
}

function delayedWriter(from: Socket, to: Socket, delayMs: () => number): (chunk: Buffer) => void {
  const late: { readonly chunk: Buffer; readonly at: number }[] = []
  const write = (chunk: Buffer): void => {
    if (!to.destroyed && !to.write(chunk)) {
      from.pause()
      to.once("drain", () => from.resume())
    }
  }
  const pass = (): void => {
    for (let next = late[0]; next !== undefined; next = late[0]) {
      const waitMs = next.at - performance.now()
      if (waitMs > 0) return void setTimeout(pass, waitMs)
      late.shift()
      write(next.chunk)
    }
  }
  return (chunk) => {
    const ms = delayMs()
    if (ms === 0 && late.length === 0) return write(chunk)
    const at = Math.max(performance.now() + ms, late.at(-1)?.at ?? 0)
    if (late.push({ chunk, at }) === 1) pass()
  }
}
