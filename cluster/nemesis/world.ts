/**
 * Starts all processes of a run: the authorization server, with a proxy in front of it, and the
 * processes that share the login. Records which token each process has. `Ground` is what the
 * processes share: `members.ts` builds it for devices, and `fleet.ts` for a store.
 */

import { readFileSync } from "node:fs"

import { readTokens } from "../../src/core/oauth/answers/tokens.ts"
import { findProcessesWithFileOpen } from "../../src/io/machine/lock-holder.ts"
import type { ProfileDirectory } from "../../src/io/machine/profile.ts"
import type { Identity } from "../../src/core/ports/crypto.ts"
import type { ProviderOptions } from "../../src/session/contracts/types.ts"
import { Member, RefusalError } from "../harness/child.ts"
import { attempts, isAnswered } from "../harness/journals.ts"
import type { Links } from "../harness/links.ts"
import { type Event, machineMs, type Opening, type MemberReport } from "../harness/protocol.ts"
import { endProcess, servantsOf } from "../processes.ts"
import { type Proxy, startProxy } from "../proxy.ts"
import { Account, type Pair, type Served } from "./account.ts"
import type { Disk } from "./disk.ts"
import { History } from "./history.ts"
import type { StoreFault } from "./plan.ts"
import type { RecordedRequest } from "./resends.ts"

const WATCH_MS = 50
/** After a restore, a store accepts no login for 15 s. */
const LOGIN_MS = 60_000

/** Where the login is stored, and the network between the processes. */
export interface Ground {
  /** Returns the connections of a profile to the other profiles, or to the store. */
  readonly links: Pick<Links, "of">
  /** The small disk of one profile, or of the store. */
  readonly disk: Disk
  /**
   * Starts a fault of the store, and returns a function that ends it. Null if there is no store.
   */
  readonly strikeStore: ((how: StoreFault) => Promise<() => Promise<void>>) | null
  readonly opening: (profile: string) => Omit<Opening, "type" | "watchMs">
  /** Returns the directories in which a profile's refresh workers keep their journals. */
  readonly directories: (profile: string) => readonly ProfileDirectory[]
  /** Returns the identity whose key opens these journals. */
  readonly identity: (profile: string) => Identity | undefined
  readonly close: () => Promise<void>
}

export interface WorldOptions {
  readonly profiles: readonly string[]
  /** How many more processes each profile has besides the first one. */
  readonly guests: readonly number[]
  readonly ground: (provider: ProviderOptions) => Promise<Ground>
  /**
   * True if the processes declare no replay policy, and so resend soon after a broken connection.
   * Otherwise they declare `strict`, and no token may arrive twice.
   */
  readonly hasDefaultPolicy?: boolean
}

/** A place for one process of a profile. If the process is killed, another one takes its place. */
export interface Seat {
  readonly name: string
  readonly profile: string
  readonly member: Member
  run: number
  stopped: boolean
}

export interface Shown {
  readonly seat: string
  readonly at: number
  readonly seen: MemberReport
}

export class World {
  readonly account: Account
  readonly history: History
  readonly profiles: readonly string[]
  readonly seats: readonly Seat[]
  readonly ground: Ground
  readonly serverProxy: Proxy
  readonly hasDefaultPolicy: boolean
  /** The states that the processes have reported since the round began, in order. */
  readonly shown: Shown[] = []
  /** The newest tokens when the store last lost data. Null if it never did. */
  forgotten: Pair | null = null
  /** Called whenever something was recorded. */
  noted: () => void = () => undefined
  readonly #said: string[] = []
  #isClosing = false

  static async make(options: WorldOptions): Promise<World> {
    const account = await Account.start()
    try {
      return await World.#around(account, options)
    } catch (error) {
      await account.close()
      throw error
    }
  }

