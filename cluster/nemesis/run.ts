/** Runs rounds for the given time. At the end it always ends every process that it started. */

import { randomBetween, seededRandom } from "../../src/core/base/random.ts"
import { fleetGround } from "./fleet.ts"
import { tokensIn } from "./history.ts"
import { membersGround } from "./members.ts"
import type { Options } from "./options.ts"
import { planOf } from "./plan.ts"
import { loginAnew, play, useFleet } from "./round.ts"
import { type StoreKind } from "./stores/kinds.ts"
import { type Run, Tally } from "./tally.ts"
import { progressLine, verdict } from "./verdict.ts"
import { now, World, type WorldOptions } from "./world.ts"

type Faults = Extract<Options, { type: "faults" }>

const DEVICES: readonly string[] = ["laptop", "desktop", "devbox"]
const WORKERS: readonly string[] = ["worker 1", "worker 2", "worker 3"]
const GATEWAYS: readonly string[] = ["gateway 1", "gateway 2"]
/** Run at least this many rounds, even in a short or slow run. */
const ROUNDS_MIN = 3
const PROGRESS_MS = 5_000
const USE_MS = 5_000

/** @returns the exit code */
export async function runFaults({
  policy,
  store,
  ...run
}: Run & Pick<Faults, "policy" | "store">): Promise<number> {
  const { minutes, print, seed, stop } = run
  const world = await World.make({
    ...(store === null ? devices(seed) : fleet(store)),
    hasDefaultPolicy: policy === "default",
  })
  const tally = new Tally()
  let told = 0
  const tellViolations = (): void => {
    const { violations } = world.history
    for (const violation of violations.slice(told)) print(`VIOLATION ${violation}`)
    told = violations.length
  }
  const progress = setInterval(() => {
    print(progressLine(world, tally))
    // A round may never end, or be broken off.
    tellViolations()
  }, PROGRESS_MS)
  const use = setInterval(() => useFleet(world), USE_MS)
  const stopped = new Promise<void>((resolve) => {
    stop.addEventListener("abort", () => resolve())
    if (stop.aborted) resolve()
  })
  try {
    print(
      `seed ${seed}: ${store ?? `${DEVICES.length} members`}, ${world.seats.length} processes, a strict server, the ${policy} policy, ${minutes} min`,
    )
    await Promise.race([rounds(world, tally, { ...run, tellViolations }), stopped])
    if (stop.aborted) return 130
    return await verdict(world, tally, { ...run, store })
  } finally {
    clearInterval(progress)
    clearInterval(use)
    await world.close()
  }
}

function devices(seed: number): WorldOptions {
  const random = seededRandom(seed)
  const ipcClients = DEVICES.map(() => 1 + Math.floor(randomBetween(random, 0, 2)))
  return { profiles: DEVICES, guests: ipcClients, ground: membersGround(DEVICES, true) }
}

function fleet(store: StoreKind): WorldOptions {
  const profiles = [...WORKERS, ...GATEWAYS]
  return { profiles, guests: [], ground: fleetGround(store, profiles, GATEWAYS) }
}

async function rounds(
  world: World,
  tally: Tally,
  { minutes, print, seed, stop, tellViolations }: Run & { readonly tellViolations: () => void },
): Promise<void> {
  await Promise.all(world.profiles.map((profile) => openAll(world, profile)))
  await loginAnew(world)
  tally.beganAt = now()
  const untilAt = tally.beganAt + minutes * 60_000
  const { disk, strikeStore } = world.ground
  const reach = { hasDisk: disk.missing === null, hasStore: strikeStore !== null }
  const goesOn = (): boolean => now() < untilAt || tally.rounds < ROUNDS_MIN
  for (let number = 1; goesOn() && !stop.aborted; number += 1) {
    const outcome = await play(world, planOf(seed, number, world.seats.length, reach))
    tally.count(outcome)
    seekTokens(world)
    tellViolations()
    for (const line of outcome.trace) print(line)
  }
}

/** The first process of a profile becomes its host. */
async function openAll(world: World, profile: string): Promise<void> {
  const [first, ...ipcClients] = world.seats.filter((seat) => seat.profile === profile)
  if (first !== undefined) await world.start(first)
  await Promise.all(ipcClients.map((seat) => world.start(seat)))
}

/** Reports a token that shows in the output, the arguments or the environment of a process. */
function seekTokens(world: World): void {
  const { families } = world.account
  const hashes = new Set(
    families.flatMap(({ pairs }) => pairs.flatMap((pair) => Object.values(pair.hashes))),
  )
  for (const text of world.exposed()) {
    if (tokensIn(text, hashes)) world.history.violated("a token shows in a log or an argument")
  }
}
