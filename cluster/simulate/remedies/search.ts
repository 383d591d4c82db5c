/**
 * Tries pairs of membership commands, remedies and refreshes (`acts.ts`) from stale states
 * (`scenes.ts`), one after the other and overlapping. Then all devices return. The simulator's
 * checkers allow no reuse beyond a stated warning, the acts check what their results claim, and two
 * rules judge the end:
 *
 * 1. If the login still works, a remaining device refreshes it without the user's help.
 * 2. The advice in the status brings all remaining devices to one working login.
 */

import { isQuorateError } from "../../../src/core/base/errors.ts"
import { isOlder } from "../../../src/core/refresh/types.ts"
import type { Device } from "../availability/device.ts"
import { MINUTE_MS, REFRESHED_MS, type Scenario, SETTLED_MS } from "../scenario/scenario.ts"
import { endsByAdvice } from "../story/script.ts"
import type { Observer } from "../story/tally.ts"
import { refreshTokenOf } from "../world/server.ts"
import { ACTS, type Effects } from "./acts.ts"
import { bringBack, CALL_MS, SCENES, setUp, type Stage } from "./scenes.ts"

export interface Trial {
  readonly scene: string
  /** Each is "desk" or "laptop", and an act. */
  readonly acts: readonly [first: string, second: string]
  /** The time between the starts of the two acts. */
  readonly offsetMs: number
}

/** By then the first act is over, and its confirmation has expired. */
const LATER_MS = MINUTE_MS
/** These meet the first act at its storage read, at its first write, and after its commit. */
const OVERLAPS_MS: readonly number[] = [0, 2 * CALL_MS, 6 * CALL_MS]
/** A command that takes longer hangs. */
const COMMAND_MS = 3 * MINUTE_MS

/** Returns all pairs of acts in the scene. Acts overlap only on different devices. */
function trialsOf(scene: string): readonly Trial[] {
  const acts = ["desk", "laptop"].flatMap((at) => Object.keys(ACTS).map((act) => ({ act, at })))
  return acts.flatMap((first) =>
    acts.flatMap((second) =>
      [LATER_MS, ...(first.at === second.at ? [] : OVERLAPS_MS)].map((offsetMs): Trial => ({
        scene,
        acts: [`${first.at} ${first.act}`, `${second.at} ${second.act}`],
        offsetMs,
      })),
    ),
  )
}

/** Returns each pair at each offset in this many scenes, which take turns. */
export function trialsIn(scenes: number): readonly Trial[] {
  const names = Object.keys(SCENES)
  return names.flatMap((name, own) =>
    trialsOf(name).filter((_, at) => (at + own) % names.length < scenes),
  )
}

export function formatTrial({ acts, offsetMs, scene }: Trial): string {
  return [scene, acts[0], `${offsetMs} ms`, acts[1]].join(", ")
}

export function parseTrial(text: string): Trial {
  const [scene = "", first = "", offset = "", second = ""] = text.split(", ")
  return { scene, acts: [first, second], offsetMs: Number.parseInt(offset, 10) }
}

/** @returns the broken rule with the command that repeats it, or null. */
export async function runTrial(trial: Trial, observer?: Observer): Promise<string | null> {
  try {
    await play(trial, observer)
    return null
  } catch (error) {
    const problem = error instanceof Error ? error.message : String(error)
    return `${problem}: npm run simulate -- --pair "${formatTrial(trial)}"`
  }
}

async function play({ acts, offsetMs, scene }: Trial, observer?: Observer): Promise<void> {
  if (SCENES[scene] === undefined || !(offsetMs >= 0))
    throw new RangeError("a pair is a scene of remedies/scenes.ts, an act, an offset and an act")
  const stage = await setUp(SCENES[scene], observer)
  const { home } = stage
  const [disowned, retired, removed] = [new Set<number>(), new Set<Device>(), new Set<Device>()]
  const effects: Effects = {
    logins: [home.family],
    disowned,
    retired,
    removed,
    hasRecovered: false,
    hasRemovedStorage: false,
  }
  const running = [await begin(stage, acts[0], effects)]
  const haveEnded = (): boolean => running.every(({ hasEnded }) => hasEnded)
  try {
    await home.runFor(offsetMs)
    running.push(await begin(stage, acts[1], effects))
  } finally {
    // An open call would keep the process alive.
    await home.runUntil(haveEnded, home.nowMs + COMMAND_MS)
  }
  await home.runFor(SETTLED_MS)
  if (!haveEnded()) throw new Error(`a command hangs; ${home.summary()}`)
  for (const { wrong } of running) if (wrong !== undefined) throw wrong
  await judgeEnd(home, effects)
}

