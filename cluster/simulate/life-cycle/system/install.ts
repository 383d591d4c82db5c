/**
 * Puts this thread's product on a simulated operating system: virtual time, seeded chance, and
 * stand-ins for whatever would use a socket or start a program. Files and SQLite stay real. Import
 * this before any module of the product, and only in a thread of its own.
 */

import childProcess from "node:child_process"
import crypto from "node:crypto"
import dgram from "node:dgram"
import fs from "node:fs"
import { type LoadFnOutput, registerHooks, syncBuiltinESMExports } from "node:module"
import net from "node:net"
import os from "node:os"
import sqlite from "node:sqlite"
import timers from "node:timers/promises"

import { type Outside, SimulatedProcess } from "./process.ts"

/** The modules of `src` of which a file in this folder replaces some functions. */
const STAND_INS: Readonly<Record<string, readonly [file: string, ...names: string[]]>> = {
  "core/base/late.ts": ["machine.ts", "awaitLazyImport"],
  "io/http/small-request.ts": ["http.ts", "sendSmallRequest"],
  "io/machine/clock.ts": ["machine.ts", "systemClock"],
  "io/machine/ipc/client-socket.ts": ["machine.ts", "connectToPrimary"],
  "io/machine/ipc/primary-socket.ts": ["machine.ts", "serveProfile"],
  "io/machine/network-change.ts": ["machine.ts", "onNetworkChange"],
  "io/machine/sleep-signal.ts": ["machine.ts", "beforeSleep", "leavesTimeBeforeSleep"],
  "io/machine/stop-signal.ts": ["machine.ts", "watchStopSignal"],
  "io/network/invitation-node.ts": ["network.ts", "callInviter", "startInvitationNode"],
  "io/network/transport.ts": ["network.ts", "p2pTransport"],
  "io/oauth/early-connection.ts": ["http.ts", "connectEarly"],
  "io/oauth/exchange.ts": ["http.ts", "sendExchange"],
  "io/witness-storage/git.ts": ["git.ts", "gitStorage"],
  "member/refresh-worker/start-process.ts": [
    "machine.ts",
    "refreshWorkerArguments",
    "startRefreshWorkerAhead",
  ],
}
const SOURCE = new URL("../../../../src/", import.meta.url).href

registerHooks({
  load(url, context, next) {
    if (!url.startsWith(SOURCE)) return next(url, context)
    const standIn = STAND_INS[url.slice(SOURCE.length)]
    if (standIn === undefined) return withOwnQueues(next(url, context))
    const [file, ...names] = standIn
    const source = `export * from ${JSON.stringify(`${url}?real`)}
      export { ${names.join()} } from ${JSON.stringify(new URL(file, import.meta.url))}`
    return { format: "module", source, shortCircuit: true }
  },
})

/** In a module's queue of promises, a killed process would block the next one forever. */
function withOwnQueues(loaded: LoadFnOutput): LoadFnOutput {
  const text = Buffer.from(loaded.source as Uint8Array).toString()
  const source = text.replaceAll(/^(const \w+ = new )(?=Map<string, Promise<)/gm, "$1Process")
  if (source === text) return loaded
  const own = JSON.stringify(new URL("process.ts", import.meta.url))
  return { ...loaded, source: `import { ProcessMap } from ${own}; ${source}` }
}

const current = (): SimulatedProcess => SimulatedProcess.current

class Timer {
  cancel: () => void

  constructor(ms: number, fire: () => void) {
    this.cancel = current().after(ms, fire)
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }
}

const clear = (timer: Timer | null | undefined): void => timer?.cancel()
/** As in Node, a timer takes at least a millisecond. */
const delayOf = (ms = 1): number => (ms >= 1 ? Math.ceil(ms) : 1)

function interval(fire: () => void, ms: number): Timer {
  const again = (): void => {
    timer.cancel = current().after(delayOf(ms), again)
    fire()
  }
  const timer = new Timer(delayOf(ms), again)
  return timer
}