  static async #around(account: Account, options: WorldOptions): Promise<World> {
    const serverProxy = await startProxy({
      target: { host: "127.0.0.1", port: Number(new URL(account.issuer).port) },
    })
    const provider: ProviderOptions = {
      tokenEndpoint: `http://127.0.0.1:${serverProxy.port}/token`,
      clientId: account.clientId,
      ...(options.hasDefaultPolicy !== true && { replayPolicy: "strict" }),
    }
    return new World(options, account, serverProxy, await options.ground(provider))
  }

  private constructor(
    { guests: ipcClients, hasDefaultPolicy = false, profiles }: WorldOptions,
    account: Account,
    serverProxy: Proxy,
    ground: Ground,
  ) {
    this.account = account
    this.serverProxy = serverProxy
    this.ground = ground
    this.history = new History(account)
    this.hasDefaultPolicy = hasDefaultPolicy
    this.account.happened = (event) => this.#served(event)
    this.profiles = profiles
    this.seats = profiles.flatMap((profile, at) =>
      Array.from({ length: 1 + (ipcClients[at] ?? 0) }, (_, number) => {
        const name = number === 0 ? profile : `${profile}'s guest ${number}`
        const member = new Member({
          name,
          open: { type: "open", watchMs: WATCH_MS, ...ground.opening(profile) },
          changed: () => undefined,
          died: (_member, how) => this.#died(seat, how),
          heard: (_member, event) => this.#hear(seat, event),
          said: (text) => void this.#said.push(text),
          ownGroup: true,
        })
        const seat: Seat = { name, profile, member, run: 0, stopped: false }
        return seat
      }),
    )
  }

  /** True while all processes are being ended. Nothing waits for them any more. */
  get isClosing(): boolean {
    return this.#isClosing
  }

  /** The newest epoch that a process reports. */
  get epoch(): number {
    return Math.max(...this.seats.map(({ member }) => member.seen?.epoch ?? 0))
  }

  /**
   * Ends a process that can't open its profile. The loop that waits for agreement starts another
   * one.
   */
  async start(seat: Seat): Promise<void> {
    if (this.#isClosing) return
    seat.run += 1
    seat.stopped = false
    try {
      await seat.member.start()
    } catch (error) {
      // A fault may also hit a process that is just starting.
      if (this.#isClosing || seat.member.wasEnded) return
      this.history.violated(`${seat.name} could not open its profile: ${String(error)}`)
      await seat.member.kill()
    }
  }

  /** Returns the places whose process is running, of one profile or of all. */
  running(profile?: string): readonly Seat[] {
    return this.seats.filter(
      (seat) => seat.member.pid !== null && (profile === undefined || seat.profile === profile),
    )
  }

  /**
   * Returns the process that holds the profile's lock, as far as the system shows it. In a fleet,
   * each process has a profile of its own.
   */
  host(profile: string): Seat | null {
    const { directories, strikeStore } = this.ground
    const running = this.running(profile)
    if (strikeStore !== null) return running[0] ?? null
    const pids = new Set(
      directories(profile).flatMap(({ hostLock }) => findProcessesWithFileOpen(hostLock)),
    )
    return running.find(({ member }) => pids.has(member.pid ?? 0)) ?? null
  }

  /** Returns the profile that holds the open refresh lock, or null if no process knows of one. */
  holder(): string | null {
    const all = this.running().flatMap(({ member }) => (member.seen === null ? [] : [member.seen]))
    const newest = all.toSorted((a, b) => b.epoch - a.epoch || b.generation - a.generation)
    return newest.find(({ holder }) => holder !== null)?.holder ?? null
  }

  /**
   * Returns a profile's refresh worker processes, and the processes that commit a recorded
   * response.
   */
  servants(profile: string): readonly { readonly pid: number; readonly shown: string }[] {
    return this.ground.directories(profile).flatMap(({ courierDb }) => servantsOf(courierDb))
  }

  /**
   * Returns what the refresh workers recorded about the token of this generation: the phase of each
   * row, or `failed` for a request that got no response.
   */
  recorded(epoch: number, generation: number): readonly string[] {
    return this.#requests(epoch, generation).map(({ phase }) => phase)
  }

  #requests(epoch: number, generation: number): readonly RecordedRequest[] {
    // The processes of a fleet share their journals.
    const journals = new Map(
      this.profiles.flatMap((profile) =>
        this.ground.directories(profile).map(({ courierDb }) => [courierDb, profile] as const),
      ),
    )
    return [...journals].flatMap(([courierDb, profile]) => {
      const identity = this.ground.identity(profile)
      return attempts(courierDb)
        .filter((row) => row.epoch === epoch && row.generation === generation)
        .map((row) => {
          const { attempt, lock, phase } = row
          const hasFailed =
            phase === "answered" && identity !== undefined && !isAnswered(row, identity)
          return { journal: courierDb, lock, attempt, phase: hasFailed ? "failed" : phase }
        })
    })
  }

  /** Offers a new login to one process after the other, until one accepts it. */
  async login(): Promise<void> {
    const { tokens } = readTokens({ ...(await this.account.mint()) })
    const endMs = now() + LOGIN_MS
    for (let tries = 0; !this.#isClosing; tries += 1) {
      const seat = this.running()[tries % this.running().length]
      try {
        await seat?.member.ask({ type: "login", tokens, issuedAtMs: Date.now() })
        return
      } catch (error) {
        if (now() > endMs || !(error instanceof RefusalError)) throw error
        await new Promise((resolve) => void setTimeout(resolve, 500))
      }
    }
  }

  /**
   * Returns everything that could expose a token: what the processes wrote to stderr, and what the
   * system shows of them.
   */
  exposed(): readonly string[] {
    const own = [this.account.pid, ...this.seats.map(({ member }) => member.pid)]
    const shown = own.flatMap((pid) => (pid == null ? [] : [shownBy(pid)]))
    const servants = this.profiles.flatMap((profile) => this.servants(profile))
    const { stderr } = this.account
    this.account.stderr = ""
    return [stderr, ...this.#said.splice(0), ...shown, ...servants.map((one) => one.shown)]
  }

  /** Ends every process by its ID, and removes the files. Never throws. */
  async close(): Promise<void> {
    this.#isClosing = true
    await Promise.allSettled(this.seats.map(({ member }) => member.kill()))
    await this.#endServants()
    await Promise.allSettled([this.serverProxy.close(), this.account.close()])
    await this.ground.close()
  }

  /**
   * Ends refresh workers whose primary process is gone, and the processes that they start in the
   * meantime.
   */
  async #endServants(): Promise<void> {
    for (let tries = 0; tries < 40; tries += 1) {
      const left = this.profiles.flatMap((profile) => this.servants(profile))
      if (left.length === 0) return
      for (const { pid } of left) endProcess(pid)
      await pause(25)
    }
  }

  /** The journals are read at once, because they forget a response when it is committed. */
  #served(event: Served): void {
    if (this.hasDefaultPolicy && event.type === "arrived" && event.posts > 1) {
      const { epoch } = this
      const generation =
        this.account.family.pairs.findIndex(({ token }) => token === event.token) + 1
      this.history.resends.push({
        arrival: event,
        epoch,
        recorded: this.#requests(epoch, generation),
      })
    }
    this.noted()
  }

  #died(seat: Seat, how: string): void {
    if (!this.#isClosing) this.history.violated(`${seat.name} ended by itself (${how})`)
  }

  #hear(seat: Seat, event: Event): void {
    const { name, profile, run } = seat
    const saw = (
      { epoch, generation }: { readonly epoch: number; readonly generation: number },
      at: number,
      hash: string | null,
      isGiven = false,
    ): void => this.history.saw({ seat: name, profile, run, at, epoch, generation, hash, isGiven })
    switch (event.type) {
      case "seen":
        this.shown.push({ seat: name, at: event.at, seen: event.seen })
        this.history.shown(name, event.seen)
        if (event.seen.generation > 0) saw(event.seen, event.at, null)
        break
      case "token":
        saw(event, event.at, event.hash)
        break
      case "answer":
        if (event.value !== null && "hash" in event.value) {
          saw(event.value, event.value.doneAt, event.value.hash, true)
        }
        break
      case "refusal":
        this.#said.push(event.message)
        break
      default:
        event satisfies never
    }
    this.noted()
  }
}

function shownBy(pid: number): string {
  try {
    const of = (file: string): string => readFileSync(`/proc/${pid}/${file}`, "utf8")
    return [of("cmdline"), of("environ")].join("\0")
  } catch {
    return ""
  }
}

/** Resolves after this time, in ms. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, ms))
}

/** The current time, on the clock that all processes share. */
export const now: () => number = machineMs
