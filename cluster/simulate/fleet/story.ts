/**
 * Runs one seed of a simulated fleet. Processes die, the store forgets writes or is slow or away,
 * and requests are lost. Then the faults stop, and everything must recover. The store keeps what it
 * has secured, as `stores/fleet-store.ts` requires.
 */

import {
  randomIntBelow,
  randomBetween,
  type Random,
  seededRandom,
} from "../../../src/core/base/random.ts"
import { isOlder, type TokenVersion } from "../../../src/core/refresh/types.ts"
import { type FleetProcess, FleetWorld, NO_STORE_FAULTS } from "./world.ts"
import { pick } from "../world/pick.ts"
import { NO_ROUTE_FAULTS } from "../world/request.ts"
import { loginAnswer } from "../story/login.ts"

export interface FleetReport {
  readonly seed: number
  /** What went wrong, in words. Empty if nothing did. */
  readonly violations: readonly string[]
  readonly refreshes: number
  /** How often each fault happened. */
  readonly faults: Readonly<Record<string, number>>
  /**
   * The refresh was lost with the process that had its response, so the user has to log in again or
   * take over.
   */
  readonly isInDoubt: boolean
}

const CHAOS_MS = 5 * 60_000
const CALM_MS = 5 * 60_000
const LOGIN_MS = 2_000

type Fault = (world: FleetWorld, random: Random) => void

const anyOf = (world: FleetWorld, random: Random): FleetProcess => pick(random, world.processes)

/**
 * A partition cuts off the next lock holder and the store's primary, and the new primary lacks the
 * last write. A lock is unsecured for one round trip, which faults at random times rarely hit.
 */
function failOverBeforeSecuring(world: FleetWorld): void {
  world.beforeSecure = (holder) => {
    world.beforeSecure = null
    holder.reaches = false
    world.store.restart(1)
  }
}

const FAULTS: Readonly<Record<string, Fault>> = {
  crash: (world, random) => anyOf(world, random).crash(),
  "crash container": (world, random) => anyOf(world, random).crashContainer(),
  start: (world) => world.processes.forEach((process) => process.start()),
  failover: (world, random) => world.store.restart(randomIntBelow(random, 6)),
  "failover before securing": failOverBeforeSecuring,
  eviction: (world) => world.store.evict(),
  "store away": (world) => world.store.reach(false),
  "store back": (world) => world.store.reach(true),
  "store away for one": (world, random) => void (anyOf(world, random).reaches = false),
  "store back for all": (world) => world.processes.forEach((process) => (process.reaches = true)),
  "store slow": (world, random) => world.setStore({ slowMs: randomBetween(random, 5, 3_000) }),
  "store breaks": (world, random) => world.setStore({ broken: random() / 3 }),
  "notices lost": (world, random) =>
    world.setStore({ noticeLost: random(), noticeTwice: random() }),
  "store well": (world) => world.setStore(NO_STORE_FAULTS),
  "server slow": (world, random) => world.setRoute({ slowMs: randomBetween(random, 0, 5_000) }),
  "server refuses": (world) => world.setRoute({ refused: 0.5 }),
  "server well": (world) => world.setRoute(NO_ROUTE_FAULTS),
}

/**
 * These faults are left out if the store drops data that it has secured. Then a login only survives
 * if the processes that know it are alive, hear of the loss and can reach the store.
 */
const HIDING: readonly string[] = [
  "crash",
  "crash container",
  "failover before securing",
  "notices lost",
  "store away",
  "store away for one",
  "store breaks",
  "store slow",
]
const EVICTIONS: readonly string[] = ["eviction"]
/** These faults stall a refresh, which may hide other bugs. Only every third seed has them. */
const AIMED: readonly string[] = ["failover before securing"]

/**
 * No user consents to a second request, and there is no last resort. So every token that is sent
 * twice is sent twice by mistake.
 */