function pause<T>(ms: number, value: T, { signal }: { signal?: AbortSignal } = {}): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      cancel()
      reject(new DOMException("aborted", { name: "AbortError", cause: signal?.reason }))
    }
    const cancel = current().after(ms, () => {
      signal?.removeEventListener("abort", abort)
      resolve(value)
    })
    if (signal?.aborted === true) abort()
    else signal?.addEventListener("abort", abort, { once: true })
  })
}

function timeoutSignal(ms: number): AbortSignal {
  const late = new AbortController()
  current().after(delayOf(ms), () => late.abort(new DOMException("timed out", "TimeoutError")))
  return late.signal
}

/** The system closes the files of a process that has ended, and so frees its locks. */
class DatabaseSync extends sqlite.DatabaseSync {
  readonly #resources = current().resources
  readonly #release = (): void => this[Symbol.dispose]()

  constructor(...given: ConstructorParameters<typeof sqlite.DatabaseSync>) {
    super(...given)
    this.#resources.add(this.#release)
  }

  override close(): void {
    this.#resources.delete(this.#release)
    super.close()
  }
}

function networkInterfaces(): ReturnType<typeof os.networkInterfaces> {
  const { host, isOnline } = current().machine
  const usual = { family: "IPv4", netmask: "255.255.255.0", mac: "", cidr: null } as const
  return {
    lo: [{ ...usual, address: "127.0.0.1", internal: true }],
    ...(isOnline && { eth0: [{ ...usual, address: host, internal: false }] }),
  }
}

/** The product would take an exception for a failure of the machine, so it is reported too. */
function forbidden(what: string): () => never {
  return () => {
    const error = new Error(`the product ${what}, which needs a stand-in`)
    current().around.crashed(error)
    throw error
  }
}

/** Lets all promises settle. It takes no virtual time. */
export const nextTurn: () => Promise<void> = timers.setImmediate

function replaceSystem(): void {
  const around = (): Outside | undefined => SimulatedProcess.running?.around
  Object.assign(globalThis, {
    setTimeout: (fire: () => void, ms?: number) => new Timer(delayOf(ms), fire),
    setImmediate: (fire: () => void) => new Timer(0, fire),
    setInterval: interval,
    clearTimeout: clear,
    clearImmediate: clear,
    clearInterval: clear,
    fetch: (...given: Parameters<typeof fetch>) => current().around.provider.api(...given),
  })
  Object.assign(timers, {
    setTimeout: <T>(ms: number, value: T, options?: { signal?: AbortSignal }) =>
      pause(delayOf(ms), value, options),
    setImmediate: <T>(value: T) => pause(0, value),
  })
  AbortSignal.timeout = timeoutSignal
  Date.now = () => around()?.wallMs ?? 0
  performance.now = () => around()?.scheduler.nowMs ?? 0
  Math.random = () => around()?.random() ?? 0
  Object.assign(crypto, { randomBytes: (size: number) => current().around.randomBytes(size) })
  const home = (): string => current().machine.home
  Object.assign(os, { homedir: home, tmpdir: home, networkInterfaces })
  // With a user ID, the product would keep its notes in the real /run/user.
  Object.assign(process, { getuid: undefined })
  Object.assign(sqlite, { DatabaseSync })
  // Only one process runs on a profile, so no other changes its files.
  Object.assign(fs, { watch: () => Object.assign(new net.Socket(), { close: () => {} }) })
  net.Socket.prototype.connect = forbidden("opens a connection")
  net.Server.prototype.listen = forbidden("listens")
  dgram.createSocket = forbidden("opens a UDP socket")
  childProcess.spawn = childProcess.spawnSync = forbidden("starts a program")
  // The product warns that it has no refresh worker.
  process.emitWarning = () => {}
  syncBuiltinESMExports()
}

replaceSystem()
