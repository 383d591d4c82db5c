/**
 * A user who has started all devices, and does what their status says and nothing else. That must
 * bring every device back to one login that works.
 */

import { nextSteps } from "../../../packages/cli/src/terminal/next-steps.ts"
import type { SimulatedCoordinator } from "../world/coordinator.ts"
import { refreshTokenOf } from "../world/server.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { World } from "../world/world.ts"
import { nameOf, newestAccessToken } from "./invariants.ts"
import type { StoryRecord } from "./record.ts"

export interface AdviceOptions {
  readonly world: World
  readonly record: StoryRecord
  /** The devices that must get the token. */
  readonly devices: readonly SimulatedMember[]
  readonly login: (member: SimulatedMember) => void
  readonly note: (line: string) => void
}

const LOOK_MS = 10_000
/** Until the devices share a token, applications ask for a newer one at every so many looks. */
const USE_EVERY = 6
/** The user first lets the devices find each other, and waits as long after each step. */
const PATIENCE_MS = 3 * 60_000
/** A token may be valid for an hour, and the status may give no advice until it has expired. */
const LONGEST_MS = 90 * 60_000

/** @returns what was wrong, or null once all devices have refreshed one token together. */
export async function followAdvice(options: AdviceOptions): Promise<string | null> {
  const { devices, record, world } = options
  const { scheduler } = world
  const endMs = scheduler.nowMs + LONGEST_MS
  let adviceMs = scheduler.nowMs + PATIENCE_MS
  let shared: string | null = null
  for (let looks = 0; scheduler.nowMs < endMs && record.violations.length === 0; looks += 1) {
    const token = sharedToken(options)
    if (token !== null && shared !== null && token !== shared) return null
    shared = token ?? shared
    if (token !== null || looks % USE_EVERY === 0)
      for (const { coordinator } of devices) world.ask(async () => demandNewer(coordinator))
    if (scheduler.nowMs >= adviceMs && (await takeStep(options)))
      adviceMs = scheduler.nowMs + PATIENCE_MS
    await world.runUntil(scheduler.nowMs + LOOK_MS, () => record.violations.length > 0)
    record.nextSteps.check()
  }
  if (record.violations.length > 0) return null
  const states = devices.map((member) => {
    const status = member.coordinator?.status()
    const advice = status === undefined ? [] : nextSteps(status)
    return `${nameOf(member)} ${status?.stage} (${status?.cause}) ${status?.epoch}.${status?.generation} [${advice.join("; ")}]`
  })
  return `the advice in the status does not bring the devices together: ${states.join(", ")}`
}

/** Returns the access token that all devices have, if the server accepts its refresh token. */
export function sharedToken({ devices, world }: AdviceOptions): string | null {
  const tokens = devices.map(({ coordinator }) => newestAccessToken(coordinator?.token() ?? null))
  const [token = ""] = tokens
  const isShared = tokens.every((one) => one === token)
  return isShared && world.server.isCurrent(refreshTokenOf(token)) ? token : null
}

function demandNewer(coordinator: SimulatedCoordinator | null): void {
  const token = coordinator?.token()
  if (token == null) return
  coordinator?.demand({ epoch: token.epoch, generation: token.generation, force: true })
}

/** A login needs a quorum, so a recovery comes first. @returns false if there was nothing to do. */
async function takeStep(options: AdviceOptions): Promise<boolean> {
  const advised = (command: string): readonly SimulatedMember[] =>
    options.devices.filter(({ coordinator }) => {
      const status = coordinator?.status()
      const isFull = status?.members.some(({ capability, self }) => self && capability === "full")
      return isFull === true && status && nextSteps(status).some((step) => step.includes(command))
    })
  // The advice may name another device. On the wrong one, the command rejects.
  const advising = advised("quorate recover")
  if (advising.length > 0)
    for (const member of new Set([...advising, ...options.devices]))
      if (await recover(options, member)) return true
  const [member] = [...advised("quorate login"), ...namedForLogin(options.devices)]
  if (member !== undefined) options.login(member)
  return member !== undefined
}

/** A device that may not log in names one that may. */
function namedForLogin(devices: readonly SimulatedMember[]): readonly SimulatedMember[] {
  const steps = devices.flatMap(({ coordinator }) =>
    coordinator ? nextSteps(coordinator.status()) : [],
  )
  const logins = steps.filter((step) => step.includes("quorate login"))
  return devices.filter((member) => logins.some((step) => step.includes(`"${nameOf(member)}"`)))
}

/** Runs the command as the CLI does: it asks first, and offers a new login. */
async function recover(options: AdviceOptions, member: SimulatedMember): Promise<boolean> {
  const { login, note, record, world } = options
  let type = "failed"
  const run = async (): Promise<void> => {
    const { coordinator } = member
    if (coordinator === null) return
    type = (await coordinator.run("recover", { preview: true })).type
    if (type !== "possible") return
    await coordinator.run("recover", { preview: false, newLogin: true })
  }
  let hasEnded = false
  world.ask(async () => {
    await run().catch((error) => record.failed("recovery", error))
    hasEnded = true
  })
  // The preview and the command each try to reach a quorum first.
  await world.runUntil(world.scheduler.nowMs + PATIENCE_MS, () => hasEnded)
  await world.runUntil(world.scheduler.nowMs + LOOK_MS)
  note(`the user runs recover at ${nameOf(member)}: ${type}`)
  if (type === "possible") login(member)
  return type === "possible"
}