export async function runFleetSeed(seed: number): Promise<FleetReport> {
  const random = seededRandom(seed)
  const world = new FleetWorld({
    random,
    processes: 2 + randomIntBelow(random, 4),
    hasSpool: random() < 0.7,
    isSpoolShared: seed % 2 === 0,
    lifetimeSeconds: 3_600,
  })
  const left = [...(random() < 0.7 ? EVICTIONS : HIDING), ...(seed % 3 === 0 ? [] : AIMED)]
  const names = Object.keys(FAULTS).filter((name) => !left.includes(name))
  const violations: string[] = []
  const faults: Record<string, number> = {}
  const seen = new Map<object, TokenVersion>()
  const look = (): void => {
    const { revoked, sentTwice } = world.server.counts
    if (revoked > 0 || sentTwice > 0) violations.push("a refresh token was sent twice")
    for (const { at, login } of world.processes) {
      const token = login?.token() ?? null
      if (login === null || token === null) continue
      const before = seen.get(login)
      if (before !== undefined && isOlder(token, before))
        violations.push(`process ${at} went back to ${token.epoch}.${token.generation}`)
      seen.set(login, token)
    }
  }
  for (const process of world.processes) process.start()
  await logIn(world)
  for (let at = 0; at < CHAOS_MS && violations.length === 0;) {
    const name = pick(random, names)
    if (random() < 0.4) {
      FAULTS[name]?.(world, random)
      faults[name] = (faults[name] ?? 0) + 1
    }
    use(anyOf(world, random))
    const ms = randomBetween(random, 10, 8_000)
    await world.runFor(ms)
    at += ms
    look()
  }
  await recover(world, look)
  const doubts = world.processes.some(({ login }) => login?.status().inDoubtSince != null)
  // A failover forgot the pair, and all processes that knew it were dead. The store hadn't promised
  // to keep it.
  const isForgotten = "failover" in faults && world.processes.every(({ login }) => !login?.token())
  if (!doubts && !isForgotten) violations.push(...unevenIn(world))
  return {
    seed,
    violations,
    refreshes: world.server.counts.refreshes,
    faults,
    isInDoubt: doubts,
  }
}

/** Every process that has a token asks for a newer one. */
function use({ login }: FleetProcess): void {
  const token = login?.token() ?? null
  if (token !== null)
    login?.demand({ epoch: token.epoch, generation: token.generation, force: false })
}

async function recover(world: FleetWorld, look: () => void): Promise<void> {
  world.beforeSecure = null
  world.setStore(NO_STORE_FAULTS)
  world.setRoute(NO_ROUTE_FAULTS)
  for (const process of world.processes) process.reaches = true
  world.store.reach(true)
  for (const process of world.processes) {
    process.start()
    process.login?.recordChanged()
  }
  await world.runFor(CALM_MS)
  look()
  world.processes.forEach(use)
  await world.runFor(CALM_MS)
  look()
}

/** Reports a violation unless all processes have the newest token. */
function unevenIn(world: FleetWorld): readonly string[] {
  const has = world.processes.map(({ login }) => login?.token()?.generation ?? null)
  const newest = world.server.counts.refreshes + 1
  return has.every((generation) => generation === newest)
    ? []
    : [`the newest token is ${newest}, but the processes have ${has.join()}`]
}

async function logIn(world: FleetWorld): Promise<void> {
  const [first] = world.processes
  const login = first?.login ?? null
  if (first === undefined || login === null) return
  const settings = {
    issuer: null,
    tokenEndpoint: "https://as.example/token",
    clientId: "app",
    clientAuthentication: "none",
    scope: null,
    replayPolicy: world.policy,
  } as const
  const tokens = loginAnswer(world.server.mint(), 3_600)
  const issuedAtMs = first.wallMs()
  const done = login
    .run("configure", { settings, clientSecret: null })
    .then(() => login.run("login", { login: { tokens, issuedAtMs } }))
  await world.runFor(LOGIN_MS)
  await done
}
