/**
 * Tries every short sequence of steps on two real members. Seeds draw long stories at random, and
 * so may miss a fault that needs three particular steps in a row. Message orders are not varied.
 *
 * One member is the only voter. Its peer has made the last refresh, and is cut off during the
 * sequence. Both may refresh without the lock. Besides the simulator's checkers, one rule judges
 * the end, and has no exception: if a member's disk holds a token that the server accepts when the
 * two reconnect, all members get a new token without a login.
 */

import { seededRandom } from "../../src/core/base/random.ts"
import type { ReplayPolicy } from "../../src/core/oauth/types.ts"
import { tokenFor } from "../../src/core/ports/coordinator.ts"
import { MINUTE_MS, type Scenario } from "./scenario/scenario.ts"
import { drawScenario } from "./story/script.ts"
import { newestAccessToken } from "./story/invariants.ts"
import { observerWith } from "./story/tally.ts"
import type { DiskImage } from "./world/disk.ts"
import { refreshTokenOf } from "./world/server.ts"
import type { SimulatedMember } from "./world/watch.ts"

interface Scene {
  readonly day: Scenario
  readonly voter: SimulatedMember
  readonly peer: SimulatedMember
  /** The peer's disk before its last refresh with a quorum. */
  readonly backup: DiskImage
}

const SECOND_API = { resource: "https://notes.example" }
/** Long enough for a member to find that it has no quorum, and to refresh. */
const STEP_MS = 8_000
/** Long enough for a request to time out. */
const TIMEOUT_MS = 160_000
/** Long enough for the members to find each other. */
const RECONNECT_MS = 70_000
const REFRESH_MINUTES_MAX = 8

export type Step =
  | "voter refreshes"
  | "voter refreshes for a second API"
  | "voter loses the response for a second API"
  | "voter takes over"
  | "voter removes peer"
  | "peer refreshes"
  | "peer loses a response"
  | "peer fails to journal a response"
  | "peer takes over"
  | "peer restarts"
  | "peer is restored"

const STEPS: Readonly<Record<Step, (scene: Scene) => Promise<void>>> = {
  "voter refreshes": ({ day, voter }) => refresh(day, voter),
  "voter refreshes for a second API": ({ day, voter }) => refreshForSecondApi(day, voter),
  "voter loses the response for a second API": ({ day, voter }) =>
    losingResponses(day, () => refreshForSecondApi(day, voter)),
  "voter takes over": ({ day, voter }) => takeOver(day, voter),
  "voter removes peer": ({ day, peer, voter }) => day.remove(voter, peer),
  "peer refreshes": ({ day, peer }) => refresh(day, peer),
  "peer loses a response": ({ day, peer }) => losingResponses(day, () => refresh(day, peer)),
  "peer fails to journal a response": async ({ day, peer }) => {
    // The first write is the claim.
    peer.disk.plan(2, { type: "io-error", written: false })
    await refresh(day, peer)
    peer.disk.unplan()
  },
  "peer takes over": ({ day, peer }) => takeOver(day, peer),
  "peer restarts": ({ day, peer }) => restart(day, peer),
  "peer is restored": ({ backup, day, peer }) => {
    day.record.restore(peer, backup, "detected")
    return restart(day, peer)
  },
}

export const ALL_STEPS: readonly Step[] = Object.keys(STEPS) as Step[]

export const ALL_POLICIES: readonly ReplayPolicy[] = [
  { type: "strict" },
  { type: "confirm" },
  { type: "grace", windowSeconds: 30, answers: "new" },
  { type: "reject" },
  { type: "multi-use" },
  { type: "idempotent" },
]

function refresh(day: Scenario, member: SimulatedMember): Promise<void> {
  day.use(member)
  return day.runFor(STEP_MS)
}

async function refreshForSecondApi(day: Scenario, member: SimulatedMember): Promise<void> {
  await day.ask(member, async (one) => {
    const generation = tokenFor(one.token(), SECOND_API)?.generation ?? 0
    one.demand({ epoch: one.status().epoch, generation, force: true, target: SECOND_API })
  })
  await day.runFor(STEP_MS)
}

async function losingResponses(day: Scenario, act: () => Promise<void>): Promise<void> {
  day.world.setRoute({ replyLost: 1 })
  await act()
  await day.runFor(TIMEOUT_MS)
  day.world.setRoute({ replyLost: 0 })
}

