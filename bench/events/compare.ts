/** Takes this build and another release through the same events in turn, to find regressions. */

import { setTimeout as sleep } from "node:timers/promises"

import { startAuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { buildPackage, type Package, PACKAGE } from "../package.ts"
import { type Line, medianOf, percentile, print, short } from "../table.ts"
import { AMONG_THREE, type OrdinaryEvent, WITH_STORAGE } from "./events.ts"
import { Setup } from "./setup.ts"

const RATIO_MAX = 1.1
/** Fewer rounds don't show the noise. */
const ROUNDS_MIN = 5
/** Lets the clean-up after one event end before the next begins. */
const PAUSE_MS = 1_000

export async function compareEvents(
  rounds: number,
  other: Package | null,
): Promise<readonly Line[]> {
  if (other === null) throw new Error("name the previous release with --beside TARBALL")
  print(`From an event to a working token: ${rounds} times each, in turn`)
  buildPackage()
  return [
    ...(await compare(rounds, other, AMONG_THREE, (setup) => setup.pairThree())),
    ...(await compare(rounds, other, WITH_STORAGE, (setup) => setup.pairWithStorage())),
  ]
}

async function compare(
  rounds: number,
  other: Package,
  events: Readonly<Record<string, OrdinaryEvent>>,
  pair: (setup: Setup) => Promise<void>,
): Promise<readonly Line[]> {
  const setups: Setup[] = []
  const lines: Line[] = []
  try {
    for (const { library } of [PACKAGE, other]) {
      const setup = new Setup(
        library,
        await startAuthorizationServer({ accessTokenTtlSeconds: 3_600 }),
      )
      setups.push(setup)
      await pair(setup)
    }
    for (const [measured, event] of Object.entries(events)) {
      const [own = [], others = []] = await inTurn(rounds, setups, event)
      print(`  ${measured}: ${cellOf(own)} against ${cellOf(others)}`)
      const beside = { [other.name]: cellOf(others), Verdict: verdictOf(own, others) }
      lines.push({ measured, result: cellOf(own), beside })
    }
    return lines
  } finally {
    for (const setup of setups) await setup.close()
  }
}

/** Returns the times of each setup. Which one goes first changes with each round. */
async function inTurn(
  rounds: number,
  setups: readonly Setup[],
  event: OrdinaryEvent,
): Promise<readonly (readonly number[])[]> {
  const sides = setups.map((setup) => ({ setup, times: [] as number[] }))
  for (let round = 0; round < rounds; round += 1) {
    for (const { setup, times } of round % 2 === 0 ? sides : sides.toReversed()) {
      // This also fails if the last event has cost the login.
      const { accessToken } = await setup.laptop.call("getToken", { mode: "force" })
      await sleep(PAUSE_MS)
      times.push(await event(setup, accessToken))
    }
  }
  return sides.map(({ times }) => times)
}

/** The median, and the range of the middle half. */
const cellOf = (times: readonly number[]): string =>
  `${short(medianOf(times))} ms (${short(percentile(times, 0.25))} to ${short(percentile(times, 0.75))})`

/** A difference counts as noise while the middle halves of both series overlap. */
export function verdictOf(own: readonly number[], others: readonly number[]): string {
  if (own.length < ROUNDS_MIN) return "too few rounds"
  if (medianOf(own) <= RATIO_MAX * medianOf(others)) return "ok"
  return percentile(own, 0.25) > percentile(others, 0.75) ? "SLOWER" : "within the noise"
}
