/**
 * Tells the judge (`judge.ts`) what happens at the authorization server, what the story does, and
 * what callers get. Like the judge, it uses nothing from `src`, and reads no disk, message or log
 * line of a member.
 */

import { refreshTokenOf } from "../world/server.ts"
import {
  IGNORE_ALL,
  type Sending,
  type SendingEnd,
  type SimulatedMember,
  type WorldWatch,
} from "../world/watch.ts"
import type { World } from "../world/world.ts"
import type { CallJudge } from "../days/call-judge.ts"
import { Judge, type Use } from "./judge.ts"

/** The statuses with which the server turns a request away before it looks at the token. */
const BUSY = [429, 503]
/** A sender that gives up within this time can't blame the story for the missing response. */
const ORDINARY_MS = 60_000

export class Hearing {
  readonly violations: string[] = []
  readonly judge: Judge = new Judge()
  /** Null unless the story makes one call at a time. */
  calls: CallJudge | null = null
  readonly #world: () => World
  readonly #leftAtMs = new Map<Sending, number>()
  readonly #answered = new Set<Sending>()
  readonly #uses = new Map<Sending, Use>()
  /** The requests whose response the story has destroyed, perhaps before the server made it. */
  readonly #destroyed = new Set<Sending>()

  constructor(world: () => World) {
    this.#world = world
  }

  readonly watch: WorldWatch = {
    ...IGNORE_ALL,
    judged: (sending, status, isKept) => this.#arrived(sending, status, isKept),
    leaves: (sending) => {
      this.#leftAtMs.set(sending, this.#world().scheduler.nowMs)
      // The judge of the calls knows no standby login.
      if (!this.#world().members.includes(sending.member)) return
      this.report(this.calls?.requested(nameOf(sending.member), sending.refreshToken) ?? null)
    },
    ends: (sending, end) => this.#ended(sending, end),
    revokes: (_, refreshToken) => this.calls?.revocationReceived(refreshToken),
    destroyed: (sending) => this.#destroy(sending),
    revoked: (_, current) => this.judge.revoked(current),
    started: (member) => this.#listen(member),
    died: (member) => this.judge.died(nameOf(member)),
  }

  /** Returns what one of the devices still lacks by rule 2, or null. */
  lacking(devices: readonly SimulatedMember[]): string | null {
    const lacks = devices.map((one) => this.judge.lacks(nameOf(one), servedBy(one)))
    return lacks.find((what) => what !== null) ?? null
  }

  #arrived(sending: Sending, status: number, isKept: boolean): void {
    const { server } = this.#world()
    const { refreshToken } = sending
    const device = nameOf(sending.member)
    this.report(this.judge.received(device, refreshToken, this.#answered.has(sending)))
    const isTurnedAway = isKept || BUSY.includes(status) || server.faults.outage !== null
    if (isTurnedAway || server.isCurrent(refreshToken)) return
    const successor = status === 400 ? null : server.currentOf(server.familyOf(refreshToken) ?? 0)
    const use = { device, refreshToken, successor, isDestroyed: this.#destroyed.has(sending) }
    this.#uses.set(sending, use)
    this.judge.processed(use)
  }

  #ended(sending: Sending, end: SendingEnd): void {
    const waitedMs = this.#world().scheduler.nowMs - (this.#leftAtMs.get(sending) ?? Infinity)
    if (end.type === "answered") this.#answered.add(sending)
    const isStorysFault =
      end.type === "answered"
        ? end.refreshToken !== this.#uses.get(sending)?.successor
        : waitedMs >= ORDINARY_MS
    if (isStorysFault) this.#destroy(sending)
  }

  #destroy(sending: Sending): void {
    this.#destroyed.add(sending)
    const use = this.#uses.get(sending)
    if (use !== undefined) use.isDestroyed = true
  }

  /** A caller asks as soon as the member has started, and again after each of its events. */
  #listen(member: SimulatedMember): void {
    const { coordinator } = member
    const { scheduler } = this.#world()
    const ask = (): void => {
      if (coordinator === null || member.coordinator !== coordinator) return
      const [device, token] = [nameOf(member), servedBy(member)]
      if (token !== null) return this.report(this.judge.served(device, token))
      // If the story has broken its disk, the device can't keep what has reached it.
      const cause = member.broken ? null : coordinator.status().cause
      if (cause === "logged_out") this.judge.reached(device, "logout")
      if (cause === "removed") this.judge.reached(device, "removal")
    }
    const begin = (): void => {
      ask()
      coordinator?.subscribe(({ type }) => {
        if (type === "token" || type === "status") ask()
      })
    }
    // The start continues in promises, and the story may run the next event before they settle.
    queueMicrotask(() => scheduler.schedule(scheduler.nowMs + 1, begin))
  }

  report(wrong: string | null): void {
    if (wrong !== null) this.violations.push(`the judge's ${wrong}`)
  }
}

export function nameOf({ at }: SimulatedMember): string {
  return `m${at}`
}

/** Returns the refresh token that was issued with the access token that callers get. */
function servedBy({ coordinator }: SimulatedMember): string | null {
  const accessToken = coordinator?.token()?.accessToken ?? ""
  return accessToken === "" ? null : refreshTokenOf(accessToken)
}