async function takeOver(day: Scenario, member: SimulatedMember): Promise<void> {
  // A restored member refuses until it has been admitted again.
  if (day.at(member).status().cause !== "restored") await day.takeOver(member)
  await day.runFor(STEP_MS)
}

function restart(day: Scenario, member: SimulatedMember): Promise<void> {
  member.crash()
  member.start()
  return day.runFor(STEP_MS)
}

/**
 * - `survived`: the members have refreshed the login together.
 * - `unreachable`: no member had a working token, for example because its response was lost.
 * - `revoked`: the steps made the server revoke the grant.
 */
export type Outcome = "survived" | "unreachable" | "revoked"

/** @throws Error if a rule is broken. */
export async function runSequence(
  policy: ReplayPolicy,
  steps: readonly Step[],
  note?: (line: string) => void,
): Promise<Outcome> {
  const scene = await setUp(policy, steps, note)
  const { day, peer, voter } = scene
  const { network, server } = day.world
  for (const step of steps) {
    note?.(`-- ${step}`)
    await STEPS[step](scene)
  }
  if (server.isRevoked(day.family)) return "revoked"
  const isRemoved = steps.includes("voter removes peer")
  const members = isRemoved ? [voter] : [voter, peer]
  const isInJournal = day.record.pairs
    .recordedWith(server.currentOf(day.family))
    .some(({ request }) => members.includes(request.member))
  // The voter has the whole log.
  const isHeld = isInJournal || sharesWorkingToken(day, [voter])
  network.heal()
  await day.runFor(RECONNECT_MS)
  if (!isHeld) return "unreachable"
  const before = server.counts.refreshes
  for (let minutes = 0; minutes < REFRESH_MINUTES_MAX; minutes += 1) {
    await refresh(day, members[minutes % members.length] ?? voter)
    if (server.counts.refreshes > before && sharesWorkingToken(day, members)) return "survived"
    await day.runFor(MINUTE_MS)
  }
  throw new Error(`the login is lost although a member had a working token: ${day.summary()}`)
}

async function setUp(
  policy: ReplayPolicy,
  steps: readonly Step[],
  note?: (line: string) => void,
): Promise<Scene> {
  const day = drawScenario(seededRandom(1), {
    policy,
    fallback: "eager",
    lifetimeSeconds: 3_600,
    courierSurvives: true,
    observer: observerWith(note),
    // Merely naming a second API changes how an idempotent login is planned.
    ...(steps.some((step) => step.endsWith("second API")) && { targets: [SECOND_API] }),
  })
  const voter = day.member(0)
  await day.start()
  const peer = await day.join(voter)
  await day.runFor(STEP_MS)
  const backup = peer.disk.image()
  await refresh(day, peer)
  day.world.network.partition([[voter.id], [peer.id]])
  await day.runFor(STEP_MS)
  return { backup, day, peer, voter }
}

function sharesWorkingToken(day: Scenario, members: readonly SimulatedMember[]): boolean {
  return members.every((member) =>
    day.world.server.isCurrent(refreshTokenOf(newestAccessToken(day.at(member).token()))),
  )
}

export interface Failure {
  readonly steps: readonly Step[]
  readonly problem: string
}

export interface Exploration {
  readonly outcomes: Record<Outcome, number>
  readonly failures: readonly Failure[]
}

/**
 * Runs every sequence of up to `depth` steps that begins with `prefix`. None goes on after a
 * failure or a revocation.
 */
export async function exploreSequences(
  policy: ReplayPolicy,
  depth: number,
  prefix: readonly Step[] = [],
): Promise<Exploration> {
  const outcomes = { survived: 0, unreachable: 0, revoked: 0 }
  const failures: Failure[] = []
  const explore = async (steps: readonly Step[]): Promise<void> => {
    try {
      const outcome = await runSequence(policy, steps)
      outcomes[outcome] += 1
      if (outcome === "revoked" || steps.length === depth) return
    } catch (error) {
      return void failures.push({ steps, problem: String(error) })
    }
    for (const step of ALL_STEPS) if (mayFollow(steps, step)) await explore([...steps, step])
  }
  await explore(prefix)
  return { outcomes, failures }
}

/** A member can be removed only once. */
function mayFollow(steps: readonly Step[], step: Step): boolean {
  return step !== "voter removes peer" || !steps.includes(step)
}