interface Running {
  hasEnded: boolean
  /** The rule that the act has found broken. */
  wrong?: Error
}

async function begin(
  { desk, home, laptop }: Stage,
  step: string,
  effects: Effects,
): Promise<Running> {
  const [, at, name = ""] = /^(desk|laptop) (.*)/.exec(step) ?? []
  const [device, other] = at === "desk" ? [desk, laptop] : [laptop, desk]
  const act = ACTS[name]
  if (act === undefined) throw new RangeError(`there is no act "${step}" in remedies/acts.ts`)
  if (hasLeft(device, effects)) return { hasEnded: true }
  home.note(`-- ${step}`)
  await bringBack(home, device)
  const running: Running = { hasEnded: false }
  const end = (error?: Error): void => {
    home.note(`-- ${step}: ${error?.message ?? "done"}`)
    running.hasEnded = true
    if (error !== undefined && !isQuorateError(error)) running.wrong = error
  }
  act({ device, effects, home, other }).then(() => end(), end)
  return running
}

function hasLeft(device: Device, { retired }: Effects): boolean {
  return retired.has(device) && !device.isOn
}

async function judgeEnd(home: Scenario, effects: Effects): Promise<void> {
  const { network, storage } = home.world
  const present = home.devices.filter((device) => !hasLeft(device, effects))
  // A command that has failed for lack of a quorum may still take effect.
  const remaining = (): readonly Device[] =>
    present.filter((device) => !effects.removed.has(device) && isFullMember(device))
  home.note("-- all devices return")
  home.world.setRoute({ slowMs: 0 })
  storage?.unreachableFrom.clear()
  if (effects.hasRemovedStorage) network.heal()
  for (const device of present) await bringBack(home, device)
  await home.runFor(MINUTE_MS)
  // A device that has logged out by itself may ignore a login that it hadn't heard of.
  await awaitRefresh(home, effects, () =>
    remaining().filter((one) => one.status().cause !== "logged_out"),
  )
  home.note("-- all devices meet")
  network.heal()
  await home.runFor(MINUTE_MS)
  if (remaining().length > 0)
    await endsByAdvice(
      home,
      remaining().map(({ member }) => member),
    )
}

function isFullMember(device: Device): boolean {
  const { cause, members } = device.status()
  return (
    cause !== "removed" && members.some(({ capability, self }) => self && capability === "full")
  )
}

/** Rule 1. The checkers have judged a revocation for a reuse. */
async function awaitRefresh(
  home: Scenario,
  effects: Effects,
  remaining: () => readonly Device[],
): Promise<void> {
  const { server } = home.world
  const { refreshes } = server.counts
  const works = ({ application }: Device): boolean =>
    server.isCurrent(refreshTokenOf(application.coordinator.token()?.accessToken ?? ""))
  const endMs = home.nowMs + REFRESHED_MS
  while (remaining().length > 0 && isOwed(home, effects)) {
    if (server.counts.refreshes > refreshes && remaining().some(works)) return
    if (home.nowMs >= endMs) throw new Error(`no remaining device gets a token; ${home.summary()}`)
    for (const device of remaining()) home.use(device)
    await home.runFor(SETTLED_MS)
  }
}

/** False if the user has ended the login, or a warning has come true. */
function isOwed(home: Scenario, { disowned, hasRecovered, logins, removed }: Effects): boolean {
  const { server } = home.world
  const family = logins.at(-1) ?? 0
  // With one grant, a failed login ends this one too.
  const isEnded = server.habits.hasOneGrant && home.family !== family && server.isRevoked(family)
  if (disowned.has(family) || isEnded || hasRecovered || server.counts.revoked > 0) return false
  // A device that the user has given up may have the only working token.
  const { pairs } = home.record
  return pairs
    .recordedWith(server.currentOf(family))
    .every((pair) => !removed.has(home.device(pair.request.member)) || !isOlder(pairs.newest, pair))
}
